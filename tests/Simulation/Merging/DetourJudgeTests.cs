using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Site A has deleted an item, and B, which is cut off from A, still has it.</summary>
public sealed class DetourJudgeTests
{
    private const string Waits = "B lists item {it waits for a change which has not reached B}";

    private static readonly Dictionary<string, string> None = [];
    private static readonly Dictionary<string, string> Fields = new() { [MergeHistory.Birth] = "m1" };

    [Theory]
    [InlineData("AB", true, Waits, true)]
    [InlineData("AB", true, "B lists item {}", false)]
    [InlineData("AB", false, Waits, false)]
    [InlineData("ABC", true, Waits, false)]
    public void A_deletion_waits_only_for_an_earlier_change_of_the_two_sites_alone_and_says_so(
        string sitesOfOther, bool isEarlier, string open, bool isExcused)
    {
        Item[] items = [new("item", Usage.Lives, ["A", "B", "C"]), new("other", Usage.Lives, [.. sitesOfOther.Select(site => $"{site}")])];
        var (history, allowances) = (new MergeHistory(), new Allowances());
        history.Writes.Add(new("A", "item", "ann", "m3", Effect.Delete, Fields, None));
        history.Writes.Insert(isEarlier ? 0 : 1, new("A", "other", "ann", "m2", Effect.Change, Fields, Fields));

        var judge = new DetourJudge(history, items, ["A", "B"], [open], allowances);
        var broken = judge.Judge(items[0], [new("A", None, []), new("B", Fields, [])]).Select(violation => violation.Promise);
        Assert.Equal(isExcused ? [] : [DetourJudge.Passes], broken);
        Assert.Equal(isExcused, allowances.Counts.ContainsKey(Allowance.DeletionBehindCut));
    }
}
