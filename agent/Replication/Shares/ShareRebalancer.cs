using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Shares;

/// <summary>
/// Divides a replicant anew when a site was added or removed, when a site has no replica or has been silent for
/// <c>CHEOPS_TAKE_OVER_AFTER</c>, and when such a site is back and has executed everything that it missed.
/// </summary>
/// <remarks>
/// It acts only after a barrier, and only at the site that <see cref="ResponsibleSite.ForDivision"/> names. So a site without a quorum
/// changes nothing, and two sites that do not hear each other do not undo each other's divisions. A site that was taken over never
/// executes a share of zero (<see cref="Division.At"/>): it takes the share that it would have if it were back. The other sites give that
/// share up only when the site has executed its backlog.
/// </remarks>
internal sealed class ShareRebalancer
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(Bounds.FollowPauseMaxMs);

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly SilentSites _silent;
    private readonly ShareDivider _divider;
    private readonly TimeSpan? _takeOverAfter;
    private readonly WorkQueue<(GroupId Group, ReplicantKey Key)> _queue;

    // A barrier wakes the group, so a site that is not responsible asks only now and then.
    private readonly ExpiringMap<(GroupId Group, string Holders), bool> _notResponsible;
    private string[] _lost = [];
    private string _scannedFor = "";
    private long? _reportedAt;

    public ShareRebalancer(
        ReplicationContext context,
        GroupRegistry groups,
        ResourceIndex index,
        SilentSites silent,
        ShareDivider divider,
        TimeSpan? takeOverAfter)
    {
        (_context, _groups, _index, _silent, _divider, _takeOverAfter) = (context, groups, index, silent, divider, takeOverAfter);
        _queue = context.NewQueue<(GroupId, ReplicantKey)>(
            RebalanceAsync, Backoff.Constant(Bounds.FollowPauseMaxMs), onError: (_, error) => Report(error));
        _notResponsible = new(Bounds.RecentChangesMax, Pause, context.Time);
        context.Events.Subscribe<OperationDecided>(decided => NoteDivided(decided.Operation));
    }

    // An operation has the division of the moment when it entered. The scan after a removal finds none that is decided later.
    private void NoteDivided(OperationView operation)
    {
        if (operation is not { Decision: Decision.Accepted, Shares.Length: > 0 }) return;
        if (operation.Sites.Any(site => operation.StepAt(site) == SiteStep.Removed) && _index.Find(operation.Key) is { } record)
            _queue.Add((record.Group, record.Key));
    }

    public void Tick()
    {
        _lost = _takeOverAfter is { } after ? _silent.For(after) : [];

        // The index is scanned after the start, when sites have changed, and now and then while a site is lost, since more may be divided.
        var period = _lost.Length == 0 ? 0 : (long)(_context.Time.GetElapsedTime(0) / Pause);
        var removed = _groups.All.Sum(static group => group.Sites.Length - group.RemainingSites.Length);
        var cause = string.Create(CultureInfo.InvariantCulture, $"{_index.RebalanceCauses} {removed} {period} {string.Join(' ', _lost)}");
        if (cause != _scannedFor) QueueAllDivided();
        _scannedFor = cause;
        _queue.Tick();
    }

    private void QueueAllDivided()
    {
        var records = _context.Profiles.ServiceNames.Any(_index.HasDivided) ? _index.AllDivided() : [];
        _queue.Sync(records.Select(record => (record.Group, record.Key)));

        // A running attempt may have read the sites before they changed. Adding its key again keeps it queued whatever its result.
        foreach (var record in records) _queue.Add((record.Group, record.Key));
    }

    private async Task<WorkResult> RebalanceAsync((GroupId Group, ReplicantKey Key) item)
    {
        if (_groups.Find(item.Group) is not { IsReady: true } group) return WorkResult.Poll;
        if (PlanFor(group, item.Key) is not { Record: var known })
        {
            // A replicant with a site that is taken over is watched until that site is back.
            var isWatched = Division.Parse(_index.Find(item.Group, item.Key)?.Shares ?? "") is { Away.IsEmpty: false };
            return isWatched ? WorkResult.Poll : WorkResult.Done;
        }

        using var deadline = _context.GroupDeadlineIn(Bounds.OperationWaitMaxMs, _context.Closing);
        if (await IsResponsibleAsync(group, known, deadline.Token) && PlanFor(group, item.Key) is { } plan)
        {
            var (record, before, after) = plan;
            await _divider.ChangeAsync(record, after.Since(before).KeepingWeights(), deadline.Token);
            Report(item.Key, before, after);
        }

        return WorkResult.Poll;
    }

    // Null when the division is as it should be.
    private (ReplicantRecord Record, Division Before, Division After)? PlanFor(ISiteGroup group, ReplicantKey key)
    {
        // Of work that is done once, such as a Job's, nobody knows how much a lost site has done. Such kinds have several numbers.
        if (_index.Find(group.Id, key) is not { } record || Division.Parse(record.Shares) is not { } division
            || _context.ResourceOf(record) is not { Divisible: [_] })
        {
            return null;
        }

        // A share at a site without a replica would be missing from the sum. A site that has refused its copy is asked again.
        // Each keeps its weight, since a repair may yet give it a replica.
        var backlog = group.BacklogOf(key);
        var lacking = group.RemainingSites.RemoveAll(site =>
            record.LocalIds.ContainsKey(site) || backlog.IsAwaitedAt(site) || backlog.HasFailedAt(site)
            || (record.Moves > 0 && !HasReportedNoReplica(group, key, site)));
        if (lacking.Length == group.RemainingSites.Length) return null;

        var wanted = division.For(group.RemainingSites);
        var away = wanted.Sites.RemoveAll(site =>
            !lacking.Contains(site) && (wanted.Away.Contains(site) ? IsBack(group, key, site) : !IsLost(site)));
        if (!away.SequenceEqual(wanted.Away)) wanted = wanted.ByWeights() with { Away = away };
        return ReferenceEquals(wanted, division) ? null : (record, division, wanted);
    }

    // A site may create its replica after a move. Only the former group records that, so the record's silence proves nothing.
    private static bool HasReportedNoReplica(ISiteGroup group, ReplicantKey key, string site) =>
        group.HistoryOf(key).LastOrDefault(operation => operation.ResultAt(site) is not null)
            ?.ResultAt(site)!.Status == ServiceResult.NoReplica;

    // A site that speaks another version of the link protocol is not lost.
    private bool IsLost(string name) =>
        _lost.Contains(name) && _context.Mesh.Sites.Any(site => site.Name == name && site.State is SiteState.Down or SiteState.Unknown);

    // Until a site has executed its backlog, it may run an older share.
    private bool IsBack(ISiteGroup group, ReplicantKey key, string name) =>
        _context.Mesh.Sites.Any(site => site.Name == name && Nearness.IsThere(site)) && group.BacklogOf(key).OpenAt(name) == 0;

    private async Task<bool> IsResponsibleAsync(ISiteGroup group, ReplicantRecord record, CancellationToken cancellation)
    {
        var holders = group.RemainingSites.RemoveAll(site => !record.LocalIds.ContainsKey(site));
        var key = (group.Id, string.Join(' ', holders));
        if (_notResponsible.TryGet(key, out _)) return false;
        try
        {
            await group.BarrierAsync(cancellation);
            if (ResponsibleSite.ForDivision(_context.Mesh.Sites, group.Coordinator, holders) == _context.Site) return true;
        }
        catch (GroupException)
        {
            // This site has no quorum. If other sites have one, they decide.
        }

        _notResponsible.Set(key, true);
        return false;
    }

    private void Report(ReplicantKey key, Division before, Division after)
    {
        ImmutableArray<string> lost = [.. after.Away.Except(before.Away)];
        ImmutableArray<string> back = [.. before.Away.Intersect(after.Sites).Except(after.Away)];
        if (!lost.IsEmpty) _context.Events.Publish(new SharesTakenOver(key, lost, lost.All(IsLost) ? _takeOverAfter : null, after));
        if (!back.IsEmpty) _context.Events.Publish(new SharesReturned(key, back, after));
    }

    // One cause usually fails all replicants, and gets one line for each pause.
    private void Report(Exception error)
    {
        if (_context.Closing.IsCancellationRequested || (_reportedAt is { } last && _context.Time.GetElapsedTime(last) < Pause)) return;
        _reportedAt = _context.Time.GetTimestamp();
        _context.Events.Publish(new RebalancingDelayed(error.Message));
    }
}
