using Cheops.Tests.Simulation.Coverage;

namespace Cheops.Tests.Simulation.Ailing;

/// <summary>Worlds with a sick site. <c>scripts/simulate --sick 1</c> looks for other seeds.</summary>
public sealed class SickWorldTests
{
    public static TheoryData<int> FirstTier => FixedWorlds.Sick.FirstTier;

    public static TheoryData<int> FullTier => FixedWorlds.Sick.FullTier;

    public static TheoryData<int> Fleets => FixedWorlds.SickFleets.FullTier;

    [Theory]
    [MemberData(nameof(FirstTier))]
    public void Some_sick_sites_stop_no_other(int seed) => FixedWorlds.Sick.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(FullTier))]
    public void Many_sick_sites_stop_no_other(int seed) => FixedWorlds.Sick.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(Fleets))]
    public void Sick_sites_of_a_fleet_break_no_promise(int seed) => FixedWorlds.SickFleets.Passes(seed);
}
