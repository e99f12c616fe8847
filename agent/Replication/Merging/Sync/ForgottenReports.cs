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
    // Each record's last report with all that was passed, and the replica that this site has made since, if any.
    private readonly Dictionary<ReplicantKey, (SiteProgress Forgotten, Replica? MadeSince)> _noted = [];
    private readonly VersionVector _had = store.Seen;
    private readonly HashSet<ReplicantKey> _marked = [];

    // Each site that is heard may bring more reports of the same loss.
    private readonly bool _isNewLoss = store.HasHeardAll;

    /// <summary>A site's reports in an item that it has not seen.</summary>
    public static IEnumerable<SiteProgress> In(Delta item, string site, VersionVector seen) =>
        item.Added.OfType<SiteProgress>().Where(report => report.Site == site && !seen.Covers(report.Dot));

    /// <summary>Precedes the first step.</summary>
    public void Begin()
    {
        if (_isNewLoss) DataLoss.Begin(store);
    }

    /// <summary>Notes an item's reports, just before the item is applied.</summary>
    public void Note(Delta item)
    {
        foreach (var report in In(item, store.Site, _had))
        {
            var record = store.SlotOf(item.Key).Record;
            var (earlier, replica) = _noted.GetValueOrDefault(item.Key, (SiteProgress.None, record.ReplicaOf(store.Site)));
            var passed = report.Passed.With(record.ProgressOf(store.Site).Passed).With(earlier.Passed);
            _noted[item.Key] = (report with { Passed = passed }, IsMadeSince(report, replica) ? replica : null);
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
        if (store.Find(key) is { HasFacts: true }) DataLoss.Mark(store, key, noted.Forgotten ?? SiteProgress.None);
    }

    // A forgotten report cannot be newer than a replica that the sender lacks, or whose create that report has not passed.
    private bool IsMadeSince(SiteProgress forgotten, Replica? replica) =>
        replica is not null && !(senderSaw.Covers(replica.Dot) && replica.Creates.All(forgotten.Passed.Covers));
}
