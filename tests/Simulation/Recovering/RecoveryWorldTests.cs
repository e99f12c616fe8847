using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>Worlds of recovery. <c>scripts/simulate --recovery 1</c> looks for other seeds.</summary>
public sealed class RecoveryWorldTests
{
    public static TheoryData<int> FirstTier => FixedWorlds.Recovery.FirstTier;

    public static TheoryData<int> FullTier => FixedWorlds.Recovery.FullTier;

    public static TheoryData<int> Restores => FixedWorlds.Restores.FullTier;

    [Theory]
    [MemberData(nameof(FirstTier))]
    public void Some_recoveries_break_no_promise(int seed) => FixedWorlds.Recovery.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(FullTier))]
    public void Many_recoveries_break_no_promise(int seed) => FixedWorlds.Recovery.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(Restores))]
    public void A_restore_beside_changes_of_operator_breaks_no_promise(int seed) => FixedWorlds.Restores.Passes(seed);

    [Fact]
    [Trait("Tier", "full")]
    public void The_same_seed_is_the_same_recovery()
    {
        var scenario = Scenario.Of(1, new Wishes { Recovery = true });
        Assert.Equal(World.Run(scenario).Trace, World.Run(scenario).Trace);
    }
}
