using System.Collections.Immutable;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>The records of one set of sites. Each step of them is a frame in the log, and those that rest leave memory.</summary>
/// <remarks>
/// Memory runs ahead of the disk, so nothing is sent, acknowledged or carried out before <see cref="SyncAsync"/>.
/// It stores no delta or request of its own site that it could not read again. While a group is set aside as unreadable, the log is not
/// compacted.
/// </remarks>
internal sealed class RecordStore
{
    private readonly Dictionary<ReplicantKey, RecordSlot> _slots = [];
    private readonly List<LogFrame> _frames = [];
    private readonly List<RecordSlot> _changed = [];
    private readonly MergeLog _log;
    private readonly long _writer;
    private int _depth;

    // The highest number that a long transaction brings. Its facts are in the records before they are seen.
    private long _highestAhead;

    /// <param name="sites">The group's sites, in ordinal order.</param>
    /// <param name="log">The log of all groups.</param>
    /// <param name="writer">This run's writer.</param>
    public RecordStore(string site, ImmutableArray<string> sites, MergeLog log, long writer)
    {
        (Site, Sites, Remaining, _log, _writer) = (site, sites, sites, log, writer);
        (Id, Epochs, Tail) = (GroupId.Of(sites.AsSpan(), Operation.Mergeable), new int[sites.Length], new(log.Storage.TailSizeMax));
        Turns = new(Gate, key => Transact(() => _changed.Add(SlotOf(key))));
        Shelf = new(this, log);
    }

    /// <summary>Tells of each fact that comes, changes or goes, also while the log is read. It runs under the lock.</summary>
    public Action<RecordSlot, Fact?, Fact?>? FactChanged { get; set; }

    /// <summary>Tells of a slot at the end of a transaction that has changed it. It runs under the lock.</summary>
    public Action<RecordSlot>? SlotChanged { get; set; }

    /// <summary>Guards everything of the group. It is never held across an await.</summary>
    public Lock Gate { get; } = new();

    public GroupId Id { get; }

    public string Site { get; }

    public ImmutableArray<string> Sites { get; }

    /// <summary>The sites that were not removed. Nothing waits for the others.</summary>
    public ImmutableArray<string> Remaining { get; set; }

    /// <summary>For each of <see cref="Sites"/>, how often it was removed or taken back.</summary>
    public int[] Epochs { get; }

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

    public bool HasHeardAll => HeardSinceLoss is null || Remaining.All(one => one == Site || HeardSinceLoss.ContainsKey(one));

    public bool HasHeardNone => HeardSinceLoss is { Count: 0 } && !HasHeardAll;

    /// <summary>The right to change each replica. The end of a turn counts as a change of the replica's slot.</summary>
    public Turns<ReplicantKey> Turns { get; }

    public DeltaTail Tail { get; }

    public RecordShelf Shelf { get; }

    /// <summary>All slots. A record that a loop over them reads from the shelf leaves memory again with the next slot.</summary>
    public IEnumerable<RecordSlot> Slots => Borrowing(_slots.Values);

    public int SlotCount => _slots.Count;

    /// <summary>The slots that have an <see cref="RecordSlot.Intent"/>, so that no request has to look at all slots.</summary>
    public HashSet<RecordSlot> WithIntent { get; } = [];

    /// <summary>The exclusive or of the names of the records' keys. It shows whether a start has read the last version of each.</summary>
    public UInt128 Digest =>
        _slots.Values.Where(static slot => slot.HasFacts).Aggregate(UInt128.Zero, static (digest, slot) => digest ^ slot.KeyName);

    /// <summary>Whether the log has frames of records that no <see cref="SaveDigest"/> stands for, or a record has history.</summary>
    public bool IsUnsettled { get; set; }

    /// <summary>Why nothing can be recorded now; null when it can.</summary>
    public IOException? Problem => _log.Problem;

    /// <summary>This site's changes from behind a damage of the log, which wait to be recorded anew. Each is a delta of its own.</summary>
    public ImmutableArray<Delta> Salvaged { get; private set; } = [];

    /// <summary>The name of the key that locks those in the log; 0 for none.</summary>
    public UInt128 SalvageKeyName { get; private set; }

    /// <inheritdoc cref="MergeStorage.StepRecordsMax"/>
    public int StepRecordsMax => _log.Storage.StepRecordsMax;

    /// <summary>Completes with the <see cref="TransactInStepsAsync"/> that is under way; null while there is none.</summary>
    public Task? LongTransaction { get; private set; }

    public RecordSlot? Find(ReplicantKey key) => _slots.GetValueOrDefault(key);

    public RecordSlot SlotOf(ReplicantKey key) => Find(key) ?? (_slots[key] = new(key, this));

    /// <summary>Goes through some slots as <see cref="Slots"/> does, under the lock.</summary>
    public IEnumerable<RecordSlot> Borrowing(IEnumerable<RecordSlot> slots)
    {
        foreach (var slot in slots)
        {
            using var loan = Shelf.Borrow(Gate.IsHeldByCurrentThread ? slot : null);
            yield return slot;
        }
    }

