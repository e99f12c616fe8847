using System.Collections.Immutable;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>The records of one set of sites. They are in memory, and each step of them is a frame in the log.</summary>
/// <remarks>Memory runs ahead of the disk, so nothing is sent, acknowledged or carried out before <see cref="SyncAsync"/>.</remarks>
/// <param name="site">This site.</param>
/// <param name="sites">The group's sites, in ordinal order.</param>
/// <param name="log">The log of all groups.</param>
/// <param name="writer">This run's writer.</param>
internal sealed class RecordStore(string site, ImmutableArray<string> sites, MergeLog log, long writer)
{
    private readonly Dictionary<ReplicantKey, RecordSlot> _slots = [];
    private readonly List<ReadOnlyMemory<byte>> _frames = [];
    private readonly List<RecordSlot> _changed = [];
    private readonly List<Hold> _holds = [];
    private int _depth;

    private sealed record Hold(Func<ReplicantKey, bool> Covers, Task Ended);

    /// <summary>Tells of each fact that comes, changes or goes, also while the log is read. It runs under the lock.</summary>
    public Action<RecordSlot, Fact?, Fact?>? FactChanged { get; set; }

    /// <summary>Tells of a slot at the end of a transaction that has changed it. It runs under the lock.</summary>
    public Action<RecordSlot>? SlotChanged { get; set; }

    /// <summary>Guards everything of the group. It is never held across an await.</summary>
    public Lock Gate { get; } = new();

    public GroupId Id { get; } = GroupId.Of(sites.AsSpan(), Operation.Mergeable);

    public string Site => site;

    public ImmutableArray<string> Sites { get; } = sites;

    /// <summary>The sites that were not removed. Nothing waits for the others.</summary>
    public ImmutableArray<string> Remaining { get; set; } = sites;

    /// <summary>For each of <see cref="Sites"/>, how often it was removed or taken back.</summary>
    public int[] Epochs { get; } = new int[sites.Length];

    /// <summary>This site's epoch when it last made up for an absence.</summary>
    public int MendedEpoch { get; set; }

    /// <summary>The deltas that this site has applied.</summary>
    public VersionVector Seen { get; set; } = VersionVector.Empty;

    /// <summary>Those of them that are known to be durable.</summary>
    public VersionVector Durable { get; private set; } = VersionVector.Empty;

    /// <summary>Those that an earlier run may have carried out.</summary>
    public VersionVector SeenAtStart { get; set; } = VersionVector.Empty;

    /// <inheritdoc cref="MergeStorage.Incarnation"/>
    public string Incarnation { get; set; } = "";

    /// <summary>Since this site has lost data: the highest number that each site knew when it was first heard. Else null.</summary>
    public Dictionary<string, long>? HeardSinceLoss { get; set; }

    public bool HasHeardAll => HeardSinceLoss is null || Remaining.All(one => one == site || HeardSinceLoss.ContainsKey(one));

    public bool HasHeardNone => HeardSinceLoss is { Count: 0 } && !HasHeardAll;

    public DeltaTail Tail { get; } = new(log.Storage.TailSizeMax);

    public IReadOnlyCollection<RecordSlot> Slots => _slots.Values;

    /// <summary>Why nothing can be recorded now; null when it can.</summary>
    public IOException? Problem => log.Problem;

    public RecordSlot? Find(ReplicantKey key) => _slots.GetValueOrDefault(key);

    public RecordSlot SlotOf(ReplicantKey key) =>
        Find(key) ?? (_slots[key] = new(key, (slot, former, now) => FactChanged?.Invoke(slot, former, now)));

    public void DropIfUnused(RecordSlot slot)
    {
        if (slot.IsUnused && Find(slot.Key) == slot) _slots.Remove(slot.Key);
    }

    public T Read<T>(Func<T> read)
    {
        lock (Gate) return read();
    }

    /// <summary>Whether this site may have carried a change out before it lost its data.</summary>
    public bool MayBeForgotten(Change change) =>
        HeardSinceLoss is { } heard && (!heard.TryGetValue(change.Site, out var highest) || change.Dot.Number <= highest);

    public ReplicantRecord? ReplicantOf(RecordSlot slot) => Read(() => RecordViews.ReplicantAt(slot.Record, site, Id, Remaining));

    public OperationView ViewOf(RecordSlot slot, Change change) =>
        Read(() => RecordViews.OperationOf(slot.Record, change, Sites, Remaining));

    /// <summary>Waits until all who have asked before are done with a replica.</summary>
    public async Task<Turn> TakeTurnAsync(ReplicantKey key, CancellationToken cancellation)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        RecordSlot slot;
        Task before;
        while (true)
        {
            Hold? hold;
            lock (Gate)
            {
                if ((hold = _holds.Find(one => one.Covers(key))) is null)
                {
                    slot = SlotOf(key);
                    (before, slot.LastTurn) = (slot.LastTurn, done.Task);
                    break;
                }
            }

            await hold.Ended.OrCancelled(cancellation);
        }

