using Cheops.Agent.Replication.State;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication;

/// <summary>What all groups of a site share.</summary>
internal sealed record GroupRunnerParts
{
    public required string Site { get; init; }

    /// <summary>All groups: one may have to know how far another is, from which a replicant has come.</summary>
    public required ReplicaGroups Groups { get; init; }

    public required ResourceIndex Index { get; init; }

    public required GroupNotes Notes { get; init; }

    public required Execution Execution { get; init; }

    public required Journal Journal { get; init; }

    public required Contents Contents { get; init; }

    public required TimeProvider Time { get; init; }

    /// <summary>Where operations wait for their turn at this site's services.</summary>
    public required ServiceLines Lines { get; init; }

    /// <summary>Replicas that were deleted and are not gone yet; null to take each for gone.</summary>
    public Endings? Endings { get; init; }

    /// <summary>The last changes; null when nobody asks for them.</summary>
    public RecentChanges? Recent { get; init; }

    /// <summary>Told before a change that may leave this site another share than the division says.</summary>
    public Action<ReplicantRecord> ShareMayChange { get; init; } = static _ => { };

    /// <summary>The newest version of entries that a site reads, as far as it has been heard; 0 when it never was.</summary>
    public Func<string, byte> EntriesReadAt { get; init; } = static _ => GroupEntry.Newest;

    /// <summary>Completes when services have carried out, or never will, what an earlier run of the agent had sent them.</summary>
    public required Task EarlierRunOver { get; init; }

    /// <summary>Ends everything.</summary>
    public required CancellationToken Closing { get; init; }

    /// <summary>Told what a person should know of.</summary>
    public required Action<string> Warn { get; init; }
}

/// <summary>
/// Drives one group at this site, entries in, effects out: 1. a committed entry changes the state; 2. each effect of that is acted on:
/// the table takes in what became of replicants, and <see cref="OperationCarrier"/> begins what is this site's to do, which
/// proposes the next entries. The type is long because it is the group's one face: half of it hands questions of requests, moves and the API
/// to its parts, under the lock that they share.
/// </summary>
internal sealed partial class GroupRunner : IGroupMachine
{
    private readonly GroupFounding _founding;
    private readonly GroupRunnerParts _parts;
    private readonly GuardedState _state;
    private readonly GroupMember _member;
    private readonly KeptOperations _kept;
    private readonly GroupSnapshots _snapshots;
    private readonly GroupStart _start;
    private readonly OperationCarrier _carrier;
    private readonly GroupReplicas _replicas;
    private readonly List<Effect> _effects = [];

    // Effects of no entry: of what was released when an earlier group was done.
    private readonly List<Effect> _released = [];
    private int _effectsDone;
    private long _takenIndex;
    private long _replayFrom;

    /// <summary>Makes the runner of a group.</summary>
    /// <param name="founding">The group.</param>
    /// <param name="parts">What groups share.</param>
    /// <param name="replayFrom">Index from which the group's entries are to be applied again.</param>
    public GroupRunner(GroupFounding founding, GroupRunnerParts parts, long replayFrom)
    {
        (_founding, _parts, _replayFrom) = (founding, parts, replayFrom);
        Func<ReplicantKey, ReplicantMoves?>? movesKept = parts.Notes.HasMoves(founding.Id) ? key => parts.Notes.MovesOf(founding.Id, key) : null;
        _state = new GuardedState(new GroupState(parts.Site, founding.Sites, movesKept, parts.Notes.RemovedFrom(founding.Id)));
        _member = new GroupMember(founding, parts, _state);
        _kept = new KeptOperations(founding, parts, _state, _member);
        _snapshots = new GroupSnapshots(founding, parts, _state, _kept);
        _start = new GroupStart(founding, parts, _state, _member);
        _replicas = new GroupReplicas(founding, parts, _state);
        _carrier = new OperationCarrier(founding, parts, _state, _member, _kept, _replicas);
        _snapshots.TakeKept(replayFrom);
        parts.Journal.ForgetBefore(founding.Id, Math.Min(replayFrom, _state.Now.OldestNeeded ?? replayFrom));
    }

    /// <summary>The group that it drives, with the witness that it has now.</summary>
    public GroupFounding Founding => Group?.Founding ?? _founding;

    /// <summary>The group; null before it is open.</summary>
    public IReplicaGroup? Group => _member.Group;

    /// <inheritdoc/>
    public long ReplayFrom => Interlocked.Read(ref _replayFrom);

    /// <summary>Index of the last entry applied.</summary>
    public long AppliedIndex { get; private set; }

