using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Judges an item while two of its sites stay cut: a third site must have brought each the other's changes.</summary>
/// <param name="history">What clients and services saw.</param>
/// <param name="items">All items of the world.</param>
/// <param name="cut">The two sites.</param>
/// <param name="open">The open operations, each as <c>SITE lists ITEM JSON</c>.</param>
/// <param name="allowances">Counts what is let pass.</param>
internal sealed class DetourJudge(
    MergeHistory history, IReadOnlyList<Item> items, IReadOnlyList<string> cut, IReadOnlyList<string> open, Allowances allowances)
{
    public const string Passes = "changes pass third sites";

    /// <summary>The promises that are broken.</summary>
    public IEnumerable<Violation> Judge(Item item, IReadOnlyList<ItemAtRest> sites)
    {
        Violation[] differences = [.. new MergeJudge(history, item, sites, allowances).JudgeEquality()];
        return differences is [] || IsDeletionBehindCut(item) ? [] : differences.Select(one => one with { Promise = Passes });
    }

    private bool IsDeletionBehindCut(Item item)
    {
        if (history.Writes.FindLast(write => write.Effect == Effect.Delete && write.Item == item.Name) is not { } deletion) return false;
        var ofPair = items.Where(other => other.Sites.ToHashSet().SetEquals(cut)).Select(other => other.Name);
        var isCutOff = history.Writes.TakeWhile(write => !ReferenceEquals(write, deletion)).Any(write => ofPair.Contains(write.Item));
        var isTold = IsTold(item.Name)
            || items.Any(content => IsTold(content.Name) && Says(item.Name, $"/{item.Name}/items/{content.Name} comes first"));
        return allowances.Excuse(Allowance.DeletionBehindCut, deletion.Request, isCutOff && isTold);
    }

    private bool IsTold(string item) => Says(item, "which has not reached");

    private bool Says(string item, string text) =>
        open.Any(one => one.Contains($" lists {item} ", StringComparison.Ordinal) && one.Contains(text, StringComparison.Ordinal));
}