        try
        {
            if (!before.IsCompleted) await before.OrCancelled(cancellation);
            return new(slot, Release);
        }
        catch (OperationCanceledException)
        {
            _ = PassOnAsync();
            throw;
        }

        async Task PassOnAsync()
        {
            await before;
            Release();
        }

        void Release() => Transact(() =>
        {
            done.SetResult();
            _changed.Add(slot);
        });
    }

    /// <summary>Waits for the turns of some replicas, and gives out no more until it is disposed of, also for new replicas.</summary>
    public async Task<Permit> HoldAsync(Func<ReplicantKey, bool> covers)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var hold = new Hold(covers, ended.Task);
        lock (Gate) _holds.Add(hold);
        while (Read(() => Slots.FirstOrDefault(slot => !slot.LastTurn.IsCompleted && covers(slot.Key))?.LastTurn) is { } turn) await turn;
        return new(() =>
        {
            lock (Gate) _holds.Remove(hold);
            ended.SetResult();
        });
    }

    /// <summary>Runs several steps under the lock. A crash leaves all of them or none.</summary>
    public void Transact(Action steps)
    {
        lock (Gate)
        {
            _depth++;
            try
            {
                steps();
            }
            finally
            {
                if (--_depth == 0) Commit();
            }
        }
    }

    /// <summary>Records a delta of this site.</summary>
    public void Edit(ReplicantKey key, Action<RecordEdit> change) => Transact(() =>
    {
        var slot = SlotOf(key);
        var edit = new RecordEdit(slot.Record, site, new Dot(writer, Seen.Highest));
        change(edit);
        if (edit.Finish() is { } delta) Apply(delta);
        else _changed.Add(slot);
    });

    /// <summary>Applies a delta whose causes are applied, within a transaction.</summary>
    /// <exception cref="GroupException">It is this site's own, and exceeds a limit of its readers. Nothing has changed.</exception>
    public void Apply(Delta delta)
    {
        var frame = StoreFrames.OfDelta(Id, delta);
        if (delta.Dot.Writer == writer && !StoreFrames.IsReadable(frame)) throw GroupException.NotReadable(null, isOfExecuted: true);
        _frames.Add(frame);
        _changed.Add(Replay(delta, frame[StoreFrames.HeadSize..].ToArray()));
    }

    /// <summary>Applies a delta that the log has already.</summary>
    public RecordSlot Replay(Delta delta, ReadOnlyMemory<byte> bytes)
    {
        var slot = SlotOf(delta.Key);
        slot.Record.Apply(delta);
        RecordPruning.Prune(slot.Record, Remaining);
        Seen = Seen.With(delta.Dot);
        Tail.Add(delta.Dot, bytes);
        return slot;
    }

    /// <summary>Stores the group's own state.</summary>
    public void SaveGroup() => Transact(() => _frames.Add(StoreFrames.OfGroup(this)));

    /// <summary>Stores a whole record, and returns its size.</summary>
    public int SaveRecord(RecordSlot slot, bool isChanged)
    {
        var size = 0;
        Transact(() =>
        {
            if (isChanged) _changed.Add(slot);
            _frames.Add(StoreFrames.OfRecord(Id, slot.Record));
            size = _frames[^1].Length;
        });
        return size;
    }

    /// <summary>Stores the requests that are under way for a replica.</summary>
    /// <exception cref="GroupException">A new request exceeds a limit of its readers. Nothing has changed.</exception>
    public void SaveUnderWay(RecordSlot slot, Intent? intent, Change? begun) => Transact(() =>
    {
        if (slot.Intent is null && intent?.Request is { } request && !FactFormat.IsReadable(request))
            throw GroupException.NotReadable((request with { Body = default }).ExceededLimit(), isOfExecuted: false);
        (slot.Intent, slot.Begun) = (intent, begun);
        _frames.Add(StoreFrames.OfUnderWay(Id, slot));
    });

    /// <summary>Completes when all that was done so far is durable. It is not for a transaction.</summary>
    /// <exception cref="IOException">The disk is full, or has failed.</exception>
    public async Task SyncAsync()
    {
        var seen = Read(() => Seen);
        await log.SyncAsync();
        lock (Gate) Durable = Durable.With(seen);
    }

    private void Commit()
    {
        log.Append(_frames);
        _frames.Clear();
        RecordSlot[] changed = [.. _changed.Distinct()];
        _changed.Clear();
        foreach (var slot in changed)
        {
            SlotChanged?.Invoke(slot);
            slot.Wake();
            DropIfUnused(slot);
        }
    }
}
