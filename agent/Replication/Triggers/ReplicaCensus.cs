using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>How the changes of one service's replicas are noticed.</summary>
internal sealed class Coverage
{
    /// <summary>Most replicas that are read out of turn because no list and no watch shows them.</summary>
    public const int RemainderMax = 300;

    public int Replicas { get; set; }

    /// <summary>Those whose changes a watch shows.</summary>
    public int Watched { get; set; }

    /// <summary>Those whose changes a periodic list shows.</summary>
    public int Listed { get; set; }

    /// <summary>The first of the others.</summary>
    public List<ReplicantKey> Remainder { get; } = [];

    /// <summary>Whether those are all, and few enough beside the covered ones to be read out of turn.</summary>
    public bool HasSmallRemainder => Replicas > RemainderMax && Replicas - Watched - Listed <= Math.Min(RemainderMax, Replicas / 2);
}

/// <summary>Scans the table for the collections that have replicas, and for the replicas that their last lists have lacked.</summary>
/// <remarks>Such a replica is read once. Only that read can show that it is gone.</remarks>
internal sealed class ReplicaCensus
{
    /// <summary>The least pause between two scans, and the pause for each record. They keep scans below 1 % of a processor.</summary>
    private const int PauseMinMs = 5_000, PausePerRecordMs = 2;

    /// <summary>How much longer the pause is when only records have changed.</summary>
    private const int RoutineFactor = 12;

    /// <summary>Most new collections that wait for the next heartbeat. The next scan finds the others.</summary>
    private const int FreshMax = 256;

    private readonly ReplicationContext _context;
    private readonly ResourceIndex _index;
    private readonly ReplicaCollections _collections;
    private readonly PendingTriggers _triggers;
    private readonly Func<string, bool> _isChecked;
    private readonly WorkQueue<string> _queue;
    private readonly OrderedDictionary<CollectionKey, ReplicantRecord> _fresh = [];
    private volatile Dictionary<string, Coverage> _coverage = [];
    private volatile bool _isWanted;
    private bool _isFirstOfStart;
    private long _scannedAt;
    private int _number;
    private int _scanned;
    private int _written;

    public ReplicaCensus(
        ReplicationContext context, ResourceIndex index, ReplicaCollections collections, PendingTriggers triggers,
        Func<string, bool> isChecked)
    {
        _context = context;
        _index = index;
        _collections = collections;
        _triggers = triggers;
        _isChecked = isChecked;
        _queue = context.NewQueue<string>(ScanAsync, Backoff.Constant(Bounds.SamplePauseMs));
        _isWanted = _isFirstOfStart = index.Any;
        _scannedAt = context.Time.GetTimestamp();
        index.Store.Writing += NoteWritten;
    }

    /// <summary>What the last scan has found of a service; null for no replicas.</summary>
    public Coverage? CoverageOf(string service) => _coverage.GetValueOrDefault(service);

    /// <summary>Asks for a scan soon.</summary>
    public void Want() => _isWanted = true;

    public void Tick()
    {
        if (_queue.IsEmpty && IsDue()) _queue.Add("");
        _queue.Tick();
        if (_isFirstOfStart) return;
        ReplicantRecord[] fresh;
        lock (_fresh)
        {
            fresh = [.. _fresh.Values];
            _fresh.Clear();
        }

        foreach (var record in fresh)
        {
            if (_isChecked(record.Key.Service)) _collections.FindOrAdd(record, Volatile.Read(ref _number), isFromStart: false);
        }
    }

    // A watch must not wait for the next scan. This runs under the store's lock, so it reads nothing.
    private void NoteWritten(ReplicantRecord record)
    {
        Interlocked.Increment(ref _written);
        if (_context.ProfileOf(record.Key).Lists.Events?.Metadata is null || _collections.IdOf(record) is null) return;
        var key = new CollectionKey(record.Key.Service, record.Key.Collection, 0);
        lock (_fresh)
        {
            if (_fresh.Count < FreshMax && _collections.Find(key) is null) _fresh[key] = record;
        }
    }

    private bool IsDue()
    {
        if (_isFirstOfStart) return true;
        var pauseMs = Math.Max(PauseMinMs, (long)_scanned * PausePerRecordMs);
        var elapsedMs = _context.Time.GetElapsedTime(_scannedAt).TotalMilliseconds;
        if (_isWanted) return elapsedMs >= pauseMs;

        var written = Volatile.Read(ref _written);
        if (_scanned + written <= ListRounds.ReplicasMin && !_collections.HasWatchable) return false;

        // A replicant may end without a write, so a table at rest is scanned too, though rarely.
        return elapsedMs >= Math.Max(RoutineFactor * pauseMs, written > 0 ? 0 : Bounds.RestTalkMs);
    }

    private async Task<WorkResult> ScanAsync(string _)
    {
        await Scheduling.Yield();
        _isWanted = false;
        Volatile.Write(ref _written, 0);
        var scan = new Scan(this, Interlocked.Increment(ref _number));
        foreach (var collection in _collections.All) collection.Shown.BeginCensus();
        _index.Store.Visit(scan.Take, withFleets: true);
        foreach (var collection in _collections.All)
        {
            collection.Count = scan.Counts.GetValueOrDefault(collection, 1);
            if (collection.Census < scan.Number) _collections.Remove(collection);
            else collection.Shown.EndCensus();
        }

        _coverage = scan.Services;
        _scanned = scan.Records;
        _scannedAt = _context.Time.GetTimestamp();
        _isFirstOfStart = false;
        return WorkResult.Done;
    }

    private sealed class Scan(ReplicaCensus census, int number)
    {
        private readonly ReadAllowance _allowance = ReadAllowance.For(census._scanned);

        public int Number => number;

        public int Records { get; private set; }

        public Dictionary<string, Coverage> Services { get; } = [];

        public Dictionary<ReplicaCollection, int> Counts { get; } = [];

        public bool Take(ReplicantRecord record)
        {
            census._context.Closing.ThrowIfCancellationRequested();
            Records++;
            var service = record.Key.Service;
            if (record.IsTerminating || !record.LocalIds.ContainsKey(census._context.Site) || !census._isChecked(service)) return true;
            if (!Services.TryGetValue(service, out var coverage)) Services[service] = coverage = new();
            coverage.Replicas++;

            var collection = census._collections.FindOrAdd(record, number, census._isFirstOfStart);
            var showsChanges = collection is not null && Count(collection, record);
            if (collection is { IsWatched: true }) coverage.Watched++;
            else if (showsChanges && collection!.IsListed) coverage.Listed++;
            else if (coverage.Remainder.Count < Coverage.RemainderMax) coverage.Remainder.Add(record.Key);
            return true;
        }

        private bool Count(ReplicaCollection collection, ReplicantRecord record)
        {
            collection.Census = number;
            collection.Sample = record;
            Counts[collection] = Counts.GetValueOrDefault(collection) + 1;
            var isDue = record.CreatedUnixMs < collection.ListedUnixMs;
            var sign = collection.Shown.Count(census._collections.IdOf(record)!, isDue, out var showsChanges);

            // A watch's lists are rare, and whole.
            if (collection.IsWatched ? sign != Sign.None : _allowance.TryTake(sign)) census._triggers.Raise(record.Key);
            return showsChanges;
        }
    }
}
