using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>
/// The state machine that Raft drives for one group at this site. A committed entry changes the <see cref="GroupState"/> and gives
/// effects, which <see cref="EffectHandler"/> acts on. The runner also takes and restores snapshots, and says how much log it needs.
/// </summary>
internal sealed class GroupRunner : IGroupMachine
{
    private readonly GroupFounding _founding;
    private readonly GroupRunnerParts _parts;
    private readonly GuardedState _state;
    private readonly GroupMember _member;
    private readonly OperationPayloadCache _payloads;
    private readonly GroupSnapshots _snapshots;
    private readonly GroupStart _start;
    private readonly UndecidedCreates _undecided;
    private readonly OperationDispatcher _dispatcher;
    private readonly EffectHandler _handler;
    private readonly LapseDetector _lapses;
    private readonly List<Effect> _effects = [];

    // Effects without an entry: those of operations that were held until an earlier group was done.
    private readonly List<Effect> _released = [];
    private int _effectsDone;

    // The last entry that the state has. It is ahead of AppliedIndex while the table lacks some of that entry's effects.
    private long _stateIndex;
    private long _replayFrom;

    // Whether a snapshot is being stored. The state does not show its operations yet.
    private volatile bool _isRestoring;

    // The entry that has thrown an exception which no disk explains; 0 for none.
    private long _failedIndex;

    /// <summary>Makes a runner whose log is replayed from the first index that the table's checkpoint does not cover.</summary>
    public GroupRunner(GroupFounding founding, GroupRunnerParts parts, long replayFrom)
    {
        (_founding, _parts, _replayFrom) = (founding, parts, replayFrom);
        Func<ReplicantKey, ReplicantMoves?>? storedMoves =
            parts.Notes.HasMoves(founding.Id) ? key => parts.Notes.MovesOf(founding.Id, key) : null;
        var (removed, absences) = (parts.Notes.RemovedFrom(founding.Id), parts.Notes.AbsencesFrom(founding.Id));
        _state = new GuardedState(new GroupState(parts.Site, founding.Sites, storedMoves, removed, absences));
        _member = new GroupMember(founding, parts, _state);
        _payloads = new OperationPayloadCache(founding, parts, _state, _member);
        _snapshots = new GroupSnapshots(founding, parts, _state, _payloads, _member.Seals);
        _start = new GroupStart(founding, parts, _state, _member);
        _undecided = new UndecidedCreates(founding.Id, parts, _state);
        Replicas = new GroupReplicas(founding, parts, _state);
        _dispatcher = new OperationDispatcher(founding, parts, _state, _member, _payloads, Replicas) { Created = OnCreated };
        _lapses = new LapseDetector(founding, parts, _state, Replicas, _dispatcher);
        _handler = new EffectHandler(founding, parts, _state, _payloads, Replicas, _dispatcher);
        Proposer = new GroupProposer(founding, parts, _state, _member, Replicas, _dispatcher);
        _snapshots.LoadStored(replayFrom);
        parts.Journal.ForgetBefore(founding.Id, Math.Min(replayFrom, _state.Now.OldestNeeded ?? replayFrom));
    }

    /// <summary>The group, with the witness that it has now.</summary>
    public GroupFounding Founding => Group?.Founding ?? _founding;

    /// <summary>The Raft group; null before it is open.</summary>
    public IReplicaGroup? Group => _member.Group;

    public GroupProposer Proposer { get; }

    public GroupReplicas Replicas { get; }

    public OperationPayloadCache Payloads => _payloads;

    /// <inheritdoc/>
    public long ReplayFrom => Interlocked.Read(ref _replayFrom);

    /// <summary>The index of the last entry that was applied in this run.</summary>
    public long AppliedIndex { get; private set; }

    /// <summary>The index up to which the table reflects the group's entries.</summary>
    public long Position => Math.Max(AppliedIndex, ReplayFrom - 1);

    /// <inheritdoc cref="GuardedState.Changed"/>
    public Task Changed => _state.Changed;

    /// <inheritdoc cref="OperationDispatcher.Problem"/>
    public string Problem => _dispatcher.Problem;

