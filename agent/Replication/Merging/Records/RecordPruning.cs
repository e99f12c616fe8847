using System.Collections.Immutable;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>
/// Drops from a record what all sites have carried out. Each site does so by itself, since a site's progress arrives after all changes
/// that it has made before.
/// </summary>
internal static class RecordPruning
{
    public static void Prune(MergeRecord record, ImmutableArray<string> sites)
    {
        var progresses = ImmutableArray.CreateRange(sites, record.ProgressOf);
        DropOutlivedRemovals(record, IsDone);
        var isCompared = progresses.Any(static progress => progress.Deviates(Deviation.Reordered | Deviation.Stale));
        List<Change>? deletions = null;
        bool? needsAuthors = null;
        for (var next = record.Chains.Count - 1; next >= 0; next--)
        {
            var (chain, passed) = (record.Chains[next], long.MaxValue);
            foreach (var progress in progresses) passed = Math.Min(passed, progress.Passed[chain[0].Dot.Writer]);

            // A comparison needs a user to read and to reassert as.
            for (var at = Math.Min(MergeRecord.CountUpTo(chain, passed), chain.Count - (isCompared ? 1 : 0)) - 1; at >= 0; at--)
            {
                var change = chain[at];
                if ((change.Request is null && IsNeeded(change) && !change.Values.Any(IsRemoval)) || !IsDone(change)) continue;

                // A site may have passed a change without its service's verdict, and may still be sent its values (ValueAuthors).
                if (change.Kind is ChangeKind.Create or ChangeKind.Values && (needsAuthors ??= NeedsAuthors())) continue;
                if (isCompared && progresses.Any(one => one.UnappliedOf(change.Dot) is { } own && record.IsForbiddenAction(own))) continue;

                // Its site must still see that the deletion's user did not know it.
                deletions ??= [.. record.Edits.Where(edit => edit.Kind == ChangeKind.Deletion && !IsDone(edit))];
                if (deletions.TrueForAll(deletion => deletion.Basis.Covers(change.Dot))) Settle(record, change);
            }
        }

        if (record.Chains.Count + record.Remarks.Count == 0 && !record.Replicas.Any(replica => sites.Contains(replica.Site)))
            record.Clear();

        bool IsDone(Change change) => progresses.All(progress => progress.IsPast(change));

        bool NeedsAuthors() => progresses.Any(progress => progress.Deviates(Deviation.Stale) || record.Edits.Any(edit =>
            !progress.IsPast(edit)
            || (!progress.Holds(edit) && !edit.Values.IsEmpty && !IsOrphan(record, edit) && record.ReplicaOf(progress.Site) is not null)));
    }

    // A site that sets a field again takes out its removal by name, unless it has pruned that already. Other sites may not have.
    private static void DropOutlivedRemovals(MergeRecord record, Func<Change, bool> isDone)
    {
        for (var at = record.Edits.Count - 2; at >= 0; at--)
        {
            var change = record.Edits[at];
            if (!change.Values.Any(IsRemoval) || !isDone(change)) continue;

            var values = change.Values.RemoveAll(value => IsRemoval(value) && !value.IsQuiet && record.Edits.Any(later =>
                later.Kind == ChangeKind.Values && later.Dot != change.Dot && later.Basis.Covers(change.Dot)
                && later.Values.Any(one => one.Path == value.Path) && record.ProgressOf(later.Site).Holds(change)));
            if (values.Length < change.Values.Length) record.Shrink(change with { Values = values });
        }
    }

    private static bool IsNeeded(Change change) => change.Kind == ChangeKind.Create || !change.Values.IsEmpty;

    private static bool IsOrphan(MergeRecord record, Change change) =>
        change.Kind != ChangeKind.Create && !change.Creates.Any(record.IsLive);

    private static bool IsRemoval(Field value) => value.Content is null;

    // A removal stays while it hides a value. Data stay while they may be a conflict, since only their request can restore them.
    private static void Settle(MergeRecord record, Change change)
    {
        var values = change.Values.RemoveAll(value =>
            IsRemoval(value) && !IsBelowOpen(value) && !HasRival(value, static other => !IsRemoval(other)));
        var isOrphan = IsOrphan(record, change);
        var keepsRequest = values.Any(value => value.IsOpaque
            && (isOrphan || IsBelowOpen(value) || HasRival(value, other => other.Content != value.Content)));
        var settled = change with
        {
            Values = isOrphan ? values.RemoveAll(static value => value.IsQuiet) : values,
            Request = keepsRequest ? change.Request : null,
            Basis = VersionVector.Empty,
        };
        if (!IsNeeded(settled)) record.Remove(change.Dot);
        else if (settled.Values.Length < change.Values.Length || !ReferenceEquals(settled.Request, change.Request)) record.Shrink(settled);

        // It has lost to the request above it, or is sent again after that.
        bool IsBelowOpen(Field value) => value.IsOpaque && record.Edits.Any(other =>
            other.Request is not null && other.Values.Any(above => FieldPointer.IsBelow(value.Path, above.Path)));

        bool HasRival(Field value, Func<Field, bool> counts) => record.Edits.Any(other =>
            other.Dot != change.Dot && other.Values.Any(rival => counts(rival) && (FieldPointer.IsWithin(rival.Path, value.Path)
                || (rival.Kind == FieldKind.Order && FieldPointer.IsInMemberOf(value.Path, FieldPointer.Parent(rival.Path))))));
    }
}
