using System.Collections.Concurrent;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Observes every replica of this site, over and over: one batch a minute for each service. After a start of the agent or a service, and
/// after a new finding, one whole round is fast. A replica that equals its baseline costs no traffic between sites.
/// </summary>
/// <remarks>
/// The sweep does not see write-only fields, data below an item, fields that nobody wrote, the removal of an empty selector, or the order
/// of a collection. It misses a change of a large file without a digest or a strong entity tag, and of a JSON document over 4 MiB. It
/// sees a state that an action has set only if the profile has it in <c>copy.states</c>. Without <c>expiresIf</c> or <c>rest</c>, sites
/// whose resources expire or finish over 5 s apart have a finding until the others follow.
/// </remarks>
internal sealed class ReplicaSweep
{
    /// <summary>Observations in a minute's batch.</summary>
    public const int BatchSize = 60;

    /// <summary>Observations in each second of a fast round.</summary>
    public const int FastBatchSize = 10;

    /// <summary>The replicants that changed last, with which each batch begins. A restored backup lacks their changes.</summary>
    public const int LatestMax = 3;

    /// <summary>Most replicants with findings in a batch, beside those whose turn it is.</summary>
    private const int FindingsMax = 8;

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly Reconciler _reconciler;
    private readonly RecentChanges _recent;
    private readonly Func<string, DriftMode> _modeOf;
    private readonly WorkQueue<string> _queue;
    private readonly ConcurrentDictionary<string, Service> _services = new(StringComparer.Ordinal);

    // The sites that were removed from a group, and are up.
    private volatile string[] _returned = [];

    private sealed class Service(SweepRound round, long now)
    {
        public SweepRound Round => round;

        public bool IsDown { get; set; }

        /// <summary>Whether a fast round is to begin.</summary>
        public bool IsHurried { get; set; }

        public bool IsFast { get; set; }

        public int NextFinding { get; set; }

        /// <summary>When a batch last used metered links, and compared with agents of 0.2.0 whatever they announce.</summary>
        public long HourlyAt { get; set; } = now;

        /// <summary>The digest of the latest changes, and of what agents of 0.2.0 announce of theirs, at the last comparison.</summary>
        public int Sampled { get; set; }

        /// <summary>Whether the fast round follows a finding, and so compares every replicant that has such an agent.</summary>
        public bool ComparesAll { get; set; }
    }

    public ReplicaSweep(
        ReplicationContext context, GroupRegistry groups, ResourceIndex index, Reconciler reconciler, RecentChanges recent,
        Func<string, DriftMode> modeOf)
    {
        _context = context;
        _groups = groups;
        _index = index;
        _reconciler = reconciler;
        _recent = recent;
        _modeOf = modeOf;
        _queue = context.NewQueue<string>(RunAsync, Backoff.Constant(Bounds.SamplePauseMs), isConcurrent: true);
        context.Events.Subscribe<FindingMade>(made =>
        {
            if (!_services.TryGetValue(made.Key.Service, out var service) || service.IsFast) return;
            if (!made.Finding.Sites.Contains(context.Site) && IsChecking(made.Key)) return;

            service.ComparesAll = true;
            Hurry(made.Key.Service);
        });
    }

    /// <summary>The round of each service that is swept.</summary>
    public IEnumerable<SweepRound> Rounds => _services.Values.Select(static service => service.Round);

    public void Tick()
    {
        if (_index.Expected.IsRecovering || _context.Mesh.Sites.Named(_context.Site) is not { } self) return;
        var hasReturned = NoteReturned();

        // Sorted, since the order of an immutable dictionary differs between processes, and a simulated seed must not.
        var names = self.Services.Keys.Union(self.Troubles.Keys).Order(StringComparer.Ordinal);
        foreach (var name in names.Where(name => _modeOf(name) != DriftMode.Off))
        {
            if (!_services.TryGetValue(name, out var service))
            {
                service = _services[name] = new(new(name, _index.Sweep, _context.Time), _context.Time.GetTimestamp());
                _queue.Add(name, Bounds.SamplePauseMs);
                if (HadReplicants) Hurry(name);
            }

            var isDown = self.Troubles.ContainsKey(name);
            if (hasReturned || (service.IsDown && !isDown)) Hurry(name);
            service.IsDown = isDown;
        }

        _queue.Tick();
    }