    /// <summary>Index up to which the table here knows what the group's entries made of it.</summary>
    public long Position => Math.Max(AppliedIndex, ReplayFrom - 1);

    private bool IsSite => Founding.Sites.Contains(_parts.Site);

    // ---- 1: entries -----------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public ValueTask ApplyAsync(long index, ReadOnlyMemory<byte> entry, bool isReplay)
    {
        var decoded = GroupEntry.Decode(entry.ToArray());
        lock (_state.Gate)
        {
            // A snapshot that could not be made durable stands for its entries all the same, when another leader sends them.
            if (index <= AppliedIndex) return default;
            ActOnReleased();

            // An entry whose effects the table could not all take is given again: the state has it already.
            var isAgain = index == _takenIndex;
            if (!isAgain) Take(index, decoded);
            _state.IsAheadOfTable = true;
            for (; _effectsDone < _effects.Count; _effectsDone++) Act(_effects[_effectsDone], index);
            (AppliedIndex, _state.IsAheadOfTable) = (index, false);
            if (isAgain) _state.Wake();
        }

        if (decoded is MovedEntry && !isReplay) ReleaseAtOnce();
        return default;
    }

    private void Take(long index, GroupEntry? entry)
    {
        (_takenIndex, _effectsDone) = (index, 0);
        _effects.Clear();
        if (entry is null)
        {
            _parts.Warn($"entry {index} of group {string.Join(" & ", Founding.Sites)} is not understood and was passed over: is this agent older than the others?");
            return;
        }

        if (entry is ProposedEntry proposed && !_state.Now.TryFind(proposed.Operation.Id, out _)) _kept.Keep(proposed.Operation);
        if (entry is ResolvedEntry { How: Resolve.Retry } retry && retry.Site == _parts.Site) _carrier.Retry(retry.Id, index);
        _state.Now.Apply(index, entry, _effects);
        if (entry is OpeningEntry opening) _kept.KeepCopies(opening.Copies, index);
        if (entry is TakenInEntry taken) _kept.KeepCopies(taken.Copies, index);
    }

    // ---- 2: effects -----------------------------------------------------------------------------------------------------

    private void Act(Effect effect, long index)
    {
        switch (effect)
        {
            // This site's to do.
            case CarryOut next:
                _carrier.Begin(next);
                break;

            // Whoever waits: a client's request (SubmitAsync), a person, a move.
            case Decided { Operation: { Decision: Decision.Accepted, Kind: not OperationKind.Create, Shares.Length: > 0 } divided } when IsSite:
                _parts.Index.Divided(Founding.Id, divided);
                Wake(divided);
                break;
            case Decided decided:
                _parts.Recent?.Note(decided.Operation, _kept.Find(decided.Operation.Id));
                Wake(decided.Operation);
                break;
            case StepChanged changed:
                Wake(changed.Operation);
                break;
            case Finished finished:
                _kept.LetGo(finished.Operation, _carrier.IsAwaited(finished.Operation.Id));
                _carrier.Forget(finished.Operation.Id);
                if (IsSite) _replicas.LetGoOfLost(finished.Operation);
                Wake(finished.Operation);
                break;

            // The table, which knows the replicants of groups that have this site.
            case ReplicantMade made when IsSite && !_state.Now.LeavesAfter(made.Operation.Key, index):
                _parts.Index.Made(Founding.Id, made.Operation, made.Site, made.LocalId, _carrier.SamenessOf(made.Operation.Id, made.Site, made.Sameness));
                break;
            case ReplicaMade made when IsSite:
                _parts.Index.ReplicaMade(
                    Founding.Id, made.Operation, made.Site, made.LocalId, _carrier.SamenessOf(made.Operation.Id, made.Site, made.Sameness),
                    made.Site == _parts.Site && _carrier.HasExecuted(made.Operation.Id) ? null : index);
                break;
            case ReplicaLost lost when IsSite:
                _parts.Index.Lost(Founding.Id, lost.Operation.Key, lost.Site, one => _state.Now.IsOfEarlier(lost.Operation, one.CreatedBy));
                break;
            case ReplicantGone gone when IsSite:
                _replicas.LetGo(gone.Operation, _carrier.IsEnding(gone.Operation.Id), _kept.Find(gone.Operation.Id));
                break;
            case ReplicantOpened opened when IsSite && !_state.Now.LeavesAfter(opened.Record.Key, index):
                _parts.Index.Opened(Founding.Id, opened.Record, opened.From);
                break;
            case ReplicantTakenIn taken when IsSite && !_state.Now.LeavesAfter(taken.Record.Key, index):
                _parts.Index.TakenIn(Founding.Id, taken.Record);
                break;
            case ReplicantHandedOver handed when _state.Now.LeavesAfter(handed.Move.Key, handed.Move.Index - 1) && PositionOf(GroupId.Of(handed.Move.To.AsSpan())) >= handed.OpenedAt:
                _parts.Index.HandedOver(Founding.Id, GroupId.Of(handed.Move.To.AsSpan()), handed.Move.Key);
                break;
            case ReplicantLeft left when IsSite:
                _parts.Index.Gone(Founding.Id, left.Key);
                break;

            // The table's notes of the group.
            case Marked marked:
                _parts.Index.Marked(Founding.Id, marked.Moves);
                WakeAll();
                break;
            case SiteRemoved removed:
                _parts.Notes.KeepRemoved(Founding.Id, removed.Site, removed.Index);
                break;
        }
    }

