using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>This site's own reports in a transfer that it does not know. They show a <see cref="DataLoss"/>.</summary>
/// <remarks>
/// A record is marked in the step that brings its report, so no change finds that report without the mark. All runs under the group's lock.
/// </remarks>
/// <param name="store">The group.</param>
/// <param name="senderSaw">What the transfer's sender has seen.</param>
internal sealed class ForgottenReports(RecordStore store, VersionVector senderSaw)
{
    // What each record's reports have passed, and the replica that this site has made since, if any.
    private readonly Dictionary<ReplicantKey, (VersionVector Passed, Replica? MadeSince)> _noted = [];
    private readonly HashSet<ReplicantKey> _marked = [];

    // Each site that is heard may bring more reports of the same loss.
    private readonly bool _isNewLoss = store.HasHeardAll;

    public static bool AreIn(Delta item, RecordStore store) => In(item, store).Any();

    /// <summary>The first step.</summary>
    public void Begin()
    {
        if (_isNewLoss) DataLoss.Begin(store);
    }

    /// <summary>Notes an item's reports, just before the item is applied.</summary>
    public void Note(Delta item)
    {
        foreach (var report in In(item, store))
        {
            var record = store.SlotOf(item.Key).Record;
            var (passed, replica) = _noted.GetValueOrDefault(item.Key, (VersionVector.Empty, record.ReplicaOf(store.Site)));
            _noted[item.Key] = (
                report.Passed.With(record.ProgressOf(store.Site).Passed).With(passed), IsMadeSince(report, replica) ? replica : null);
        }
    }

    /// <summary>Marks a record once: if it has such a report, or if the loss is new.</summary>
    public void Mark(ReplicantKey key)
    {
        var isNoted = _noted.Remove(key, out var noted);
        if (!(isNoted || _isNewLoss) || !_marked.Add(key)) return;

        // New data number their facts from the start, so a forgotten replica may have displaced the one that exists.
        using var loan = store.Shelf.Borrow(store.Find(key));
        if (noted.MadeSince is { } replica) store.Edit(key, edit => edit.Replica = replica);
        if (store.Find(key) is { HasFacts: true }) DataLoss.Mark(store, key, noted.Passed ?? VersionVector.Empty);
    }

    private static IEnumerable<SiteProgress> In(Delta item, RecordStore store) =>
        item.Added.OfType<SiteProgress>().Where(report => report.Site == store.Site && !store.Seen.Covers(report.Dot));

    // A forgotten report cannot be newer than a replica that the sender lacks, or whose create that report has not passed.
    private bool IsMadeSince(SiteProgress forgotten, Replica? replica) =>
        replica is not null && !(senderSaw.Covers(replica.Dot) && replica.Creates.All(forgotten.Passed.Covers));
}