    /// <inheritdoc cref="LapseDetector.HasInherited"/>
    public bool HasInherited => _lapses.HasInherited;

    /// <summary>Completes when every entry is applied that was known as committed at the start.</summary>
    public Task Replayed => _start.Replayed;

    /// <summary>Whether each entry that the log held at the start is applied or dropped.</summary>
    public bool HasAppliedStored => Group?.Status is { } status
        && (status.AppliedIndex >= status.LastIndex || Read(_ => _dispatcher.IsNew(status.AppliedIndex + 1)));

    /// <inheritdoc cref="GuardedState.Read"/>
    public T Read<T>(Func<GroupState, T> read) => _state.Read(read);

    /// <inheritdoc cref="GuardedState.WaitAsync"/>
    public Task<OperationState> WaitAsync(OperationId id, Func<OperationState, bool> until, CancellationToken cancellation) =>
        _state.WaitAsync(id, until, cancellation);

    /// <summary>Why this site has not executed an operation yet; null when nothing is wrong.</summary>
    public string? WhyWaiting(OperationState operation) =>
        _dispatcher.WhyWaiting(operation.Id)
        ?? WhyHeld(Read(state => state.WaitsFor(operation)))
        ?? _parts.Limiters.Of(operation.Key.Service).WhyUnreachable;

    /// <summary>The operations of other replicants that this site's operations wait for. The caller holds the group's lock.</summary>
    public IEnumerable<OperationId> Awaited => _dispatcher.Awaited;

    /// <summary>Whether this site's service has executed an operation, although the log may lack the report.</summary>
    public bool HasExecuted(OperationId id) => _dispatcher.OutcomeOf(id) is { Kind: OutcomeKind.Done };

    /// <summary>Whether a person has retried an operation here. The caller holds the group's lock.</summary>
    public bool IsRetried(OperationId id) => _dispatcher.IsRetried(id);

    /// <inheritdoc cref="IOrderedGroup.HoldAsync"/>
    public Task<ReplicaHold> HoldAsync(ReplicantKey key, CancellationToken cancellation) =>
        _dispatcher.Reads.HoldAsync(key, () => Position, cancellation);

    // ---- entries ----

    /// <inheritdoc/>
    /// <remarks>Raft repeats an entry that has failed. One that fails again blocks its group, and must block no other.</remarks>
    public ValueTask ApplyAsync(long index, ReadOnlyMemory<byte> entry, bool isReplay)
    {
        var unreadable = _parts.Shared.Context.Unreadable;
        try
        {
            Apply(index, entry, isReplay);
            if (_failedIndex == index) unreadable.Remove(_founding.Id);
            return default;
        }
        catch (Exception e) when (e is not IOException && !_parts.Closing.IsCancellationRequested)
        {
            if (_failedIndex == index)
            {
                unreadable.Add(_founding.Id, _founding.Sites, 0, $"log record {index} fails with {e.GetType().Name}");
                _start.AbandonReplay();
            }
            else
            {
                _failedIndex = index;
                _parts.Events.Publish(new EntryIncomplete(_founding.Sites, index, e.GetType().Name));
                _parts.Events.Publish(new HousekeepingFailed(Quotes.TraceOf(e)));
            }

            throw;
        }
    }

    private void Apply(long index, ReadOnlyMemory<byte> entry, bool isReplay)
    {
        // The state keeps a closing entry as it is recorded, since snapshots pass it on.
        var decoded = GroupEntry.Decode(entry.ToArray());
        if (decoded is not (null or ClosingEntry)) decoded = _member.Seals.Open(decoded);
        lock (_state.Gate)
        {
            // A snapshot that could not be made durable still stands for its entries, should another leader send them.
            if (index <= AppliedIndex) return;
            HandleReleased();

            // Raft repeats an entry when the table could not take all its effects. The state has it already.
            var isRepeated = index == _stateIndex;
            if (!isRepeated) ApplyToState(index, decoded);
            _state.IsAheadOfTable = true;
            HandleEffects(index, decoded);
            (AppliedIndex, _state.IsAheadOfTable) = (index, false);
            if (isRepeated) _state.Wake();
        }

        if (decoded is MovedEntry && !isReplay) ReleaseAtOnce();
    }

