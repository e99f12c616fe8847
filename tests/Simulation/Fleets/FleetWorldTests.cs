using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>Worlds of a fleet. <c>scripts/simulate --fleets 1</c> looks for other seeds.</summary>
public sealed class FleetWorldTests
{
    public static TheoryData<int> FirstTier => FixedWorlds.Fleets.FirstTier;

    public static TheoryData<int> FullTier => FixedWorlds.Fleets.FullTier;

    [Theory]
    [MemberData(nameof(FirstTier))]
    public void Some_fleets_break_no_promise(int seed) => FixedWorlds.Fleets.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(FullTier))]
    public void Many_fleets_break_no_promise(int seed) => FixedWorlds.Fleets.Passes(seed);

    [Fact]
    [Trait("Tier", "full")]
    public void The_same_seed_is_the_same_fleet()
    {
        var scenario = Scenario.Of(3, new Wishes { Fleets = true });
        Assert.Equal(World.Run(scenario).Trace, World.Run(scenario).Trace);
    }
}