    public bool IsUnused(RecordSlot slot) => slot.IsEmpty && !Turns.IsTaken(slot.Key);

    public void DropIfUnused(RecordSlot slot)
    {
        if (IsUnused(slot) && Find(slot.Key) == slot) _slots.Remove(slot.Key);
    }

    public T Read<T>(Func<T> read)
    {
        lock (Gate) return read();
    }

    /// <summary>Like <see cref="Read"/>, for whoever acts on several records: it waits for the end of a long transaction.</summary>
    public async ValueTask<T> ReadWholeAsync<T>(Func<T> read)
    {
        while (true)
        {
            Task? transaction;
            lock (Gate)
            {
                if ((transaction = LongTransaction) is null) return read();
            }

            await transaction;
        }
    }

    /// <summary>Whether this site may have carried a change out before it lost its data.</summary>
    public bool MayBeForgotten(Change change) =>
        HeardSinceLoss is { } heard && (!heard.TryGetValue(change.Site, out var highest) || change.Dot.Number <= highest);

    public ReplicantRecord? ReplicantOf(RecordSlot slot)
    {
        lock (Gate) return ViewsOf(slot).Replicant ??= RecordViews.ReplicantAt(slot.Record, Site, Id, Remaining);
    }

    public OperationView ViewOf(RecordSlot slot, Change change)
    {
        lock (Gate)
        {
            var views = ViewsOf(slot);
            if (!ReferenceEquals(views.Change, change))
                (views.Operation, views.Change) = (RecordViews.OperationOf(slot.Record, change, Sites, Remaining), change);
            return views.Operation!;
        }
    }

    /// <summary>Waits until all who have asked before are done with a replica.</summary>
    /// <remarks>The replica has a slot for as long as its turn is taken.</remarks>
    public async Task<Turn> TakeTurnAsync(ReplicantKey key, CancellationToken cancellation)
    {
        var turn = await Turns.TakeAsync(key, cancellation);
        lock (Gate) SlotOf(key);
        return turn;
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

    /// <summary>Runs a long transaction, and lets go of the lock between its steps. Call it in <see cref="ReadWholeAsync"/>.</summary>
    /// <remarks>
    /// The thread of all sockets takes the lock for a read's warnings, so a long hold would stop heartbeats and all clients. Between two
    /// steps each record is whole, and what is under way may change it. No sync ends meanwhile, so a crash still leaves all or nothing.
    /// <see cref="SlotChanged"/> tells of the steps' slots after the last step.
    /// </remarks>
    /// <param name="steps">The steps. The first runs at once.</param>
    /// <param name="highest">The highest number of the facts that they add.</param>
    public async Task TransactInStepsAsync(IEnumerable<Action> steps, long highest)
    {
        var (over, changed) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new List<ReplicantKey>());
        (LongTransaction, _highestAhead) = (over.Task, highest);
        _log.Hold();
        try
        {
            foreach (var step in steps)
            {
                Transact(() =>
                {
                    step();
                    changed.AddRange(_changed.Select(static slot => slot.Key));
                    _changed.Clear();
                });
                await Scheduling.YieldToAll();
            }

            foreach (var keys in changed.Chunk(StepRecordsMax))
            {
                await Scheduling.YieldToAll();
                Transact(() => _changed.AddRange(keys.Select(SlotOf)));
            }
        }
        finally
        {
            lock (Gate) (LongTransaction, _highestAhead) = (null, 0);
            _log.Release();
            over.SetResult();
        }
    }

    /// <summary>Records a delta of this site.</summary>
    public void Edit(ReplicantKey key, Action<RecordEdit> change) => Transact(() =>
    {
        var slot = SlotOf(key);
        var edit = new RecordEdit(slot.Record, Site, new Dot(_writer, Math.Max(Seen.Highest, _highestAhead)));
        change(edit);
        if (edit.Finish() is { } delta) Apply(delta);
        else _changed.Add(slot);
    });

    /// <summary>Applies a delta whose causes are applied, within a transaction.</summary>
    /// <exception cref="GroupException">It is this site's own, and exceeds a limit of its readers. Nothing has changed.</exception>
    public void Apply(Delta delta)
    {
        var frame = StoreFrames.OfDelta(Id, delta);
        if (delta.Dot.Writer == _writer && !delta.IsMereProgress && !StoreFrames.IsReadable(frame))
            throw GroupException.NotReadable(null, isOfExecuted: true);
        _changed.Add(Replay(delta, frame[StoreFrames.HeadSize..]));
        Store(_changed[^1], frame);
    }

