using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>Orders a client's deletion with the changes of other groups and fleets, at the site where it enters.</summary>
/// <remarks>It runs before the deletion is in any log. So no operation waits for it yet, and its wait closes no cycle.</remarks>
internal sealed class OriginOrder(ReplicationContext context, ChangeLogs logs, FailedMoves failed)
{
    private static readonly Backoff Pauses = new(5, Bounds.FollowPauseMinMs);

    /// <summary>Waits until this site has executed the accepted changes that come before some requests of one service.</summary>
    /// <param name="own">The log that orders the requests itself.</param>
    /// <param name="requests">The requests.</param>
    /// <param name="waitMs">How long the client waits.</param>
    /// <param name="awaitsOtherSites">Whether the client may wait for other sites.</param>
    /// <returns>Null for none. Otherwise a change that is left after the wait, or else one that the wait has ignored.</returns>
    public async Task<(LeftChange Change, bool IsIgnored)?> AwaitAsync(
        GroupId own, IReadOnlyList<DecodedOperation> requests, int waitMs, bool awaitsOtherSites)
    {
        var left = await AwaitLeftAsync(own, requests, waitMs, awaitsOtherSites);
        if (left is { IsIgnored: false }) return left;

        // A change may have failed during the wait.
        foreach (var deletion in requests.Where(static one => one.Kind == OperationKind.Delete))
        {
            if (await failed.FindAsync(deletion) is { } move) return (new(move, null, new(0, 0), 0), false);
        }

        return left;
    }

    private async Task<(LeftChange Change, bool IsIgnored)?> AwaitLeftAsync(
        GroupId own, IReadOnlyList<DecodedOperation> requests, int waitMs, bool awaitsOtherSites)
    {
        if (requests.Count == 0 || !logs.Beside(own).Any()) return null;
        if (awaitsOtherSites && logs.HasJustResumed) await CatchUpAsync(own);

        var (service, orders) = (requests[0].Replicant.Service, requests.Select(static one => new DeletionOrder(one)).ToList());
        using var patience = context.DeadlineIn(waitMs, context.Closing);

        // Changes that are accepted during the wait do not prolong it.
        var known = logs.Beside(own).Where(log => Find(log, static _ => true) is not null)
            .Select(static log => (log, log.PlacesOf(null))).ToList();
        foreach (var (log, places) in known)
        {
            for (var pause = Pauses.After(0); Find(log, one => IsAwaited(one, places)) is { } left; pause = Pauses.After(pause))
            {
                if (patience.Token.IsCancellationRequested) return (left, false);
                await Task.Delay(TimeSpan.FromMilliseconds(pause), context.Time, patience.Token).IgnoringErrors();
            }
        }

        return known.Select(one => Find(one.log, IsIgnored)).FirstOrDefault(static one => one is not null) is { } ignored
            ? (ignored, true)
            : null;

        bool IsIgnored(LeftChange change) => change.IsStopped || (change.FollowsOtherSites && !awaitsOtherSites);

        bool IsAwaited(LeftChange change, IReadOnlyList<LogPlace> places) => !IsIgnored(change) && change.Place.IsWithin(places);

        LeftChange? Find(IChangeLog log, Func<LeftChange, bool> counts) => log.FindLeft(service, left =>
            orders.Select(order => order.FirstAmong(left.Where(counts))).FirstOrDefault(static one => one is not null));
    }

    /// <summary>Marks the logs in which other sites of a deletion may have changes left that come before it.</summary>
    /// <param name="own">The deletion's own log.</param>
    /// <param name="deletion">The deletion.</param>
    /// <param name="sites">Its sites; null where no list has them.</param>
    /// <returns>Each mark with the changes that it stands for, as far as they were looked at.</returns>
    public async Task<List<(LogMark Mark, List<OperationView> Changes)>> MarkAsync(
        GroupId own, DecodedOperation deletion, IReadOnlyList<string>? sites)
    {
        var (marks, order) = (new List<(LogMark, List<OperationView>)>(), new DeletionOrder(deletion));
        foreach (var log in logs.Beside(own).ToList())
        {
            var shared = sites?.Where(site => site != context.Site && log.Reaches(site)).ToList();
            if (shared is []) continue;

            var earlier = log.LeftAt(deletion.Replicant.Service, shared) is { } left ? await FirstAmongAsync(order, log, left) : null;
            if (earlier is []) continue;
            if (earlier is not null) shared?.RemoveAll(site => !earlier.Exists(change => change.IsLeftAt(site)));
            marks.Add((new(log.Id, log.PlacesOf(earlier), shared ?? []), earlier ?? []));
        }

        return marks;
    }

    private static async Task<List<OperationView>> FirstAmongAsync(DeletionOrder order, IChangeLog log, IEnumerable<OperationView> left)
    {
        var (first, read) = (new List<OperationView>(), 0);
        foreach (var change in left.Where(change => order.Follows(change, null)))
        {
            if (read++ >= Bounds.EarlierReadMax || order.Follows(change, await log.TryReadAsync(change))) first.Add(change);
        }

        return first;
    }

    // A site that was off must not delete before it has heard what it has missed. That costs one round trip after a start.
    private async Task CatchUpAsync(GroupId own)
    {
        using var deadline = context.GroupDeadlineIn(2 * Bounds.HeartbeatMs, context.Closing);
        foreach (var catchUp in logs.Beside(own).Select(log => logs.CatchUpAsync(log, 0)).ToList())
            await catchUp.OrCancelled(deadline.Token).IgnoringErrors();
    }
}
