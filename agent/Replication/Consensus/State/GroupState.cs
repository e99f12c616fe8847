using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>
/// The state machine of a group at one site. It is pure: an entry goes in, the state changes, and effects come out. The same entries
/// give the same state at every site, but each site gets effects of its own.
/// </summary>
/// <remarks>
/// <see cref="OperationTransitions"/> and <see cref="MoveTransitions"/> apply the entries. The state is in <see cref="OperationQueues"/>,
/// <see cref="MoveHistory"/> and <see cref="RemovedSites"/>, which all sites agree on, and in <see cref="MoveHolds"/> and
/// <see cref="LocalProgress"/>, which concern this site alone.
/// </remarks>
public sealed class GroupState
{
    private readonly string _self;
    private readonly ImmutableArray<string> _sites;
    private readonly OperationQueues _queues = new();
    private readonly MoveHistory _history;
    private readonly RemovedSites _removed;
    private readonly MoveHolds _holds;
    private readonly LocalProgress _progress;
    private readonly GroupInvariants _invariants;
    private readonly OperationTransitions _operations;
    private readonly MoveTransitions _moves;

    // The indices of the two entries of each operation that was proposed twice.
    private readonly List<(long First, long Second)> _duplicates = [];

    /// <summary>Makes the state of a group before the first entry that is to be applied.</summary>
    /// <param name="self">This site. A witness executes nothing.</param>
    /// <param name="sites">The sites that hold replicas.</param>
    /// <param name="storedMoves">Finds a replicant's move marks in the table; null when no replicant has ever moved.</param>
    /// <param name="removed">The sites that the table knows as removed, each with the index of its removal; null for none.</param>
    /// <param name="absences">The removals that the table knows as ended; null for none.</param>
    public GroupState(
        string self,
        ImmutableArray<string> sites,
        Func<ReplicantKey, ReplicantMoves?>? storedMoves = null,
        IReadOnlyDictionary<string, long>? removed = null,
        IEnumerable<Absence>? absences = null)
    {
        (_self, _sites) = (self, sites);
        _history = new MoveHistory(storedMoves ?? (static _ => null));
        _removed = new RemovedSites(sites, removed, absences);
        _holds = new MoveHolds(self, sites, _history, _queues);
        _progress = new LocalProgress(self, _queues);
        _invariants = new GroupInvariants(self, _queues, _progress);
        _operations = new OperationTransitions(self, sites, _queues, _removed, _holds, _progress, _invariants);
        _moves = new MoveTransitions(self, sites, _history, _holds, _queues, _operations);
    }

    /// <summary>The operations that are unfinished or have diverged, oldest first.</summary>
    public IEnumerable<OperationState> Open => _queues.Open;

    /// <inheritdoc cref="OperationQueues.OpenKeys"/>
    public List<ReplicantKey> OpenKeys() => _queues.OpenKeys();

    /// <summary>The number of operations that are unfinished or have diverged.</summary>
    public int OpenCount => _queues.OpenCount;

    /// <summary>The operations that have finished at all sites, and have failed at one at some time.</summary>
    public IEnumerable<OperationState> Diverged => _queues.Diverged;

    /// <inheritdoc cref="OperationQueues.Failed"/>
    public IEnumerable<OperationState> Failed => _queues.Failed;

    /// <summary>The operations that have finished last, oldest first.</summary>
    public IEnumerable<OperationState> RecentlyFinished => _queues.RecentlyFinished;

    /// <summary>The moves that are under way, oldest first.</summary>
    public IEnumerable<MoveState> Moving => _history.Open;

    /// <inheritdoc cref="MoveHolds.Held"/>
    public ImmutableArray<(ReplicantKey Key, MoveMark Opened)> Held => _holds.Held;

    /// <summary>The removed sites, each with the index of its removal.</summary>
    public IReadOnlyDictionary<string, long> Removed => _removed.Indices;

    /// <inheritdoc cref="RemovedSites.Past"/>
    public IReadOnlyList<Absence> Absences => _removed.Past;

    /// <inheritdoc cref="LocalProgress.DoneCount"/>
    public long DoneHere => _progress.DoneCount;