    public void Reported(string site, ReadOnlyMemory<byte> entry)
    {
        if (GroupEntry.Decode(entry) is not AppliedManyEntry report || report.Site != site) return;
        foreach (var (id, _) in report.Applied) _state.NoteReported(id, site);
    }

    private void ApplyToState(long index, GroupEntry? entry)
    {
        (_stateIndex, _effectsDone) = (index, 0);
        _effects.Clear();
        if (entry is null)
        {
            _parts.Events.Publish(new EntrySkipped(_founding.Sites, index));
            return;
        }

        if (entry is ProposedEntry proposed && !_state.Now.TryFind(proposed.Operation.Id, out _)) _payloads.Add(proposed.Operation);
        if (entry is ResolvedEntry { How: Resolve.Retry } retry && retry.Site == _parts.Site) _dispatcher.Retry(retry.Id, index);
        if (entry is ResolvedEntry { How: Resolve.Permit } permit && permit.Site == _parts.Site) _dispatcher.TryPermit(permit.Id);
        _lapses.Before(index, entry);
        _state.Now.Apply(index, entry, _effects);
        if (entry is OpeningEntry opening) _payloads.AddCopies(opening.Copies, index);
        if (entry is AdoptedEntry adopted) _payloads.AddCopies(adopted.Copies, index);
    }

    private void HandleEffects(long index, GroupEntry? entry)
    {
        try
        {
            // The suspicions come first, since the effects begin operations that have to wait for them.
            if (_effectsDone == 0) _lapses.After(index, _effects);
            for (; _effectsDone < _effects.Count; _effectsDone++) Handle(_effects[_effectsDone], index);
            _undecided.RemoveDecided(entry);
        }
        catch (IOException) when (_founding.Sites.Contains(_parts.Site))
        {
            // The table lacks what this entry makes a replicant, and what this site has created for the entries after it.
            foreach (var effect in _effects.Skip(_effectsDone))
            {
                if (effect is ReplicantCreated { Operation: var create }) ExpectCreated(create);
                if (((effect as ReplicantAdopted)?.Record ?? (effect as ReplicantOpened)?.Record) is { } record)
                    _start.ExpectUnrecorded(record.Key, record.LocalIds.GetValueOrDefault(_parts.Site, ""));
            }

            foreach (var create in _state.Now.Open.Where(static open => open.Kind == OperationKind.Create)) ExpectCreated(create);
            throw;
        }
    }

    // No room on the disk would ever make the table take what is too large for it.
    private void Handle(Effect effect, long index)
    {
        try
        {
            if (effect is StepChanged { Operation: var changed } && changed.StepAt(_parts.Site) == SiteStep.InDoubt)
                _undecided.Note(changed, null);
            _handler.Handle(effect, index);
        }
        catch (TableException e) when (e.Error == TableError.TooLarge)
        {
            _parts.Events.Publish(new EntryIncomplete(_founding.Sites, index, $"the table of replicants refuses the record: {e.Message}"));
        }
    }

    private void OnCreated(OperationState create)
    {
        lock (_state.Gate)
        {
            _undecided.Note(create, _dispatcher.OutcomeOf(create.Id));
            if (_state.IsAheadOfTable) ExpectCreated(create);
        }
    }

    private void ExpectCreated(OperationState create)
    {
        var outcome = _dispatcher.OutcomeOf(create.Id);
        var key = create.Key.MetaId.Length > 0 ? create.Key : create.Key with { MetaId = outcome?.MetaId ?? "" };
        _start.ExpectUnrecorded(key, (create.ResultAt(_parts.Site) ?? outcome?.Result)?.LocalId ?? "");
    }

    // ---- operations that wait for the group that their replicant has come from ----

    /// <summary>Whether this site has executed every operation on a replicant that precedes an entry.</summary>
    public bool IsDrained(ReplicantKey key, long before) => Read(state => Position >= before && state.IsDrained(key, before, _parts.Site));

