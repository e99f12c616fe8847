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
/// latest changes, so each minute the replicants that changed last are compared. If one differs, all are: soon for a new difference,
/// and once an hour for one that stays.
/// </summary>
/// <remarks>
/// Each site reads its own samples, and announces their digest. Contents cross a link only when some site's digest has changed, and once
/// an hour; a metered link only by the hour. The scanner only reports: a person says which site is right.
/// It makes no link to an idle site.
/// </remarks>
internal sealed class DriftScanner
{
    /// <summary>Replicants in one sample for drift.</summary>
    internal const int SamplesMax = 3;

    /// <summary>Pause between two comparisons of all replicants, in milliseconds.</summary>
    internal const int ComparePauseMs = 3_600_000;

    /// <summary>The same when a sample shows a new difference.</summary>
    internal const int CompareAgainPauseMs = 600_000;

    /// <summary>Most replicants that are compared because a sample differs.</summary>
    private const int ComparedMax = 2_000;

    private const string Sample = "sample";

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly RecentChanges _recent;
    private readonly ReplicaChecks _checks;
    private readonly WorkQueue<string> _queue;
    private List<ReplicantKey>? _createdLast;
    private long? _scannedAt;
    private long? _scannedAllAt;
    private int _wrongSamples;

    // It outlasts the repair of the samples, which says nothing of the other replicants.
    private bool _isScanOwed;
    private long _sampledAllAt;
    private long? _triedDigest;
    private long? _settledDigest;
    private ImmutableArray<(string Site, int Missing, int Different)> _reported = [];

    public DriftScanner(ReplicationContext context, GroupRegistry groups, ResourceIndex index, RecentChanges recent, ReplicaChecks checks)
    {
        (_context, _groups, _index, _recent, _checks) = (context, groups, index, recent, checks);
        _queue = context.NewQueue<string>(_ => RunAsync(), Backoff.Constant(Bounds.SamplePauseMs));
        _queue.Add(Sample, Bounds.SamplePauseMs);
        _sampledAllAt = context.Time.GetTimestamp();
    }

    public void Tick() => _queue.Tick();

    private async Task<WorkResult> RunAsync()
    {
        await SampleAsync();
        var isHourly = HasPassed(_scannedAllAt, ComparePauseMs);

        // A scan within the hour leaves out what is behind metered links, so a whole one follows it.
        var isDue = isHourly
            ? _isScanOwed || _wrongSamples > 0 || _scannedAt != _scannedAllAt
            : _isScanOwed && HasPassed(_scannedAt, CompareAgainPauseMs);
        if (isDue) await ScanAsync(isHourly);
        return WorkResult.Retry;

        bool HasPassed(long? since, int ms) => since is not { } at || _context.Time.GetElapsedTime(at).TotalMilliseconds >= ms;
    }

    private async Task SampleAsync()
    {
        var newest = Samples();
        var own = 0L;
        foreach (var record in Array.FindAll(newest, record => record.LocalIds.ContainsKey(_context.Site)))
            own ^= await _checks.DigestAsync(record);
        _context.Mesh.Announce(digests => digests with { Samples = own | 1 });

        var isHourly = _context.Time.GetElapsedTime(_sampledAllAt).TotalMilliseconds >= Bounds.RestTalkMs;
        if (isHourly) _sampledAllAt = _context.Time.GetTimestamp();
        var due = Array.FindAll(newest, record => IsDue(record, isHourly));
        var digest = JointDigest(own, due);
        if (!isHourly && digest is not null && digest == _settledDigest) return;

        var checks = (await _checks.CheckAsync(due)).ToArray();
        var wrong = checks.Count(check => check.IsWrong && _context.IsUp(check.Site));
        (_isScanOwed, _wrongSamples) = (_isScanOwed || wrong > _wrongSamples, wrong);

        // What could not be compared gets a second try.
        _settledDigest = wrong == 0 && (digest == _triedDigest || checks.All(check => check.State == ReplicaState.Same)) ? digest : null;
        _triedDigest = digest;
    }

    // Null when a site that could be compared announces none.
    private long? JointDigest(long digest, ReplicantRecord[] records)
    {
        foreach (var site in records.SelectMany(OthersOf))
        {
            if (site is { Digests.Samples: 0, State: SiteState.Up }) return null;
            digest = unchecked((digest * 31) + site.Digests.Samples + (long)site.State);
        }

        return digest;
    }

    private IEnumerable<SiteStatus> OthersOf(ReplicantRecord record)
    {
        var sites = _groups.SitesOf(record.Group);
        return _context.Mesh.Sites.Where(site => !site.IsSelf && sites.Contains(site.Name));
    }

    // What changed before the start is not known. The replicants that were created last stand in for it, and take one scan of the table.
    private ReplicantRecord[] Samples()
    {
        var keys = _recent.Newest(SamplesMax);
        if (keys.Length < SamplesMax && _createdLast is null)
        {
            var last = new List<ReplicantRecord>();
            _index.Visit(record =>
            {
                if (record.IsTerminating || !record.LocalIds.ContainsKey(_context.Site)) return true;
                last.Insert(last.FindLastIndex(other => other.CreatedUnixMs > record.CreatedUnixMs) + 1, record);
                if (last.Count > SamplesMax) last.RemoveAt(SamplesMax);
                return true;
            });
            _createdLast = last.ConvertAll(static record => record.Key);
        }

        return keys.Union(_createdLast ?? []).Select(key => _index.Find(key)).OfType<ReplicantRecord>().Take(SamplesMax).ToArray();
    }

    private async Task ScanAsync(bool isHourly)
    {
        (_scannedAt, _isScanOwed) = (_context.Time.GetTimestamp(), false);
        if (isHourly) _scannedAllAt = _scannedAt;
        var records = new List<ReplicantRecord>();
        _index.Visit(record =>
        {
            if (IsDue(record, isHourly)) records.Add(record);
            return records.Count < ComparedMax;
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

    private bool IsDue(ReplicantRecord record, bool isHourly) =>
        IsResponsible(record) && (isHourly || !OthersOf(record).Any(site => site.IsMetered));

    private bool IsResponsible(ReplicantRecord record)
    {
        var sites = _context.Mesh.Sites;
        return _groups.Find(record.Group) is not null && ResponsibleSite.ForReplicant(sites, record) == _context.Site
            && !sites.Any(site => site.IsIdle && record.LocalIds.ContainsKey(site.Name));
    }
}
