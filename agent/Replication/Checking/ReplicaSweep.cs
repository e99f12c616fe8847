using System.Collections.Concurrent;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Looks at every replica of this site, over and over: one batch a minute for each service. After a start of the agent or a service, and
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
    /// <summary>Looks in a minute's batch.</summary>
    public const int BatchSize = 60;

    /// <summary>Looks in each second of a fast round.</summary>
    public const int FastBatchSize = 10;

    /// <summary>The replicants that changed last, with which each batch begins. A restored backup lacks their changes.</summary>
    public const int LatestMax = 3;

    /// <summary>Most replicants with findings in a batch, beside those whose turn it is.</summary>
    private const int FindingsMax = 8;

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly ReplicaLooks _looks;
    private readonly Suspicions _suspicions;
    private readonly RecentChanges _recent;
    private readonly Func<string, DriftMode> _modeOf;
    private readonly WorkQueue<string> _queue;
    private readonly WorkQueue<ReplicantKey> _overdue;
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
        ReplicationContext context, GroupRegistry groups, ResourceIndex index, ReplicaLooks looks, ReplicaJudge judge,
        Suspicions suspicions, RecentChanges recent, Func<string, DriftMode> modeOf)
    {
        (_context, _groups, _index, _looks, _suspicions, _recent, _modeOf) = (context, groups, index, looks, suspicions, recent, modeOf);
        _queue = context.NewQueue<string>(RunAsync, Backoff.Constant(Bounds.SamplePauseMs), isConcurrent: true);
        _overdue = context.NewQueue<ReplicantKey>(LookOutOfTurnAsync, Backoff.Constant(Bounds.SamplePauseMs));
        context.Events.Subscribe<RequestOverdue>(overdue => _overdue.Add(overdue.Key));
        context.Events.Subscribe<ReplicaChangeSeen>(seen =>
        {
            if (_overdue.Keys().Length < SweepRound.WindowMax) _overdue.Add(seen.Key);
        });
        judge.Found += (key, finding) =>
        {
            if (!_services.TryGetValue(key.Service, out var service) || service.IsFast) return;
            if (!finding.Sites.Contains(context.Site) && IsChecking(key)) return;
            service.ComparesAll = true;
            Hurry(key.Service);
        };
    }

    /// <summary>The round of each service that is swept.</summary>
    public IEnumerable<SweepRound> Rounds => _services.Values.Select(static service => service.Round);

    /// <summary>Takes each look at a fleet's resource, with whether it is suspect.</summary>
    public Action<ReplicantRecord, bool> LookedAtFleet { get; set; } = static (_, _) => { };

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
        _overdue.Tick();
    }

    /// <summary>Whether the agent has started with replicants. Those that it has got since were looked at by their operations.</summary>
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
        (service.IsFast, service.IsHurried) = (service.IsFast || service.IsHurried, false);
        var isHourly = !service.IsFast && _context.Time.GetElapsedTime(service.HourlyAt).TotalMilliseconds >= Bounds.RestTalkMs;
        if (isHourly) service.HourlyAt = _context.Time.GetTimestamp();

        var first = service.IsFast ? [] : await LookAtFirstAsync(name, service, isHourly);
        for (var left = service.IsFast ? FastBatchSize : BatchSize - first.Count; left > 0; left--)
        {
            if (service.Round.Next() is not { } key)
            {
                (service.IsFast, service.ComparesAll) = (false, service.IsHurried && service.ComparesAll);
                break;
            }

            // After a start, what changed last is not known. The first of a batch stand in for it.
            var isSample = service.ComparesAll || (isHourly && first.Count == 0 && left > BatchSize - LatestMax);
            if (first.Contains(key)) left++;
            else if (!await LookAtAsync(key, isSample, isHourly)) service.Round.Miss();
        }

        return service.IsFast ? WorkResult.Poll : WorkResult.Retry;
    }

    private async Task<WorkResult> LookOutOfTurnAsync(ReplicantKey key)
    {
        await Scheduling.Yield();
        if (_services.GetValueOrDefault(key.Service) is { IsDown: false }) await LookAtAsync(key, isSample: false, isHourly: false);
        return WorkResult.Done;
    }

    private async Task<HashSet<ReplicantKey>> LookAtFirstAsync(string name, Service service, bool isHourly)
    {
        var latest = _recent.Newest(name, LatestMax);
        var digest = new HashCode();
        foreach (var key in latest) digest.Add(_recent.Of(key).LastOrDefault()?.Id);
        foreach (var site in _context.Mesh.Sites.Where(static site => !site.Has(PeerFeature.Checks))) digest.Add(site.Digests.Samples);
        var isSample = isHourly || service.Sampled != digest.ToHashCode();
        service.Sampled = digest.ToHashCode();
        foreach (var key in latest) await LookAtAsync(key, isSample, isHourly);

        var findings = Array.FindAll(_index.Notes.Tally.Examples(), one => one.Key.Service == name);
        var looked = new HashSet<ReplicantKey>(latest);
        for (var left = Math.Min(findings.Length, FindingsMax); left > 0; left--)
        {
            var key = findings[service.NextFinding = (service.NextFinding + 1) % findings.Length].Key;
            if (looked.Add(key)) await LookAtAsync(key, isSample: false, isHourly);
        }

        return looked;
    }

    // False when the replica counts neither as checked nor as unchecked. One with an operation under way is checked by that.
    private async Task<bool> LookAtAsync(ReplicantKey key, bool isSample, bool isHourly)
    {
        if (_index.Find(key) is { Operator: Operation.OfFleet } ofFleet)
        {
            LookedAtFleet(ofFleet, await _looks.IsSuspectInFleetAsync(ofFleet));
            return true;
        }

        var look = await _looks.LookAsync(key, isForVerdict: false);
        if (look is { State: not (LookState.Busy or LookState.Unknown) }) Suspect(look, isSample, isHourly);

        // Another site may show that the 404 hides nothing. That is asked once, since the answer may be no.
        if (look is { State: LookState.Unreadable, IsAnonymous: true, Note.HasBaseline: false } && _services[key.Service].IsFast)
            _suspicions.Raise(key);
        return look?.State != LookState.Unknown || look.Note.Has(NoteMarks.Unchecked);
    }

    private void Suspect(Look look, bool isSample, bool isHourly)
    {
        var (key, note, sites) = (look.Record.Key, look.Note, _groups.SitesOf(look.Record.Group));
        if (note.Finding is not null) _index.Notes.Recall(look.Record);
        var isNews = look.IsSuspect != (note.Finding?.Sites.Contains(_context.Site) == true) && !note.Has(NoteMarks.Unsure);
        var isRoutine = note.Finding is not null || look.IsSuspect || sites.Intersect(_returned).Any()
            || (_context.AreAllChecking(sites) ? NeedsBaseline(look) : isSample);
        if (isNews && look.IsSuspect) _suspicions.Raise(key);
        else if (isNews || (isRoutine && (isHourly || !_context.Mesh.Sites.Any(site => site.IsMetered && sites.Contains(site.Name)))))
            _suspicions.Raise(key, note.Finding is null ? Suspicions.PauseMs : 0);
    }

    private bool NeedsBaseline(Look look) => look.State == LookState.Present && (!look.Note.HasBaseline || _looks.IsOutdated(look));
}