    /// <summary>The index of the oldest entry that an open operation or an unfinished move still needs; null for none.</summary>
    /// <remarks>
    /// A site that a move leaves out needs the move until it has released the replicant. The index never lies between two proposals of
    /// one operation: a replay from there would take the second for a new operation, and never learn its outcome. That does not cover a
    /// checkpoint or snapshot that is taken before the second proposal arrives.
    /// </remarks>
    public long? OldestNeeded
    {
        get
        {
            var oldest = Math.Min(_queues.OldestOpen ?? long.MaxValue, _history.OldestOpen ?? long.MaxValue);
            oldest = Math.Min(oldest, _holds.OldestLeaving ?? long.MaxValue);
            for (var at = _duplicates.Count - 1; at >= 0 && _duplicates[at].Second >= oldest; at--)
                oldest = Math.Min(oldest, _duplicates[at].First);
            return oldest == long.MaxValue ? null : oldest;
        }
    }

    // ---- entries ----

    /// <summary>Applies the committed entry at an index of the log, and appends what it asks of this site to the effects.</summary>
    public void Apply(long index, GroupEntry entry, List<Effect> effects)
    {
        switch (entry)
        {
            case ProposedEntry proposed:
                Propose(index, proposed.Operation, effects);
                break;
            case OutcomeEntry outcome:
                _operations.Decide(outcome, effects);
                break;
            case AppliedEntry applied:
                _operations.Follow(applied, effects);
                break;
            case AppliedManyEntry many:
                foreach (var (id, result) in many.Applied)
                    _operations.Follow(new AppliedEntry(id, many.Site, SiteResult.Applied, result), effects);
                break;
            case DeciderEntry decider:
                _operations.ReplaceDecider(index, decider, effects);
                break;
            case ResolvedEntry { How: Resolve.GiveUp } given:
                _operations.GiveUp(given.Id, effects);
                break;
            case ResolvedEntry resolved:
                _operations.ResolveStep(resolved, effects);
                break;
            case RemovedEntry removed:
                _operations.RemoveSite(index, removed.Site, effects);
                break;
            case ReturnedEntry returned:
                _operations.ReturnSite(index, returned, effects);
                break;
            case LapseEntry lapse:
                _operations.NoteLapse(index, lapse, effects);
                break;
            case ClosingEntry closing:
                _moves.Close(index, closing, effects);
                break;
            case OpeningEntry opening:
                _moves.Open(index, opening, effects);
                break;
            case MovedEntry moved:
                _moves.End(index, moved, effects);
                break;
            case LeftEntry left:
                _moves.Leave(index, left, effects);
                break;
            case FreedEntry freed:
                _moves.Free(index, freed, effects);
                break;
            case AdoptedEntry adopted:
                _moves.Adopt(index, adopted, effects);
                break;
            case ConfirmedEntry confirmed:
                effects.Add(new ReplicaConfirmed(confirmed));
                break;
        }

        if (Invariants.AreChecked) _invariants.Check(index, entry);
    }

    private void Propose(long index, Operation operation, List<Effect> effects)
    {
        // A proposal whose response was lost is repeated. The same id is the same operation.
        if (_queues.TryFind(operation.Id, out var known))
        {
            _duplicates.Add((known.Index, index));
            var needed = OldestNeeded ?? index;
            _duplicates.RemoveAll(duplicate => duplicate.Second < needed);
            return;
        }

        var state = new OperationState(operation, index, _removed.DeciderOf(operation, index), _sites);
        if (_history.IsAway(state.Key, index))
        {
            _operations.PassOn(state, effects);
            return;
        }

        _operations.Add(state, index);
        _operations.ExecuteNext(state, effects);
    }

    // ---- operations ----

    /// <summary>Finds an operation that is open or has finished lately.</summary>
    public bool TryFind(OperationId id, [NotNullWhen(true)] out OperationState? operation) => _queues.TryFind(id, out operation);

    /// <summary>A replicant's unfinished operations, in order.</summary>
    public IReadOnlyList<OperationState> QueueOf(ReplicantKey key) => _queues.Of(key);

    /// <inheritdoc cref="OperationQueues.OpenOf"/>
    public IEnumerable<OperationState> OpenOf(ReplicantKey key) => _queues.OpenOf(key);

    /// <inheritdoc cref="OperationQueues.FinishedOf"/>
    public IReadOnlyList<OperationState> FinishedOf(ReplicantKey key) => _queues.FinishedOf(key);