    /// <summary>Lets the held operations go on whose earlier groups are done at this site.</summary>
    /// <exception cref="IOException">The table cannot be written. The next call goes on.</exception>
    public void ReleaseDrained()
    {
        lock (_state.Gate) HandleReleased();
        foreach (var (key, opened) in Read(state => state.Held))
        {
            if (!IsEarlierGroupDone(key, opened)) continue;
            lock (_state.Gate)
            {
                if (_state.Now.Release(key, opened) is { } next) _dispatcher.Begin(next);
                _state.Now.LeaveIfDone(key, _released);
                HandleReleased();
            }
        }
    }

    // Each effect stays until the table has it. No later entry may overtake it, since that entry may bring the replicant back.
    private void HandleReleased()
    {
        for (; _released.Count > 0; _released.RemoveAt(0)) _handler.Handle(_released[0], AppliedIndex);
    }

    // A site that is left out drops the replicant now, not at the next tick. Each round releases one move, or goes one move further
    // back. It takes other groups' locks, so it must not run under this one's.
    private void ReleaseAtOnce()
    {
        for (var round = 0; round < Bounds.FormerSitesMax && Read(static state => !state.Held.IsEmpty); round++)
        {
            foreach (var runner in _parts.Groups) runner.ReleaseDrained();
        }
    }

    // A group asks nothing more of this site if the site was removed from it, or has lost it and no other member is left in the mesh.
    private bool IsEarlierGroupDone(ReplicantKey key, MoveMark opened)
    {
        var last = opened.LastAt(_parts.Site)!;
        if (_parts.Groups.Find(GroupId.Of(last.Sites.AsSpan())) is not { } earlier)
            return !last.Sites.Any(site => site != _parts.Site && _parts.Groups.IsInMesh(site));
        return earlier._member.IsRemoved()
            ? earlier.Read(state => !state.QueueOf(key).Any(operation => earlier._dispatcher.IsRunning(operation.Id)))
            : earlier.Read(state => earlier.Position >= last.ClosedAt && state.IsOver(key, opened));
    }

    private string? WhyHeld(FormerSite? last)
    {
        if (last is null) return null;
        var reason = $"{_parts.Site} has unfinished operations on the replicant in its former group, {string.Join(" & ", last.Sites)}";
        return _parts.Groups.Find(GroupId.Of(last.Sites.AsSpan())) is not null
            ? reason
            : $"{reason}, and has lost its data of that group. Bring another site of that group up, "
                + "or run 'cheops sites remove' for sites that are lost for good";
    }

    // ---- the start ----