    // Each stays until the table has it, and no later entry goes before it: that may bring the replicant back.
    private void ActOnReleased()
    {
        for (; _released.Count > 0; _released.RemoveAt(0)) Act(_released[0], AppliedIndex);
    }

    private long PositionOf(GroupId other) => _parts.Groups.Find(other)?.Position ?? 0;

    private void Wake(OperationState operation)
    {
        _state.Wake(operation.Id);
        WakeAll();
    }

    private void WakeAll()
    {
        _state.Wake();
        _carrier.LetCaughtUpGoOn();
    }

    // ---- the start ------------------------------------------------------------------------------------------------------

    /// <summary>Completes when all is applied that was known as committed at the start.</summary>
    public Task Replayed => _start.Replayed;

    /// <inheritdoc/>
    public ValueTask SeenAsync(ReadOnlyMemory<byte> entry)
    {
        lock (_state.Gate)
        {
            if (IsSite) _start.See(GroupEntry.Decode(entry.ToArray()));
        }

        return default;
    }

    /// <inheritdoc/>
    public void Forgot(long until)
    {
        lock (_state.Gate)
        {
            _carrier.Forgot(until);
            _member.FallBehind();
        }
    }

    /// <inheritdoc/>
    public ValueTask ReplayedAsync(long seenUntil)
    {
        lock (_state.Gate)
        {
            _carrier.Replayed(seenUntil);
            _start.Recover();
            _carrier.BeginAll();
        }

        return default;
    }

    /// <inheritdoc cref="GroupStart.WhyNotRecoveredAsync"/>
    public Task<string?> WhyNotRecoveredAsync(TimeSpan bound) => _start.WhyNotRecoveredAsync(bound);

    // ---- checkpoints and snapshots --------------------------------------------------------------------------------------

    /// <summary>The index from which entries must be applied again to a table as it is now.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public long ReplayFromNow()
    {
        lock (_state.Gate)
        {
            // What an entry made, and the table has not taken in, is made again from all that the log holds now.
            if (_effectsDone < _effects.Count || _released.Count > 0) return _replayFrom;
            var oldest = _state.Now.OldestNeeded;
            _kept.ForgetRestored(oldest);
            return Math.Max(Math.Max(oldest ?? AppliedIndex + 1, _replayFrom), _kept.RestoredAt + 1);
        }
    }

    /// <summary>A checkpoint is durable: what lies before <paramref name="index"/> is not needed again.</summary>
    public void Checkpointed(long index)
    {
        Interlocked.Exchange(ref _replayFrom, index);
        _parts.Journal.ForgetBefore(Founding.Id, Math.Min(index, Look(state => state.OldestNeeded) ?? index));
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<ReadOnlyMemory<byte>> CaptureAsync(CancellationToken cancellation = default) => _snapshots.CaptureAsync(cancellation);

    /// <inheritdoc/>
    public async ValueTask RestoreAsync(long index, IAsyncEnumerable<ReadOnlyMemory<byte>> pieces, CancellationToken cancellation = default)
    {
        var snapshot = await _snapshots.ReadAsync(index, pieces, cancellation);
        lock (_state.Gate)
        {
            // The table first, which may be full: the state is replaced when all of it is there.
            ActOnReleased();
            _snapshots.PutIntoTable(snapshot);
            (AppliedIndex, _state.IsAheadOfTable) = (index, false);
            _effects.Clear();
            _kept.Restored(index, snapshot.Operations);
            _state.Replace(snapshot.State);
            WakeAll();
            _carrier.Restored(index);
        }

        try
        {
            // From here on the log does not hold what came before.
            await _parts.Groups.CheckpointAsync();
        }
        finally
        {
            lock (_state.Gate) _carrier.BeginAll();
        }
    }
}