    /// <summary>A replicant's operations that have failed at some site, and are not resolved.</summary>
    public OperationState[] FailedOf(ReplicantKey key) => !_queues.MayHaveFailed
        ? []
        : [.. _queues.DivergedBefore(key, long.MaxValue).Concat(QueueOf(key)).Where(static operation => operation.IsDiverged).Distinct()];

    /// <inheritdoc cref="OperationTransitions.NextHere"/>
    public Execute? NextHere(OperationState onReplicant) => _operations.NextHere(onReplicant);

    /// <summary>Every operation that is due at this site.</summary>
    public IEnumerable<Execute> AllHere() => _queues.Heads.Select(NextHere).OfType<Execute>();

    /// <summary>The operations that a site has yet to decide, oldest first.</summary>
    public IEnumerable<OperationState> UndecidedAt(string site) =>
        Open.Where(operation => operation.Decision is null && operation.Decider == site);

    /// <summary>Whether a site has yet to create its replica. Until it has, the name is the replicant's there too.</summary>
    public bool IsAwaited(ReplicantKey key, string site) =>
        QueueOf(key).Any(operation => operation.Kind == OperationKind.Create && operation.IsOpenAt(site));

    /// <summary>Whether a site's service has refused an operation on a replicant, so that its replica differs from the others.</summary>
    public bool HasDiverged(ReplicantKey key, string site) => OpenOf(key).Any(operation => operation.StepAt(site) == SiteStep.Failed);

    /// <summary>Whether an operation concerns an earlier replicant than the one that has the name now.</summary>
    /// <remarks>
    /// An operation concerns the resource that the last create before it in the log has made. A PUT that found the replicant there has
    /// made nothing.
    /// </remarks>
    /// <param name="operation">The operation.</param>
    /// <param name="createdBy">The create of the replicant that has the name now.</param>
    public bool ConcernsEarlier(OperationState operation, OperationId createdBy) =>
        operation.Key.MetaId.Length > 0 && operation.Makes != createdBy && _queues.MadeAfter(operation).Contains(createdBy);

    /// <summary>Whether a later create only copies an operation's replicant to other sites, while this site keeps its replica.</summary>
    public bool IsOnlyCopiedAfter(OperationState operation, OperationId createdBy)
    {
        var later = QueueOf(operation.Key).Where(one => one.Index > operation.Index && one.Decision == Decision.Accepted).ToList();
        return operation.Kind == OperationKind.Update && !operation.OutlivedBy.Contains(createdBy)
            && later.TakeWhile(static one => one.Kind != OperationKind.Delete).Any(one => one.IsAcceptedCreate && one.Makes == createdBy)
            && later.TrueForAll(one => !one.IsAcceptedCreate || one.Makes != createdBy || one.IsCopyFrom(_self));
    }

    /// <summary>Whether this site's service has refused a deletion of the same name that precedes an operation.</summary>
    public bool FollowsFailedDeletion(OperationState operation) =>
        _queues.Before(operation).Any(earlier => earlier.Kind == OperationKind.Delete && earlier.StepAt(_self) == SiteStep.Failed);

    /// <summary>Whether an accepted deletion follows an operation, with no accepted create of the same name between them.</summary>
    /// <remarks>A deletion that waits for a run does not count: the resource is that run, or the run may need it.</remarks>
    public bool IsDeletedLater(OperationState operation) => DeletionAfter(operation) is { After: "" };

    /// <summary>The accepted deletion that ends the resource of an operation; null for none.</summary>
    public OperationView? DeletionAfter(OperationState operation)
    {
        var next = QueueOf(operation.Key).FirstOrDefault(later =>
            later.Index > operation.Index && later is { Kind: OperationKind.Delete or OperationKind.Create, Decision: Decision.Accepted });
        return next is { Kind: OperationKind.Delete } ? next.View : null;
    }

    /// <summary>Whether a replicant is deleted and not created anew, while this site has yet to delete its replica.</summary>
    public bool IsDeletionPendingHere(ReplicantKey key)
    {
        var last = QueueOf(key).LastOrDefault(operation =>
            operation is { Kind: OperationKind.Delete or OperationKind.Create, Decision: Decision.Accepted or null });
        return last is { Kind: OperationKind.Delete, Decision: not null } && last.IsOpenAt(_self);
    }

