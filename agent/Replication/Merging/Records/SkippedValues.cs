using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>Finds the values that a site has left out for good, and that no automatic repair may bring.</summary>
/// <remarks>A change that has only found no replica is no such case, as with <c>&amp;</c>: nobody has refused it.</remarks>
internal static class SkippedValues
{
    /// <summary>The result of a skipped change whose values a person's repair has brought.</summary>
    public static ServiceResult Repaired { get; } = new(200, "", "a repair has brought its values");

    /// <summary>Whether the merged document has one, or other replicas have the effect of an action that the site has left out.</summary>
    public static bool AreIn(MergeRecord record, string site)
    {
        // An action leaves the record once all sites have passed it, and its conflict stays.
        if (record.Remarks.Any(note => note is ConflictNote { Kind: ConflictKind.Action } && note.Site == site)) return true;
        var skipped = record.ProgressOf(site).Unapplied.Where(IsLeftOut).Select(one => record.Find(one.Change)).OfType<Change>().ToList();
        if (skipped.Count == 0) return false;

        var merged = new MergedDocument(record);
        return skipped.Exists(change => change.Kind == ChangeKind.Action
            || change.Values.Any(value => merged.Shows(change, value) || IsReasserted(value)));

        bool IsReasserted(Field value) =>
            merged.At(value.Path) is { Change.Kind: ChangeKind.Reassertion } shown && shown.Field.Content == value.Content;
    }

    /// <summary>How a site notes that it has passed a change. A retry that finds no replica does not undo the refusal before it.</summary>
    public static UnappliedChange Noted(UnappliedChange now, bool wasRefused) =>
        (wasRefused || now.Result.IsRefusedTie) && now is { Kind: UnappliedState.Skipped, Result.Status: ServiceResult.NoReplica }
            ? now with { Result = now.Result with { Status = 0 } }
            : now;

    /// <summary>Notes that a site has no replica. The values of a change that was to adopt one are in the create.</summary>
    public static void NoteNoReplica(RecordEdit edit, ServiceResult result)
    {
        edit.Replica = null;
        if (result.IsRefusedTie && edit.Record.Base is { } create)
            edit.Pass(create, Noted(new(create.Dot, UnappliedState.Skipped, result), wasRefused: true));
    }

    /// <summary>A site's progress after a person's repair of all fields.</summary>
    public static SiteProgress AfterRepair(SiteProgress progress, Change repair) => progress with
    {
        Unapplied =
            [.. progress.Unapplied.Select(one => IsLeftOut(one) && repair.Basis.Covers(one.Change) ? one with { Result = Repaired } : one)],
    };

    private static bool IsLeftOut(UnappliedChange one) =>
        one is { Kind: UnappliedState.Skipped, Result.Status: not (ServiceResult.NoReplica or 200) };
}
