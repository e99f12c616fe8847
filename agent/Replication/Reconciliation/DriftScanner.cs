using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Notices that a site has lost changes that it had executed, as when its application is restored from a backup. Such a loss takes the
/// latest changes, so each minute the replicants that changed last are compared. If one differs, all are, at most once an hour.
/// </summary>
/// <remarks>The scanner only reports: a person says which site is right. It makes no link to an idle site.</remarks>
internal sealed class DriftScanner
{
    private const string Sample = "sample";

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly RecentChanges _recent;
    private readonly ReplicaChecks _checks;
    private readonly WorkQueue<string> _queue;
    private long? _scannedAt;
    private ImmutableArray<(string Site, int Missing, int Different)> _reported = [];

    public DriftScanner(ReplicationContext context, GroupRegistry groups, ResourceIndex index, RecentChanges recent, ReplicaChecks checks)
    {
        (_context, _groups, _index, _recent, _checks) = (context, groups, index, recent, checks);
        _queue = context.NewQueue<string>(_ => SampleAsync(), Backoff.Constant(Bounds.SamplePauseMs));
        _queue.Add(Sample, Bounds.SamplePauseMs);
    }

    public void Tick() => _queue.Tick();

    private async Task<WorkResult> SampleAsync()
    {
        var newest = _recent.Newest(Bounds.SamplesMax).Select(key => _index.Find(key)).OfType<ReplicantRecord>().Where(IsResponsible);
        var hasDrift = (await _checks.CheckAsync(newest)).Any(check => check.IsWrong);
        if (hasDrift && (_scannedAt is not { } last || _context.Time.GetElapsedTime(last).TotalMilliseconds >= Bounds.ComparePauseMs))
            await ScanAsync();
        return WorkResult.Retry;
    }

    private async Task ScanAsync()
    {
        _scannedAt = _context.Time.GetTimestamp();
        var records = new List<ReplicantRecord>();
        _index.Visit(record =>
        {
            if (IsResponsible(record)) records.Add(record);
            return records.Count < Bounds.ComparedMax;
        });

        ImmutableArray<(string, int, int)> sites =
        [
            .. (await _checks.CheckAsync(records))
                .Where(check => check.IsWrong)
                .GroupBy(check => check.Site, check => check.State)
                .OrderBy(site => site.Key, StringComparer.Ordinal)
                .Select(states => (
                    states.Key,
                    states.Count(state => state == ReplicaState.Missing),
                    states.Count(state => state == ReplicaState.Differs))),
        ];
        if (!sites.IsEmpty && !sites.SequenceEqual(_reported)) _context.Events.Publish(new DriftDetected(records.Count, sites));
        _reported = sites;
    }

    private bool IsResponsible(ReplicantRecord record)
    {
        var sites = _context.Mesh.Sites;
        return _groups.Find(record.Group) is not null && ResponsibleSite.ForReplicant(sites, record) == _context.Site
            && !sites.Any(site => site.IsIdle && record.LocalIds.ContainsKey(site.Name));
    }
}