    // ---- this site's progress ----

    /// <inheritdoc cref="LocalProgress.IsCaughtUp"/>
    public bool IsCaughtUp(long before, Func<string, bool> includesService) => _progress.IsCaughtUp(before, includesService);

    /// <inheritdoc cref="LocalProgress.PendingBefore"/>
    public IEnumerable<OperationState> PendingBefore(long before, Func<string, bool> includesService) =>
        _progress.PendingBefore(before, includesService);

    /// <inheritdoc cref="LocalProgress.OpenBefore"/>
    public IEnumerable<OperationState> OpenBefore(long before, string service, bool areDeletions) =>
        _progress.OpenBefore(before, service, areDeletions);

    /// <inheritdoc cref="LocalProgress.OpenAbove"/>
    public IEnumerable<OperationState> OpenAbove(ReplicantKey key, long before) => _progress.OpenAbove(key, before);

    /// <inheritdoc cref="LocalProgress.OpenBelow"/>
    public IEnumerable<OperationState> OpenBelow(ReplicantKey key, long before) => _progress.OpenBelow(key, before);

    /// <summary>The operations that have ended here since <see cref="DoneHere"/> had a value, as far as they are remembered.</summary>
    public IEnumerable<OperationState> DoneSince(long count) => _progress.DoneSince(count);

    // ---- moves ----

    /// <inheritdoc cref="MoveHistory.OpenOf"/>
    public MoveState? MoveOf(ReplicantKey key) => _history.OpenOf(key);

    /// <summary>A replicant's last arrival or departure; null for none.</summary>
    public MoveMark? LastMarkOf(ReplicantKey key) => _history.LastBefore(key, long.MaxValue);

    /// <summary>A replicant's last arrival; null for none.</summary>
    public MoveMark? LastOpeningOf(ReplicantKey key) => _history.OpenedBefore(key, long.MaxValue);

    /// <inheritdoc cref="MoveHistory.OpenedBefore(ReplicantKey, long)"/>
    public MoveMark? OpeningBefore(ReplicantKey key, long index) => _history.OpenedBefore(key, index);

    /// <summary>The mark of the opening entry that has settled a move in this group; null while there is none.</summary>
    public MoveMark? SettledOf(ReplicantKey key, OperationId move) => _history.SettledBefore(key, move, long.MaxValue);

    /// <inheritdoc cref="MoveHistory.LeavesAfter"/>
    public bool LeavesAfter(ReplicantKey key, long index) => _history.LeavesAfter(key, index);

    /// <inheritdoc cref="MoveHistory.FormerAfter"/>
    public ImmutableArray<FormerSite> FormerAfter(MoveState move) => _history.FormerAfter(move);

    /// <inheritdoc cref="MoveHolds.IsDrained"/>
    public bool IsDrained(ReplicantKey key, long before, string site) => _holds.IsDrained(key, before, site);

    /// <inheritdoc cref="MoveHolds.IsOver"/>
    public bool IsOver(ReplicantKey key, MoveMark opened) => _holds.IsOver(key, opened);

    /// <inheritdoc cref="MoveHolds.WaitsFor"/>
    public FormerSite? WaitsFor(OperationState operation) => _holds.WaitsFor(operation);

    /// <inheritdoc cref="MoveHolds.Release"/>
    /// <returns>The operation that is due now; null for none.</returns>
    public Execute? Release(ReplicantKey key, MoveMark opened)
    {
        _holds.Release(key, opened);
        return QueueOf(key) is [var first, ..] ? NextHere(first) : null;
    }

    /// <inheritdoc cref="MoveHolds.LeaveIfDone"/>
    public void LeaveIfDone(ReplicantKey key, List<Effect> effects) => _holds.LeaveIfDone(key, effects);

    // ---- the pieces of a snapshot ----

    internal void Import(OperationState state) => _operations.Import(state);

    internal void Import(long index, ClosingEntry closing) => _history.Begin(new MoveState(index, closing, _sites));

    internal void Import(ReplicantMoves moves) => _history.Import(moves);

    internal void ImportRemoved(string site, long index) => _removed.Add(site, index);
}
