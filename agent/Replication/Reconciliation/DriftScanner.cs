using System.Collections.Immutable;
using Cheops.Agent.Mesh;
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
/// <remarks>
/// Each site reads its own samples, and announces their digest. Contents cross a link only when some site's digest has changed, and once
/// an hour; a metered link only by the hour. The scanner only reports: a person says which site is right.
/// It makes no link to an idle site.
/// </remarks>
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
    private long _sampledAllAt;
    private long? _triedDigest;
    private long? _settledDigest;
    private ImmutableArray<(string Site, int Missing, int Different)> _reported = [];

    public DriftScanner(ReplicationContext context, GroupRegistry groups, ResourceIndex index, RecentChanges recent, ReplicaChecks checks)
    {
        (_context, _groups, _index, _recent, _checks) = (context, groups, index, recent, checks);
        _queue = context.NewQueue<string>(_ => SampleAsync(), Backoff.Constant(Bounds.SamplePauseMs));
        _queue.Add(Sample, Bounds.SamplePauseMs);
        _sampledAllAt = context.Time.GetTimestamp();
    }

    public void Tick() => _queue.Tick();

    private async Task<WorkResult> SampleAsync()
    {
        var newest = _recent.Newest(Bounds.SamplesMax).Select(key => _index.Find(key)).OfType<ReplicantRecord>().ToArray();
        var own = 0L;
        foreach (var record in Array.FindAll(newest, record => record.LocalIds.ContainsKey(_context.Site)))
            own ^= await _checks.DigestAsync(record);
        _context.Mesh.Announce(digests => digests with { Samples = own | 1 });

        var isHourly = _context.Time.GetElapsedTime(_sampledAllAt).TotalMilliseconds >= Bounds.RestTalkMs;
        if (isHourly) _sampledAllAt = _context.Time.GetTimestamp();
        var due = Array.FindAll(newest, record => IsResponsible(record) && (isHourly || !OthersOf(record).Any(site => site.IsMetered)));
        var digest = JointDigest(own, due);
        if (!isHourly && digest is not null && digest == _settledDigest) return WorkResult.Retry;

        var checks = (await _checks.CheckAsync(due)).ToArray();
        var hasDrift = checks.Any(check => check.IsWrong);

        // What could not be compared gets a second try.
        _settledDigest = !hasDrift && (digest == _triedDigest || checks.All(check => check.State == ReplicaState.Same)) ? digest : null;
        _triedDigest = digest;
        if (hasDrift && (_scannedAt is not { } last || _context.Time.GetElapsedTime(last).TotalMilliseconds >= Bounds.ComparePauseMs))
            await ScanAsync();
        return WorkResult.Retry;
    }

    // Null when a site announces none.
    private long? JointDigest(long digest, ReplicantRecord[] records)
    {
        foreach (var site in records.SelectMany(OthersOf))
        {
            if (site.Digests.Samples == 0) return null;
            digest = unchecked((digest * 31) + site.Digests.Samples + (long)site.State);
        }

        return digest;
    }

    private IEnumerable<SiteStatus> OthersOf(ReplicantRecord record) =>
        _context.Mesh.Sites.Where(site => !site.IsSelf && record.LocalIds.ContainsKey(site.Name));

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
