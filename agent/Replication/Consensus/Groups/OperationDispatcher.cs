using System.Collections.Concurrent;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>
/// Hands a group's committed operations to the executor, and their outcomes to the <see cref="OutcomeReporter"/>. The operations of one
/// replicant run in order, and those of different replicants run concurrently. The group's lock guards this class too.
/// </summary>
internal sealed class OperationDispatcher
{
    /// <summary>Most later operations on a replicant that are searched for a newer credential of an earlier operation's user.</summary>
    private const int LaterCredentialsMax = 8;

    private readonly GroupId _groupId;
    private readonly GroupRunnerParts _parts;
    private readonly GuardedState _group;
    private readonly GroupMember _member;
    private readonly OperationPayloadCache _payloads;
    private readonly GroupReplicas _replicas;
    private readonly EarlierOperations _earlier;
    private readonly DeletionWaits _deletions;

    private readonly HashSet<OperationId> _running = [];
    private readonly HashSet<OperationId> _begun = [];
    private readonly HashSet<OperationId> _withSiteCredential = [];

    // The index of the entry by which a person has retried an operation.
    private readonly Dictionary<OperationId, long> _retried = [];

    private readonly ConcurrentDictionary<OperationId, ExecutionOutcome> _outcomes = new();
    private readonly ConcurrentDictionary<OperationId, string> _waits = new();
    private readonly ConcurrentDictionary<OperationId, string> _problems = new();
    private bool _isReplayed;
    private bool _hasOlderData;
    private long _seenUntil;
    private long _forgottenUntil;

    public OperationDispatcher(
        GroupFounding founding,
        GroupRunnerParts parts,
        GuardedState group,
        GroupMember member,
        OperationPayloadCache payloads,
        GroupReplicas replicas)
    {
        (_groupId, _parts, _group, _member, _payloads, _replicas) = (founding.Id, parts, group, member, payloads, replicas);
        Reads = new ReadHolds(founding.Id, parts, group, replicas, WhyWaiting);
        _earlier = new EarlierOperations(parts, group, payloads, replicas, IsRetried);
        _deletions = new DeletionWaits(parts, group, payloads);
        Objections = new Objections(parts);
        Reporter = new OutcomeReporter(founding, parts, group, member);
    }

    /// <summary>The reads for which operations wait.</summary>
    public ReadHolds Reads { get; }

    public Objections Objections { get; }

    public OutcomeReporter Reporter { get; }

    public WaitingClients Clients { get; } = new();

    /// <summary>The exception that interrupted an open operation, for a person; empty when there is none.</summary>
    public string Problem => _problems.Values.FirstOrDefault("");

    /// <summary>Called when this site begins to decide a create, and when it has any create's outcome, before that is recorded.</summary>
    public Action<OperationState>? Created { get; set; }

    /// <summary>Why the last attempt of an operation did not succeed; null when nothing is wrong.</summary>
    public string? WhyWaiting(OperationId id) => _waits.GetValueOrDefault(id);

    public bool IsRunning(OperationId id) => _running.Contains(id);

    public bool IsRetried(OperationId id) => _retried.ContainsKey(id);

    /// <summary>Whether this site knows at first hand that it has executed an open operation, and not only from the log.</summary>
    public bool HasExecuted(OperationId id) => _outcomes.ContainsKey(id) || _parts.Journal.Find(id) is not null;

    /// <summary>Whether a client waits for an operation at this site.</summary>
    public bool IsAwaited(OperationId id) => Clients.Of(id) is not null;

    /// <summary>The outcome of an open operation that this run has executed; null for none.</summary>
    public ExecutionOutcome? OutcomeOf(OperationId id) => _outcomes.GetValueOrDefault(id);

    /// <summary>Whether the replica that a deletion has deleted here still exists; null when that is not remembered.</summary>
    public bool? IsTerminating(OperationId id) => _outcomes.TryGetValue(id, out var outcome) ? outcome.IsTerminating : null;

    /// <summary>The identity of a new replica. In a group with an old member the log lacks it, and this site keeps its own.</summary>
    public string IdentityOf(OperationId create, string site, string recorded) =>
        recorded.Length == 0 && site == _parts.Site && _outcomes.TryGetValue(create, out var outcome) ? outcome.Result.Identity : recorded;

    // ---- called under the group's lock ----

    /// <summary>Every entry is applied that was known as committed at the start. From now on operations are begun.</summary>
    /// <param name="seenUntil">Operations up to this index may have been begun before the start.</param>
    public void Replayed(long seenUntil) => (_isReplayed, _seenUntil) = (true, Math.Max(seenUntil, _seenUntil));