    /// <summary>Applies a delta that the log has already.</summary>
    public RecordSlot Replay(Delta delta, ReadOnlyMemory<byte> bytes)
    {
        var slot = SlotOf(delta.Key);
        slot.Record.Apply(delta);
        RecordPruning.Prune(slot.Record, Remaining);
        Seen = Seen.With(delta.Dot);
        Tail.Add(delta.Dot, bytes, delta.Added.Any(fact => fact.Request is { } request && MayLackSeal(request)));
        Shelf.Note(slot, Math.Max(slot.Size, bytes.Length));
        return slot;
    }

    /// <summary>Stores the group's own state.</summary>
    public void SaveGroup() => Transact(() => _frames.Add(new(StoreFrames.OfGroup(this))));

    /// <summary>Stores <see cref="Salvaged"/>, in place of the earlier ones.</summary>
    public void SaveSalvaged(ImmutableArray<Delta> salvaged) => Transact(() =>
    {
        (Salvaged, SalvageKeyName) = (salvaged, salvaged.IsEmpty ? 0 : Keyring.NewName());
        var shadow = StoreFrames.ShadowOf(Id);
        _frames.Add(new(StoreFrames.OfDelta(shadow, new(new("", "", ""), [], []))));
        foreach (var delta in salvaged)
            _frames.Add(new(StoreFrames.Lock(StoreFrames.OfDelta(shadow, delta), SalvageKeyName, _log.Keyring)));
    });

    /// <summary>Stores a whole record, and returns its size.</summary>
    public int SaveRecord(RecordSlot slot, bool isChanged)
    {
        var size = 0;
        Transact(() =>
        {
            if (isChanged) _changed.Add(slot);
            var frame = Shelf.FrameOf(slot);
            Store(slot, frame);
            size = _frames[^1].Size;
            Shelf.NoteLogged(slot, _frames[^1]);
            if (!slot.IsShelved) Shelf.Note(slot, frame.Length);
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
        Store(slot, StoreFrames.OfUnderWay(Id, slot));
    });

    /// <summary>Stores a slot whole under a new key, so that its former frames are not needed. It returns the record's size.</summary>
    public int SaveAnew(RecordSlot slot)
    {
        var size = 0;
        Transact(() =>
        {
            slot.KeyName = 0;
            size = SaveRecord(slot, isChanged: false);
            if (slot.Intent is not null || slot.Begun is not null) SaveUnderWay(slot, slot.Intent, slot.Begun);
            slot.HasHistory = false;
        });
        return size;
    }

    /// <summary>Stores the group's state and its <see cref="Digest"/>. Then only the keys of the present slots are needed.</summary>
    public void SaveDigest() => Transact(() =>
    {
        SaveGroup();
        _frames.Add(new(StoreFrames.OfDigest(this)));
        IsUnsettled = Slots.Any(static slot => slot.HasHistory);
    });

    /// <summary>Forgets all records, at a start that has found some of them missing. Other sites then send theirs.</summary>
    /// <remarks>A site that has seen a record and lacks it would make the other sites drop it.</remarks>
    public void BeginAnew() => Transact(() =>
    {
        foreach (var slot in Borrowing(Slots.ToList()))
        {
            slot.Record.Clear();
            SaveUnderWay(slot, null, null);
            SaveRecord(slot, isChanged: true);
        }

        Seen = VersionVector.Empty;
        Tail.DropWhile(static _ => true);
        SaveDigest();
    });

    /// <summary>Completes when all that was done so far is durable. It is not for a transaction.</summary>
    /// <exception cref="IOException">The disk is full, or has failed.</exception>
    public async Task SyncAsync()
    {
        VersionVector seen;
        var isOutermost = !Gate.IsHeldByCurrentThread;
        lock (Gate)
        {
            seen = Seen;
            if (isOutermost) Shelf.Trim();
        }

        await _log.SyncAsync();
        lock (Gate) Durable = Durable.With(seen);
    }

    private bool MayLackSeal(Operation request) =>
        !request.Credentials.IsEmpty && !Sites.All(site => request.Credentials.Any(one => one.Site == site));

    private SlotViews ViewsOf(RecordSlot slot) => slot.Views?.Remaining == Remaining ? slot.Views : slot.Views = new(Remaining);

    private void Store(RecordSlot slot, ReadOnlyMemory<byte> frame)
    {
        if (slot.KeyName == 0) slot.KeyName = Keyring.NewName();
        (slot.HasHistory, IsUnsettled) = (true, true);
        _frames.Add(new(StoreFrames.Lock(frame, slot.KeyName, _log.Keyring)));
    }

    private void Commit()
    {
        if (_frames.Count > 0) _log.Append(_frames);
        _frames.Clear();
        if (_changed.Count == 0) return;
        RecordSlot[] changed = _changed is [var only] ? [only] : [.. _changed.Distinct()];
        _changed.Clear();
        foreach (var slot in changed)
        {
            using var loan = Shelf.Borrow(slot);
            SlotChanged?.Invoke(slot);
            slot.Wake();
            DropIfUnused(slot);
        }
    }
}
