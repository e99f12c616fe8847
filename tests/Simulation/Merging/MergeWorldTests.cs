using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Worlds of <c>&amp;~</c>. <c>scripts/simulate --merges 1</c> looks for other seeds.</summary>
public sealed class MergeWorldTests
{
    private const int OfPlantedFaults = 40;

    private static readonly Wishes Merges = new() { Merges = true };

    public static TheoryData<int> FirstTier => FixedWorlds.Merges.FirstTier;

    public static TheoryData<int> NextOnes => FixedWorlds.Merges.Between(FirstTier.Count, OfPlantedFaults);

    public static TheoryData<int> FullTier => FixedWorlds.Merges.FullTierFrom(OfPlantedFaults);

    public static TheoryData<int> LongTier => FixedWorlds.Merges.LongTier(200);

    [Theory]
    [MemberData(nameof(FirstTier))]
    public void Some_merges_break_no_promise(int seed) => FixedWorlds.Merges.Passes(seed);

    // The list of planted faults names these with those of the first tier.
    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(NextOnes))]
    public void More_merges_break_no_promise(int seed) => FixedWorlds.Merges.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(FullTier))]
    public void Many_merges_break_no_promise(int seed) => FixedWorlds.Merges.Passes(seed);

    [Theory]
    [Trait("Tier", "long")]
    [MemberData(nameof(LongTier))]
    public void Further_merges_break_no_promise(int seed) => FixedWorlds.Merges.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [InlineData(125, "a finding outlived the merge, since its other site was busy during the last verdict")]
    [InlineData(158, "the backoff of a refused change began anew with each retry")]
    [InlineData(188, "another group's container took an item along, and no conflict had what an action had set")]
    [InlineData(304, "an insistence took out values that its replica had never shown")]
    [InlineData(340, "a create in doubt was deleted, and left its resource without a word")]
    [InlineData(1517, "a full table lacked a replicant after a start, and changes stayed at their site")]
    [InlineData(1581, "a change came before a create without a response was settled, and stayed at its site")]
    [InlineData(1733, "a deletion took a create for seen, since the one that hid it was deleted elsewhere")]
    [InlineData(48066, "a crash took a baseline's renewal, the action was pruned, and a site that was cut off called itself wrong")]
    [InlineData(8200025, "the judge did not let a deletion wait for a change between the two sites that are cut")]
    [InlineData(20261240, "the replica that a lost disk had recorded displaced the one that was made since")]
    [InlineData(345948682, "the judge did not let a container's deletion wait for an item's, which waited for the cut link")]
    [InlineData(345948701, "an earlier PUT was sent as it came, over a change whose response was lost")]
    [InlineData(720000026, "a skipped change of a deleted resource kept the requests of all others, at some sites")]
    public void Merges_that_failed_once_do_not_fail_again(int seed, string once) => Passes(seed, $"once, {once}");

    [Fact]
    public void The_same_seed_is_the_same_merge() =>
        Assert.Equal(World.Run(Scenario.Of(6, Merges)).Trace, World.Run(Scenario.Of(6, Merges)).Trace);

    private static void Passes(int seed, string remark)
    {
        var scenario = Scenario.Of(seed, Merges);
        var outcome = World.Run(scenario);
        if (!outcome.Violations.IsEmpty) Assert.Fail($"--merges 1 --seed {seed} {remark}\n{Report.Whole(scenario, outcome)}");
    }
}