    /// <summary>A snapshot has replaced the state. Its operations may have been begun before, too.</summary>
    public void Restored(long index) => _seenUntil = Math.Max(_seenUntil, index);

    /// <summary>This site has lost its journal for the operations up to an index.</summary>
    public void Forgot(long until) => _forgottenUntil = Math.Max(until, _forgottenUntil);

    /// <summary>This site's data are older than they have been, so its journal is incomplete for all that it catches up with.</summary>
    public void NoteOlderData() => _hasOlderData = true;

    /// <summary>Whether this site's log lacked an entry at the start.</summary>
    public bool IsNew(long index) => _isReplayed && index > _seenUntil;

    /// <summary>Whether this site is known to have lost its journal for an entry.</summary>
    public bool IsForgotten(long index) => !_hasOlderData && index <= _forgottenUntil;

    /// <summary>Lets an operation that waits here use the site's credential from now on. False when it does not wait.</summary>
    public bool TryPermit(OperationId id)
    {
        if (!IsPendingHere(id)) return false;
        _withSiteCredential.Add(id);
        return true;
    }

    /// <summary>A person retries an operation at this site.</summary>
    public void Retry(OperationId id, long index)
    {
        if (TryPermit(id)) return;
        _retried[id] = index;

        // A retry that is replayed after a crash may have been executed since, so its journal note stands.
        if (!_isReplayed || index <= _seenUntil) return;

        // The person takes the responsibility that the operation was not executed.
        _begun.Remove(id);
        _outcomes.TryRemove(id, out _);
        _parts.Journal.Forget(id);
    }

    /// <summary>An operation is finished at all sites.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Forget(OperationView finished)
    {
        var id = finished.Id;
        _earlier.Forget(finished);
        _problems.TryRemove(id, out _);
        _outcomes.TryRemove(id, out _);
        Reporter.Forget(id);
        _begun.Remove(id);
        _retried.Remove(id);
        _withSiteCredential.Remove(id);
    }

    /// <summary>The operations of other replicants that those which run here wait for.</summary>
    public IEnumerable<OperationId> Awaited => _earlier.Awaited.Concat(_deletions.Awaited);

    /// <summary>Wakes the operations whose predecessors are done now.</summary>
    public void WakeBlocked() => _earlier.WakeWaiters();

    /// <summary>Begins every operation that is due at this site.</summary>
    public void BeginAll()
    {
        if (!_isReplayed) return;
        foreach (var next in _group.Now.AllHere().ToArray()) Begin(next);
    }

    /// <summary>Begins an operation, unless it is running.</summary>
    public void Begin(Execute next)
    {
        var id = next.Operation.Id;
        if (!_isReplayed || _parts.Closing.IsCancellationRequested || _member.WasRemoved || !_running.Add(id)) return;

        if (IsAwaited(id)) _member.NoteCaughtUp();

        // After a crash the commit index is not known, so the end of the log is applied as if it were new. It may have been executed.
        var mayBeExecuted = !_begun.Add(id) || DueSince(next.Operation) <= Math.Max(_seenUntil, _forgottenUntil);
        _ = RunAsync(new Run(this, next.Operation, next.Decides, mayBeExecuted));
    }

    // A retry begins an operation anew: what this site has done for it before that entry is settled.
    private long DueSince(OperationState operation) => Math.Max(operation.Index, _retried.GetValueOrDefault(operation.Id));

    private bool IsPendingHere(OperationId id) => _group.Now.TryFind(id, out var found) && found.StepAt(_parts.Site) == SiteStep.Pending;

    // ---- running ----

