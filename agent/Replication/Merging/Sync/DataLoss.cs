using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>Records that this site may have done more than its data know: they are new, damaged, or from a backup.</summary>
/// <remarks>
/// A site finds a loss by its own earlier reports, which the other sites keep. Until it hears a site that has one, it may repeat actions,
/// and its replicas may differ.
/// </remarks>
internal static class DataLoss
{
    /// <param name="store">The group.</param>
    /// <param name="passed">What the site has passed by its own forgotten reports; null when no report has shown the loss.</param>
    public static void Note(RecordStore store, Dictionary<ReplicantKey, VersionVector>? passed) => store.Transact(() =>
    {
        // Each site that is heard may bring more reports of the same loss.
        var isNew = passed is null || store.HasHeardAll;
        if (isNew) store.HeardSinceLoss = new(StringComparer.Ordinal);
        store.SaveGroup();
        foreach (var slot in store.Borrowing([.. store.Slots.Where(slot => slot.HasFacts && (isNew || passed!.ContainsKey(slot.Key)))]))
        {
            store.Edit(slot.Key, edit =>
            {
                var known = edit.Progress.Passed.With(passed?.GetValueOrDefault(slot.Key) ?? VersionVector.Empty);
                edit.Progress = edit.Progress with { Passed = known, Observed = [] };
                edit.Mark(Deviation.Unverified);
                foreach (var change in edit.Record.Changes.Where(change => known.Covers(change.Dot))) edit.NoteTouched(change);
                RepeatDeletion(edit, store.Site);
            });
        }
    });

    // A site that lags may have had the replica created anew, before a forgotten report said that its deletion is carried out.
    private static void RepeatDeletion(RecordEdit edit, string site)
    {
        if (edit.Replica is not { Replicant.IsTerminating: false } replica || edit.Record.LiveReplicaOf(site) is not null) return;

        var deletion = edit.Record.Edits.LastOrDefault(change =>
            change.Kind == ChangeKind.Deletion && edit.Progress.Holds(change) && change.Creates.Any(replica.Creates.Contains));
        if (deletion is not null) edit.Pass(deletion, new(deletion.Dot, UnappliedState.Retried, new(0, "", "")));
    }

    /// <summary>Notes that this site has all that another one has. That site's later changes are for these data.</summary>
    /// <returns>Whether it is heard for the first time since a loss.</returns>
    public static bool NoteHeard(RecordStore store, string site, VersionVector seenThere)
    {
        if (store.HeardSinceLoss is not { } heard || !store.Seen.Covers(seenThere) || !heard.TryAdd(site, seenThere.Highest)) return false;

        store.SaveGroup();
        return true;
    }
}
