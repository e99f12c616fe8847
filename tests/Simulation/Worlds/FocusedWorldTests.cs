using Cheops.Tests.Simulation.Coverage;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>Ordinary worlds with one addition each, and no other.</summary>
public sealed class FocusedWorldTests
{
    public static TheoryData<int> Strong => FixedWorlds.Strong.FullTier;

    public static TheoryData<int> Cascades => FixedWorlds.Cascades.FullTier;

    public static TheoryData<int> Rights => FixedWorlds.Rights.FullTier;

    public static TheoryData<int> LateWitnesses => FixedWorlds.LateWitnesses.FullTier;

    public static TheoryData<int> FurtherLateWitnesses => FixedWorlds.LateWitnesses.LongTier(60);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(Strong))]
    public void Strong_replicants_behave_as_one_copy(int seed) => FixedWorlds.Strong.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(Cascades))]
    public void A_request_keeps_its_place_in_services_that_cascade_and_create_by_put(int seed) => FixedWorlds.Cascades.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(Rights))]
    public void Nobody_gets_more_than_the_application_gives(int seed) => FixedWorlds.Rights.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(LateWitnesses))]
    public void Two_sites_that_begin_alone_get_a_witness_and_then_either_may_go(int seed) => FixedWorlds.LateWitnesses.Passes(seed);

    [Theory]
    [Trait("Tier", "long")]
    [MemberData(nameof(FurtherLateWitnesses))]
    public void Further_pairs_get_a_witness(int seed) => FixedWorlds.LateWitnesses.Passes(seed);
}
