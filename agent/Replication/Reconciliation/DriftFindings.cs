using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>A replica that a comparison has found missing or different.</summary>
internal sealed record DriftFinding(ReplicantKey Key, string Site);

/// <summary>
/// Keeps the replicas that any comparison has found missing or different, until a later one finds them equal. It compares them again from
/// time to time, since a repair at another site, or a correction by hand, ends a difference unseen.
/// </summary>
internal sealed class DriftFindings
{
    /// <summary>Most replicants whose differing replicas are remembered for the metrics.</summary>
    private const int FindingsMax = 4_096;

    /// <summary>Pause between two rounds in which differing replicas that are due are compared again.</summary>
    private const int FindingsRoundPauseMs = 2_000;

    /// <summary>Most replicants in one such round.</summary>
    private const int FindingsPerRoundMax = 8;

    private const string Round = "round";

    private static readonly Backoff Pauses = new(2 * FindingsRoundPauseMs, Bounds.SamplePauseMs);

    private readonly Lock _gate = new();
    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly ReplicaChecks _checks;
    private readonly WorkQueue<string> _queue;
    private readonly Dictionary<ReplicantKey, Entry> _entries = [];

    private sealed class Entry(ReplicantKey key)
    {
        public ReplicantKey Key => key;

        public string[] Sites { get; set; } = [];

        public long CheckedAt { get; set; }

        /// <summary>The pause until the next comparison. It begins short, since a comparison may have crossed a change.</summary>
        public int PauseMs { get; set; }

        /// <summary>Whether an operation on the replicant was decided since it was compared.</summary>
        public bool HasChanged { get; set; }

        /// <summary>Whether a command may have left a difference. That stands until all sites could be compared.</summary>
        public bool IsSuspected { get; set; }
    }

    public DriftFindings(ReplicationContext context, GroupRegistry groups, ResourceIndex index, ReplicaChecks checks)
    {
        (_context, _groups, _index, _checks) = (context, groups, index, checks);
        _queue = context.NewQueue<string>(_ => CheckDueAsync(), Backoff.Constant(FindingsRoundPauseMs));
        checks.Checked = Note;
        context.Events.Subscribe<OperationDecided>(decided =>
        {
            lock (_gate) _entries.GetValueOrDefault(decided.Operation.Key)?.HasChanged = true;
        });
        context.Events.Subscribe<ReplicaSuspected>(suspected => Suspect(suspected.Key));
    }

    public void Tick() => _queue.Tick();

    /// <summary>The findings about replicants that still exist, at sites that still have a part in them.</summary>
    public List<DriftFinding> Current() =>
    [
        .. Entries().SelectMany(entry => SitesOf(entry).Select(site => new DriftFinding(entry.Key, site))),
    ];

    private void Suspect(ReplicantKey key)
    {
        lock (_gate)
        {
            // What can never be compared must leave room for findings.
            if (EntryOf(key, FindingsMax / 2) is { } entry) (entry.HasChanged, entry.IsSuspected) = (true, true);
        }

        _queue.Add(Round, FindingsRoundPauseMs);
    }

    private Entry? EntryOf(ReplicantKey key, int countMax = FindingsMax) =>
        _entries.GetValueOrDefault(key) ?? (_entries.Count < countMax ? _entries[key] = new(key) : null);

    // A replica that could not be compared, or has operations left, keeps its finding. No checks at all mean that it is repaired.
    private void Note(ReplicantKey key, ReplicaCheck[] checks)
    {
        // A resource that has ended at all sites is alike everywhere. One that expires, such as a job, ends at each site in its own time.
        if (Array.TrueForAll(checks, static check => check.IsGone)
            || (Array.Exists(checks, static check => check.IsGone) && _index.Find(key) is { } record
                && _context.ResourceOf(record) is { ExpiresIf.IsEmpty: false }))
        {
            checks = Array.FindAll(checks, static check => !check.IsGone);
        }

        var isPartial = Array.Exists(checks, check => check.State is ReplicaState.Unknown or ReplicaState.Behind
            && _context.Mesh.Sites.Named(check.Site) is not null);
        lock (_gate)
        {
            var entry = _entries.GetValueOrDefault(key);
            string[] sites =
            [
                .. checks.Where(check => check.IsWrong || (check.State != ReplicaState.Same && entry?.Sites.Contains(check.Site) == true))
                    .Select(static check => check.Site),
            ];
            var isChanging = entry is { HasChanged: true } && checks.Any(static one => one.State is ReplicaState.Behind);
            var isSuspected = entry is { IsSuspected: true } && isPartial;
            if (sites.Length == 0 && !isChanging && !isSuspected)
            {
                _entries.Remove(key);
                return;
            }

            if ((entry = EntryOf(key)) is null) return;
            (entry.Sites, entry.CheckedAt) = (sites, _context.Time.GetTimestamp());
            (entry.HasChanged, entry.IsSuspected) = (isChanging, isSuspected);
            entry.PauseMs = Pauses.After(entry.PauseMs);
        }

        _queue.Add(Round, FindingsRoundPauseMs);
    }

    private async Task<WorkResult> CheckDueAsync()
    {
        var due = new List<ReplicantRecord>();
        foreach (var entry in Entries())
        {
            if (_index.Find(entry.Key) is not { } record || (!entry.HasChanged && !entry.IsSuspected && !SitesOf(entry).Any()))
            {
                lock (_gate) _entries.Remove(entry.Key);
            }
            else if (due.Count < FindingsPerRoundMax && IsDue(entry, record))
            {
                due.Add(record);
            }
        }

        await _checks.CheckAsync(due);
        lock (_gate) return _entries.Count == 0 ? WorkResult.Done : WorkResult.Retry;
    }

    // Like the samples for drift, these comparisons make no link to an idle site, and use a metered one by the hour.
    private bool IsDue(Entry entry, ReplicantRecord record)
    {
        var sites = _groups.SitesOf(record.Group);
        var others = _context.Mesh.Sites.Where(site => !site.IsSelf && sites.Contains(site.Name)).ToList();
        if (others.Exists(site => site.IsIdle || (site.State != SiteState.Up && (entry.Sites is [] || entry.Sites.Contains(site.Name)))))
            return false;
        var pauseMs = others.Exists(static site => site.IsMetered) ? Bounds.RestTalkMs : Pauses.After(entry.PauseMs / 2);
        return (entry.HasChanged && _groups.Find(record.Group)?.BacklogOf(record.Key).IsSettled == true)
            || _context.Time.GetElapsedTime(entry.CheckedAt).TotalMilliseconds >= pauseMs;
    }

    // Those that were compared longest ago come first.
    private List<Entry> Entries()
    {
        List<Entry> entries;
        lock (_gate)
        {
            entries = [.. _entries.Values];
            entries.Sort(static (one, other) => one.CheckedAt.CompareTo(other.CheckedAt));
        }

        return entries;
    }

    // A site that was removed counts again once it is back in the mesh: only a command brings it its replicas.
    private IEnumerable<string> SitesOf(Entry entry) =>
        _index.Find(entry.Key) is { IsTerminating: false } record && _groups.Find(record.Group) is { } group
        && group.RemainingSites.Contains(_context.Site)
            ? entry.Sites.Where(site => group.RemainingSites.Contains(site) || (group.Sites.Contains(site) && _context.IsUp(site)))
            : [];
}
