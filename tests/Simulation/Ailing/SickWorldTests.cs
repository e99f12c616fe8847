using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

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

    [Theory]
    [InlineData(72_021)] // a change behind two of a slow service, each of which takes less than the limit
    [InlineData(72_041)] // a deletion behind changes of several resources at a slow disk
    public void Several_obstacles_share_one_wait(int seed) => FixedWorlds.Sick.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [InlineData(72_183)] // a deletion overtakes a change
    [InlineData(72_207)] // no client asks a healed service for 27 s
    public void The_judge_knows_what_no_sickness_has_caused(int seed) => FixedWorlds.Sick.Passes(seed);

    [Fact]
    [Trait("Tier", "full")]
    public void A_later_PUT_may_undo_a_change_that_was_given_up() => FixedWorlds.Mixed.Passes(72_027);

    [Theory]
    [InlineData(72_122)] // a forwarded create has a number that names another resource at the deciding site
    [InlineData(72_226)] // a deletion is given up where it has run, and its client sends it again
    public void A_failing_service_among_other_faults_breaks_no_promise(int seed) =>
        Assert.Equal<Violation>([], World.Run(Scenario.Of(seed, new() { Offers = true, Changes = false })).Violations.ToArray());
}