    /// <summary>Whether the agent has started with replicants. Those that it has got since were checked by their operations.</summary>
    public bool HadReplicants { private get; init; }

    private void Hurry(string name)
    {
        _services[name].IsHurried = true;
        _queue.Hasten(name);
    }

    // A site that was removed from its groups has no sweep of its own for their replicants.
    private bool NoteReturned()
    {
        var returned = _groups.All.Where(static group => group.RemainingSites.Length < group.Sites.Length)
            .SelectMany(static group => group.Sites.RemoveRange(group.RemainingSites))
            .Where(site => site != _context.Site && _context.IsUp(site)).ToArray();
        var isNews = returned.Except(_returned).Any();
        _returned = returned;
        return isNews;
    }

    private bool IsChecking(ReplicantKey key) =>
        _index.Find(key) is not { } record || _context.AreAllChecking(_groups.SitesOf(record.Group));

    private async Task<WorkResult> RunAsync(string name)
    {
        await Scheduling.Yield();
        var service = _services[name];
        if (service.IsDown || !_index.Any) return WorkResult.Retry;
        if (service.IsHurried) service.Round.Restart();
        service.IsFast |= service.IsHurried;
        service.IsHurried = false;
        var isHourly = !service.IsFast && _context.Time.GetElapsedTime(service.HourlyAt).TotalMilliseconds >= Bounds.RestTalkMs;
        if (isHourly) service.HourlyAt = _context.Time.GetTimestamp();

        var first = service.IsFast ? [] : await ObserveFirstAsync(name, service, isHourly);
        for (var left = service.IsFast ? FastBatchSize : BatchSize - first.Count; left > 0; left--)
        {
            if (service.Round.Next() is not { } key)
            {
                service.IsFast = false;
                service.ComparesAll &= service.IsHurried;
                break;
            }

            // After a start, what changed last is not known. The first of a batch stand in for it.
            var isSample = service.ComparesAll || (isHourly && first.Count == 0 && left > BatchSize - LatestMax);
            if (first.Contains(key)) left++;
            else if (!await ObserveAsync(key, isSample, isHourly)) service.Round.Miss();
        }

        return service.IsFast ? WorkResult.Poll : WorkResult.Retry;
    }

    private async Task<HashSet<ReplicantKey>> ObserveFirstAsync(string name, Service service, bool isHourly)
    {
        var latest = _recent.Newest(name, LatestMax);
        var digest = new HashCode();
        foreach (var key in latest) digest.Add(_recent.Of(key).LastOrDefault()?.Id);
        foreach (var site in _context.Mesh.Sites.Where(static site => !site.Has(PeerFeature.Checks))) digest.Add(site.Digests.Samples);
        var isSample = isHourly || service.Sampled != digest.ToHashCode();
        service.Sampled = digest.ToHashCode();
        foreach (var key in latest) await ObserveAsync(key, isSample, isHourly);

        var findings = Array.FindAll(_index.Notes.Tally.Examples(), one => one.Key.Service == name);
        var observed = new HashSet<ReplicantKey>(latest);
        for (var left = Math.Min(findings.Length, FindingsMax); left > 0; left--)
        {
            var key = findings[service.NextFinding = (service.NextFinding + 1) % findings.Length].Key;
            if (observed.Add(key)) await ObserveAsync(key, isSample: false, isHourly);
        }

        return observed;
    }

    // False when the replica does not count for the round.
    private async Task<bool> ObserveAsync(ReplicantKey key, bool isSample, bool isHourly)
    {
        var turn = new SweepTurn { IsSample = isSample, IsHourly = isHourly, IsFast = _services[key.Service].IsFast, Returned = _returned };
        return await _reconciler.ObserveAsync(key, turn) != WorkResult.Retry;
    }
}
