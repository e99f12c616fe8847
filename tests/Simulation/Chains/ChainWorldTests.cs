using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>Worlds of a chain. <c>scripts/simulate --chains 1</c> looks for other seeds.</summary>
public sealed class ChainWorldTests
{
    public static TheoryData<int> FirstTier => FixedWorlds.Chains.FirstTier;

    public static TheoryData<int> FullTier => FixedWorlds.Chains.FullTier;

    [Theory]
    [MemberData(nameof(FirstTier))]
    public void Some_chains_break_no_promise(int seed) => FixedWorlds.Chains.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(FullTier))]
    public void Many_chains_break_no_promise(int seed) => FixedWorlds.Chains.Passes(seed);

    [Fact]
    [Trait("Tier", "full")]
    public void The_same_seed_is_the_same_chain()
    {
        var scenario = Scenario.Of(1, new Wishes { Chains = true });
        Assert.Equal(World.Run(scenario).Trace, World.Run(scenario).Trace);
    }
}