    /// <inheritdoc/>
    public ValueTask SeenAsync(ReadOnlyMemory<byte> entry)
    {
        lock (_state.Gate)
        {
            if (_founding.Sites.Contains(_parts.Site)) _start.NoteUncommitted(GroupEntry.Decode(entry.ToArray()));
        }

        return default;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// This site may have executed the operations up to the index before it lost its data. So it first applies all that the group has
    /// recorded. Then it searches for the creates, repeats the idempotent operations, and leaves the others in doubt.
    /// </remarks>
    public void Forgot(long until)
    {
        lock (_state.Gate)
        {
            _dispatcher.Forgot(until);
            _member.FallBehind();
        }
    }

    /// <inheritdoc/>
    public void Forked(string member) => _parts.Events.Publish(new DataDamaged(
        $"{_parts.Site} and {member} have different histories of {string.Join(" & ", _founding.Sites)}, and exchange no changes of it. "
        + "A site was restored from a disk image, and its quorum has lost acknowledged changes. Only the site without a quorum has "
        + "them. See 'cheops incidents --help'"));

    /// <inheritdoc/>
    public ValueTask ReplayedAsync(long seenUntil)
    {
        lock (_state.Gate)
        {
            _dispatcher.Replayed(seenUntil);
            _start.Recover();
            _dispatcher.BeginAll();
        }

        return default;
    }

    /// <inheritdoc cref="GroupStart.WhyNotRecoveredAsync"/>
    public Task<string?> WhyNotRecoveredAsync(TimeSpan bound) => _start.WhyNotRecoveredAsync(bound);

    // ---- keys ----

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> ToStored(ReadOnlyMemory<byte> entry) => _member.Seals.ToStored(entry);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> FromStored(ReadOnlyMemory<byte> stored) => _member.Seals.FromStored(stored);

    /// <inheritdoc cref="IReplicationProtocol.FindNeededKeysAsync"/>
    /// <remarks>
    /// A replay may find a finished operation open again. It is not begun before a quorum has shown how far the log is committed.
    /// </remarks>
    public async Task<bool> FindNeededKeysAsync(NeededKeys needed)
    {
        if (Group is not { } group || _isRestoring) return false;

        // The log comes first, since its entries pass into the state meanwhile.
        await group.VisitUnappliedAsync(
            entry =>
            {
                needed.HasUnapplied = true;
                foreach (var part in GroupEntry.Decode(entry)?.Parts ?? []) needed.Add(part.Id.Value);
            },
            _parts.Closing);

        // A removed site never hears that its operations are finished, and executes none of them.
        if (_member.IsRemoved()) return true;
        lock (_state.Gate)
        {
            foreach (var operation in _state.Now.Open) needed.Add(operation.Id.Value);
            foreach (var move in _state.Now.Moving) needed.Add(move.Id.Value);
        }

        return true;
    }

    // ---- checkpoints and snapshots ----

    /// <summary>The index from which entries must be applied again to the table as it is now.</summary>
    /// <remarks>The log is kept from there, so the index passes an open operation only if a stored snapshot has it.</remarks>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public long ReplayFromNow()
    {
        lock (_state.Gate)
        {
            // Effects that the table lacks can only be made again from everything that the log holds now.
            if (_state.IsAheadOfTable || _released.Count > 0) return _replayFrom;
            var oldest = _state.Now.OldestNeeded;
            _payloads.ForgetRestored(oldest);
            return Math.Max(Math.Max(oldest ?? AppliedIndex + 1, _replayFrom), _payloads.RestoredAt + 1);
        }
    }

    /// <summary>A checkpoint is durable, so the entries before <paramref name="index"/> are not needed again.</summary>
    /// <remarks>
    /// A journal note lives until its operation is not replayed any more. It must outlive the recording of the result, since the next
    /// start may not know yet that the result is committed.
    /// </remarks>
    public void Checkpointed(long index)
    {
        Interlocked.Exchange(ref _replayFrom, index);
        _parts.Journal.ForgetBefore(_founding.Id, Math.Min(index, Read(state => state.OldestNeeded) ?? index));
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<ReadOnlyMemory<byte>> CaptureAsync(CancellationToken cancellation = default) =>
        _snapshots.CaptureAsync(cancellation);

    /// <inheritdoc/>
    public async ValueTask RestoreAsync(long index, IAsyncEnumerable<ReadOnlyMemory<byte>> pieces, CancellationToken cancellation = default)
    {
        _isRestoring = true;
        try
        {
            await ReplaceStateAsync(await _snapshots.ReadAsync(index, pieces, cancellation));
        }
        finally
        {
            _isRestoring = false;
        }
    }

    private async Task ReplaceStateAsync(GroupSnapshots.Snapshot snapshot)
    {
        var index = snapshot.Index;
        lock (_state.Gate)
        {
            // The table comes first, since it may be full. The state is replaced only when the table has everything.
            HandleReleased();
            _snapshots.WriteToTable(snapshot, _lapses.NoteMissingFromSnapshot);
            _lapses.AfterSnapshot(snapshot.State, hadNothing: Position == 0);
            (AppliedIndex, _state.IsAheadOfTable) = (index, false);
            _effects.Clear();
            _payloads.Restored(index, snapshot.PieceNumbers);
            _state.Replace(snapshot.State);
            _undecided.RemoveDecided();
            _handler.WakeAll();
            _dispatcher.Restored(index);
        }

        try
        {
            // Once this returns, the log drops the entries that the snapshot replaces.
            await _parts.Groups.CheckpointAsync();
        }
        finally
        {
            lock (_state.Gate) _dispatcher.BeginAll();
        }
    }
}