    private async Task RunAsync(Run run)
    {
        await Scheduling.Yield();
        var state = run.State;
        if (run is { Decides: true, State.Kind: OperationKind.Create }) Created?.Invoke(state);
        try
        {
            // This site's own result may be committed and not applied yet, and a service may still work on a request of the earlier run.
            // Data from a backup lack the operation too, so even one that is new here waits for the rest of the log, once after a start.
            if (run.MayBeExecuted || !IsAwaited(state.Id)) await _member.CaughtUpAsync();
            if (run.MayBeExecuted && run.IsNext) _parts.InFlight.NoteEarlierRun(state.Key);
            if (run.MayBeExecuted) await _parts.InFlight.EarlierRunOverAsync();
            if (run.WhyNotAllowed is null) await _parts.Index.Unverified.ObservedAsync(state.Key).OrCancelled(_parts.Closing);

            // A replica that the table could not take yet would pass for missing.
            await _group.TableCaughtUpAsync(_parts.Closing);

            // An outcome that an earlier run has proposed must not count once this run has read the service anew.
            if (run.Decides && run.MayBeExecuted) await Reporter.ClaimAsync(state);
            var claim = _group.Read(_ => state.Claim);

            // An operation that turns out to be forgotten is begun anew, as one that may have been executed.
            if (run.IsNext && (!TurnsOutForgotten(state) || run.MayBeExecuted))
            {
                if (state.IsRefused) await Reporter.ReportRefusedAsync(state, await FindExecutedAsync(run));
                else if (run.Decides) await Reporter.ReportDecidedAsync(state, await ExecuteAsync(run), claim);
                else await Reporter.ReportFollowedAsync(state, await ExecuteAsync(run));
            }
        }
        catch (Exception) when (_parts.Closing.IsCancellationRequested)
        {
            return;
        }
        catch (OperationCanceledException)
        {
            // A result was recorded meanwhile, so the operation is not due any more.
        }
#pragma warning disable CA1031 // Whatever went wrong, this site must still execute the operation.
        catch (Exception e)
#pragma warning restore CA1031
        {
            // An exception that comes from no disk, group or service is a bug. It stays visible until the operation is finished.
            _problems[state.Id] = $"operation {state.Id}: {Quotes.MessageOf(e)}";
            _waits[state.Id] = Quotes.MessageOf(e);
            _parts.Events.Publish(new AttemptInterrupted(state.View, e));
            _parts.Shared.Context.NoteInterrupted(state.Key, state.Id, e);
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMaxMs), _parts.Time, CancellationToken.None);
        }
        finally
        {
            run.EndAttempt();
        }

        BeginNext(state);
    }

    private bool TurnsOutForgotten(OperationState state)
    {
        lock (_group.Gate)
        {
            if (_hasOlderData) Forgot(_member.CaughtUpAt);
            return state.Index <= _forgottenUntil;
        }
    }

    // The next may be the same operation: this site may have been replaced as its decider, or a snapshot may have replaced its state.
    private void BeginNext(OperationState previous)
    {
        lock (_group.Gate)
        {
            _running.Remove(previous.Id);
            _waits.TryRemove(previous.Id, out _);
            var state = _group.Now.TryFind(previous.Id, out var current) ? current : previous;
            if (_isReplayed && _group.Now.NextHere(state) is { } next) Begin(next);
        }
    }

    private async Task<ServiceResult?> FindExecutedAsync(Run run) =>
        !run.MayBeExecuted ? null
        : await WhyUnreadableAsync(run) is { } lost ? ExecutionOutcome.InDoubt($"it may have been executed: {lost}").Result
        : await _parts.Shared.Executor.FindExecutedAsync(run, OutcomeOf(run.State.Id));

    // Waits while another member may have the request's key. Null when the request can be read.
    private async ValueTask<string?> WhyUnreadableAsync(Run run)
    {
        if (_group.Read(_ => _payloads.Find(run.State.Id)) is not null) return null;
        for (var retry = new RetryState(_parts.Time.GetTimestamp(), run.MayBeExecuted); ;)
        {
            try
            {
                await _payloads.ReadAsync(run.State);
                return null;
            }
            catch (KeyMissingException e)
            {
                if (!run.IsDue) throw new OperationCanceledException();
                if (e.IsLost) return e.Message;
                run.ReportWaiting(e.Message);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(retry.NextPauseMs()), _parts.Time, _parts.Closing);
        }
    }

    private async Task<ExecutionOutcome> ExecuteAsync(Run run)
    {
        if (_outcomes.TryGetValue(run.State.Id, out var known) && known.Kind == OutcomeKind.Done) return known;
        if (run.WhyNotAllowed is { } reason) return Refuse(run, reason, 403);
        try
        {
            return await ExecuteAllowedAsync(run);
        }
        catch (OperationCanceledException) when (run is { IsUnexecuted: true, IsNext: true, WhyNotAllowed: { } narrowed }
            && !_parts.Closing.IsCancellationRequested)
        {
            // Only this run knows that the service has executed nothing. The next run would have to report a doubt.
            return Refuse(run, narrowed, 403);
        }
    }

    private async Task<ExecutionOutcome> ExecuteAllowedAsync(Run run)
    {
        var id = run.State.Id;
        if (await WhyUnreadableAsync(run) is { } lost) return Refuse(run, lost, 0);
        if (await (run.Decides ? PrepareToDecideAsync(run) : PrepareToFollowAsync(run)) is { } unsent) return unsent;
        if (await _deletions.PassAsync(run.State, run, run.PassGateAsync) is { } outOfOrder) return outOfOrder;
        _waits.TryRemove(id, out _);
        await Reads.PassAsync(run.State);
        var outcome = await _parts.Shared.Executor.RunAsync(run, run.BeginAttempts());
        if (outcome.Response is not null) Clients.Of(id)?.Response = outcome.Response;
        _waits.TryRemove(id, out _);

        // The outcome is kept until all sites are done, which may take days. The response is not.
        _outcomes[id] = outcome = outcome with { Response = null, Observed = null };
        if (run.State.Kind == OperationKind.Create) Created?.Invoke(run.State);
        return outcome;
    }

    // Null when the operation is to be executed.
    private async ValueTask<ExecutionOutcome?> PrepareToDecideAsync(Run run)
    {
        var mayDecline = run.State.View is { Operator: Operation.Strong, IsRepair: false };
        if (mayDecline && await DeclineAsync(run) is { } declined) return declined;

        // Only the origin has waited for other groups before the proposal.
        if (run.State.Kind == OperationKind.Delete && run.Operation.Origin != _parts.Site) await PassGateAsync(run);

        var operation = await _payloads.ReadAsync(run.State);
        return operation.IsOptimistic()
            ? await Objections.FindAsync(run, operation, _replicas.Of(run.State), Clients.Of(operation.Id)?.Objection)
            : null;
    }

    // Null when the operation is to be executed.
    private async ValueTask<ExecutionOutcome?> PrepareToFollowAsync(Run run)
    {
        var view = run.Operation;
        if (!IsRetried(view.Id) && _replicas.WhyInConflict(view) is { } conflict) return Refuse(run, conflict, 0);
        if (!run.MayBeExecuted) await _parts.Shared.Executor.NoteIfWaitingAsync(_groupId, view);
        if (_parts.Shared.Runs.Concerns(_groupId, view.Key, view.Kind, view.After)) await PassGateAsync(run);

        // A site that was cut off gets a run's create before the deletion that may call it off.
        var context = _parts.Shared.Context;
        if (view.Kind == OperationKind.Create && context.IsOfRun(view) && context.IsOfBacklog(view))
        {
            using var deadline = context.GroupDeadlineIn(Bounds.FollowPauseMaxMs, _parts.Closing);
            await _member.BarrierAsync(deadline.Token).IgnoringErrors();
        }

        return null;
    }

    private async Task PassGateAsync(Run run)
    {
        var retry = new RetryState(_parts.Time.GetTimestamp(), run.MayBeExecuted);
        var (request, begunAt) = (await _payloads.ReadAsync(run.State), retry.StartedAt);
        while (await _parts.Shared.Runs.WhyWaitingAsync(_groupId, run.Operation, request, retry) is { } reason)
        {
            // The usual wait for another group is short, and no trouble: reads and other clients are not to be turned away for it.
            if (run.Operation.After.Length > 0 || _parts.Time.GetElapsedTime(begunAt).TotalMilliseconds >= Bounds.ReplicaWaitMaxMs)
                run.ReportWaiting(reason);
            await Task.Delay(TimeSpan.FromMilliseconds(retry.NextPauseMs()), _parts.Time, _parts.Closing);
            if (!run.IsDue) throw new OperationCanceledException();
        }

        _waits.TryRemove(run.State.Id, out _);
    }

    // Under '&&' only a sound replica decides. What some site may have executed cannot be dropped, so another site gets it.
    private async Task<ExecutionOutcome?> DeclineAsync(Run run)
    {
        var (state, site, record) = (run.State, _parts.Site, _replicas.Of(run.State));
        if (!run.MayBeExecuted && _group.Read(_ => state.Claim) == 0)
        {
            var unfit = _replicas.WhyUnfit(state.Key, record, site);
            return unfit is null ? null : ExecutionOutcome.Without(OutcomeKind.NotExecuted, 503, $"{unfit}. Retry, or use another site");
        }

        if (_replicas.WhyDiverged(state.Key, record, site) is not { } reason) return null;
        if (_replicas.FitDeciderOf(state, out var isUp) is not { } other)
            return ExecutionOutcome.InDoubt($"no site can execute it first: {reason}");
        run.ReportWaiting($"{other} must execute it first, since {reason}");
        if (isUp) await Reporter.HandOverAsync(state, other);
        else await Task.Delay(TimeSpan.FromMilliseconds(Bounds.DeciderSilentMaxMs), _parts.Time, _parts.Closing);
        throw new OperationCanceledException();
    }

    // Of what may have been sent already, a deciding site must not say "nowhere", and a following one must not invite a retry.
    private ExecutionOutcome Refuse(Run run, string reason, int status)
    {
        _parts.Events.Publish(new OperationFailed(run.Operation, reason));
        var isRepeatable = run.Operation.RetrySafety == RetrySafety.Idempotent
            || (run.Operation.RetrySafety == RetrySafety.JournalFirst && !HasExecuted(run.State.Id));
        return run.MayBeExecuted && (run.Decides || !isRepeatable)
            ? ExecutionOutcome.InDoubt($"it may have been executed, and is not retried: {reason}")
            : ExecutionOutcome.Without(run.Decides ? OutcomeKind.NotExecuted : OutcomeKind.Refused, status, reason);
    }

    /// <summary>One operation as the executor sees it.</summary>
    private sealed class Run(OperationDispatcher dispatcher, OperationState state, bool decides, bool mayBeExecuted) : IExecutionContext
    {
        private long _doneBeforeAttempt;
        private EarlierOperations.Wait _wait;
        private Permit? _unrecorded;
        private RetryState? _attempts;

        public OperationState State => state;

        public OperationView Operation => Group.Read(_ => state.View);

        public bool Decides => decides;

        public bool MayBeExecuted => mayBeExecuted;

        /// <summary>Whether neither an earlier run nor an attempt of this one can have executed the operation.</summary>
        public bool IsUnexecuted => !mayBeExecuted && _attempts is null or { MayBeExecuted: false };

        // A narrowing ends the attempts, and the operation is refused.
        public bool IsDue => IsNext && WhyNotAllowed is null;

        public string? WhyNotAllowed => !dispatcher._parts.Shared.Context.Mesh.Policy.Narrows ? null : Group.Read(_ =>
            dispatcher._replicas.WhyNotExecuted(state, dispatcher.DueSince(state)));

        public bool IsNext => Group.Read(now =>
            !dispatcher._member.WasRemoved && now.NextHere(state) is { } next && next.Operation.Id == state.Id && next.Decides == decides);

        public bool ArePredecessorsDone => dispatcher._earlier.AreDone(state.Index, decides);

        public bool IsDeletionQueued => Group.Read(now => AcceptedSuccessors(now).Any(later => later.Kind == OperationKind.Delete));

        public bool HoldsUpLater => Group.Read(now => now.QueueOf(state.Key) is [.., var last] && last.Index > state.Index);

        public bool IsSupersededByDeletion => Group.Read(now => now.IsDeletedLater(state));

        public bool IsDeletedUnfinished => state.Kind == OperationKind.Create && dispatcher._parts.Shared.Context.IsOfRun(Operation)
            && Group.Read(now => now.DeletionAfter(state)) is { } deletion
            && !AwaitedRun.Of(deletion, dispatcher._parts.Site).Exists(awaited => awaited.Key == state.Key);

        private GuardedState Group => dispatcher._group;

        public RetryState BeginAttempts() => _attempts = new RetryState(dispatcher._parts.Time.GetTimestamp(), mayBeExecuted);

        public async Task<ExecutionJob> NextAttemptAsync()
        {
            _unrecorded ??= dispatcher._parts.Limiters.KeepUntilRecorded();
            var replicant = dispatcher._replicas.Of(state);
            var mayHaveReplica = state.Kind == OperationKind.Create || replicant?.LocalIds.ContainsKey(dispatcher._parts.Site) != false;
            var operation = dispatcher._parts.Shared.Context.Decode(await dispatcher._payloads.ReadAsync(state)) with
            {
                Options = dispatcher.Clients.Of(state.Id)?.Options ?? CallOptions.None,
            };
            var (parent, isParentAwaited) = state.Kind == OperationKind.Create && !decides ? LackingParentOf(operation) : default;
            var mayGiveUp = decides && dispatcher._replicas.MayGiveUp;
            return Group.Read(now =>
            {
                _doneBeforeAttempt = now.DoneHere;
                var forgottenUntil = dispatcher._forgottenUntil;
                return new ExecutionJob(dispatcher._groupId, operation, state.View, replicant, decides, mayBeExecuted)
                {
                    MayUseSiteCredential = dispatcher._withSiteCredential.Contains(state.Id),
                    Effect = state.ResultAt(state.Decider)?.Effect ?? default,
                    LackingParent = parent,
                    IsParentAwaited = isParentAwaited,
                    IsConfirmed = dispatcher._retried.ContainsKey(state.Id),
                    MayGiveUp = mayGiveUp,
                    GivenUp = [.. now.FailedOf(state.Key).Select(static failed => failed.View).Where(static failed => failed.IsGivenUp)],
                    BodyHolders = state.Sites.RemoveAll(now.Removed.ContainsKey),

                    // After a person's retry the journal is complete again.
                    IsForgotten = mayBeExecuted && mayHaveReplica && dispatcher.DueSince(state) <= forgottenUntil,
                };
            });
        }

        public async Task<bool> IsBlockedByPredecessorAsync(DecodedOperation operation, BufferedResponse refusal)
        {
            var found = await dispatcher._earlier.FindCauseAsync(operation, state, refusal, decides, _doneBeforeAttempt);
            if (found is not { } cause) return false;
            _wait = new(cause, decides);
            return true;
        }

        public bool IsBehindNestedOperation()
        {
            if (dispatcher._earlier.FindNested(Operation, decides) is not { Id: var earlier } wait) return false;
            _wait = wait;
            ReportWaiting(dispatcher._parts.Shared.Context.IsOfRun(Operation)
                ? $"operation {earlier}, whose result it may need, comes first"
                : $"operation {earlier}, on a path above or below, comes first");
            return true;
        }

        public Task WaitForPredecessorAsync() => dispatcher._earlier.WaitAsync(_wait);

        public async Task<IReadOnlyList<Operation>> ReadSuccessorsAsync()
        {
            var operations = new List<Operation>();
            foreach (var later in Group.Read(now => AcceptedSuccessors(now).TakeLast(LaterCredentialsMax).Reverse().ToArray()))
            {
                if (await dispatcher._payloads.TryReadAsync(later) is { } request) operations.Add(request);
            }

            return operations;
        }

        public Task PassGateAsync() => dispatcher.PassGateAsync(this);

        /// <summary>The last attempt's outcome is recorded, or it has none.</summary>
        public void EndAttempt()
        {
            _unrecorded?.Dispose();
            _unrecorded = null;
        }

        // The attempt may have shown that a service is unreachable, and a deciding site does not wait for that service's operations.
        public void OnRetry()
        {
            EndAttempt();
            lock (Group.Gate) dispatcher.WakeBlocked();
        }

        public void ReportWaiting(string reason) => dispatcher._waits[state.Id] = reason;

        public void ReleaseClient()
        {
            lock (Group.Gate)
            {
                dispatcher.Clients.Of(state.Id)?.IsReleased = true;
                Group.Wake(state.Id);
            }
        }

        public void RememberIdentity(ReplicantRecord replicant, string identity) =>
            dispatcher._parts.Index.RememberIdentity(replicant.Group, replicant.Key, replicant.CreatedBy, identity);

        // The parent's replica may be created between two look-ups, so its absence counts only if it is seen after the wait has ended.
        private (ReplicantKey? Parent, bool IsAwaited) LackingParentOf(DecodedOperation create)
        {
            var (index, path) = (dispatcher._parts.Index, Encoding.ASCII.GetBytes(create.Path));
            if (index.FindLackingAbove(create.Replicant.Service, path) is not { } parent) return default;
            if (dispatcher._parts.Shared.Runs.IsMadeAnew(parent, dispatcher._groupId, Operation))
                return parent.Earlier is null ? (parent.Key, false) : default;

            // The record may be of a parent that was made anew after this create. That waits for the deletion, and the deletion for this.
            var open = Group.Read(now => now.QueueOf(parent.Key).Where(one => one.IsOpenAt(dispatcher._parts.Site)).ToList());
            if (open.Exists(later => later.Kind == OperationKind.Delete && later.Index > state.Index))
            {
                if (open.Exists(earlier => earlier.Kind == OperationKind.Create && earlier.Index < state.Index)) return (parent.Key, true);
                return index.FindLackingAbove(create.Replicant.Service, path) is { Earlier: null } lacking ? (lacking.Key, false) : default;
            }

            var isAwaited = index.IsAwaitedHere(parent) || index.FindLackingAbove(create.Replicant.Service, path)?.Key != parent.Key;
            return (parent.Key, isAwaited);
        }

        private IEnumerable<OperationState> AcceptedSuccessors(GroupState now) =>
            now.QueueOf(state.Key).Where(later => later.Index > state.Index && later.Decision == Decision.Accepted);
    }
}
