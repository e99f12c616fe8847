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
    /// <summary>Notes a loss that a start has found.</summary>
    public static void Note(RecordStore store) => store.Transact(() =>
    {
        Begin(store);
        foreach (var slot in store.Borrowing([.. store.Slots.Where(static slot => slot.HasFacts)]))
            Mark(store, slot.Key, SiteProgress.None);
    });

    /// <summary>Notes that no site has been heard since the loss, under the group's lock.</summary>
    public static void Begin(RecordStore store)
    {
        store.HeardSinceLoss = new(StringComparer.Ordinal);
        store.SaveGroup();
    }

    /// <summary>Has a replica verified.</summary>
    /// <param name="store">The group.</param>
    /// <param name="key">The replicant.</param>
    /// <param name="forgotten">What the site's own forgotten reports add. A report that it has made since may have displaced them.</param>
    public static void Mark(RecordStore store, ReplicantKey key, SiteProgress forgotten) => store.Edit(key, edit =>
    {
        var known = edit.Progress.Passed.With(forgotten.Passed);
        var displaced = forgotten.Unapplied
            .Where(one => !edit.Progress.Passed.Covers(one.Change) && edit.Record.Find(one.Change) is not null);
        edit.Progress = edit.Progress with { Passed = known, Unapplied = [.. edit.Progress.Unapplied, .. displaced], Observed = [] };
        edit.NoteTouched([.. forgotten.Touched.Except(edit.Progress.Touched)]);
        edit.Mark(Deviation.Unverified);
        foreach (var change in edit.Record.Changes.Where(change => known.Covers(change.Dot))) edit.NoteTouched(change);
        RepeatDeletion(edit, store.Site);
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
