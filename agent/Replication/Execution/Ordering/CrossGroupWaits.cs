using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>
/// Keeps a deletion waiting at a following site for the earlier changes of other groups and fleets that <see cref="DeletionOrder"/> names.
/// While it waits, later changes that name its resource wait for it.
/// </summary>
/// <remarks>
/// A change is earlier if one of the deletion's <see cref="LogMark"/>s covers it. The origin cannot mark what it has not heard of, so a
/// change with an earlier time counts too. Only accepted changes count, so every wait is for work at this site. Wrong clocks could then
/// still close a cycle, and <see cref="WaitGraph"/> excludes that.
/// Nothing is stored: after a start each operation finds its wait again.
/// </remarks>
internal sealed class CrossGroupWaits(ReplicationContext context, ChangeLogs logs, FailedMoves failed)
{
    /// <summary>After so long without a question, an operation has ended in another way than by passing.</summary>
    private const int ForgottenAfterMs = 4 * Bounds.FollowPauseMaxMs;

    /// <summary>How long a deletion waits for a marked group that this site has not heard of.</summary>
    private const int UnknownGroupWaitMs = 60_000;

    private readonly Lock _gate = new();

    // Only the first operation of a replicant asks.
    private readonly Dictionary<(GroupId Log, ReplicantKey Key), Waiter> _waiters = [];
    private readonly WaitGraph _graph = new();
    private volatile int _deletions;

    private sealed class Waiter(OperationId operation, bool isDeletion, long since)
    {
        /// <summary>What had arrived of each log in the first seconds of the wait. Only the operation's own questions use it.</summary>
        public Dictionary<GroupId, IReadOnlyList<LogPlace>>? Arrived { get; set; }

        public OperationId Operation => operation;

        public bool IsDeletion => isDeletion;

        public long Since => since;

        public long AskedAt { get; set; }

        /// <summary>What a deletion waits for, for a person; null for anything that no person can give up.</summary>
        public string? Awaited { get; set; }

        public bool IsGivenUp { get; set; }
    }

    private sealed record Wait(string Awaited, WaitEdge? Edge = null);

    public FailedMoves Failed => failed;

    /// <summary>Whether some deletion waits here, so that other changes must not overtake it.</summary>
    public bool HoldsDeletions => _deletions > 0;

    /// <summary>Whether <see cref="WhyWaitingAsync"/> must be asked.</summary>
    public bool Concerns(GroupId log, ReplicantKey key, OperationKind kind)
    {
        if (kind == OperationKind.Delete || HoldsDeletions) return true;
        lock (_gate) return _waiters.ContainsKey((log, key));
    }

    /// <summary>Why an operation is not to be executed here yet; null when it is. The caller holds no group's lock.</summary>
    public async Task<string?> WhyWaitingAsync(GroupId log, OperationView operation, Operation request)
    {
        Waiter? known;
        lock (_gate)
        {
            known = WaiterOf(log, operation);
            known?.AskedAt = context.Time.GetTimestamp();
        }

        if (known is { IsGivenUp: true }) return null;

        var isDeletion = operation.Kind == OperationKind.Delete;
        var wait = request.IsDoneAt(context.Site) ? null
            : !isDeletion ? FindLeft(log, operation, request, [], known)
            : !logs.AreOpen ? new("the start of the agent")
            : FindBeforeDeletion(log, operation, request, known) ?? await FindFailedAsync(log, operation, request);
        Note(log, operation, wait?.Edge, isWaiting: wait is not null, isDeletion ? wait?.Awaited : null);
        return wait is null ? null : $"{wait.Awaited} comes first";
    }

    /// <summary>Notes that an operation waits for a run of another group, whose create may be behind any of that group's changes.</summary>
    public void NoteRunWait(GroupId log, OperationView operation)
    {
        if (AwaitedRun.Of(operation, context.Site).Find(run => run.Group != log) is { } awaited)
            Note(log, operation, new(operation.Position, awaited.Group, long.MaxValue, IsMarked: false), isWaiting: true, null);
    }

    /// <summary>Ends a deletion's wait, by a person's decision.</summary>
    /// <returns>What it has waited for; null when it does not wait.</returns>
    public string? GiveUp(GroupId log, OperationView deletion)
    {
        lock (_gate)
        {
            if (WaiterOf(log, deletion) is not { IsGivenUp: false, Awaited: { } awaited } waiter) return null;
            waiter.IsGivenUp = true;
            _graph.Set(log, deletion.Key, null);
            return awaited;
        }
    }

    /// <summary>Whether an operation of another log may wait here for one that asks.</summary>
    public bool IsBehind(GroupId log, long position, GroupId askingLog, long askingPosition)
    {
        lock (_gate)
            return _graph.Behind(askingLog, askingPosition, byMarksAlone: false).TryGetValue(log, out var from) && from <= position;
    }

    public void Tick()
    {
        lock (_gate)
        {
            foreach (var ((log, key), waiter) in _waiters)
            {
                if (context.Time.GetElapsedTime(waiter.AskedAt).TotalMilliseconds > ForgottenAfterMs) Remove(log, key);
            }
        }
    }

    private Wait? FindBeforeDeletion(GroupId log, OperationView deletion, Operation request, Waiter? waiter)
    {
        var marks = request.Marks().FindAll(mark => mark.Log != log
            && (mark.Sites.Count == 0 ? logs.Find(mark.Log) is not null : mark.Sites.Contains(context.Site)));
        return FindUnreceived(marks, deletion.Origin, waiter?.Since ?? context.Time.GetTimestamp())
            ?? FindUnheard(log, deletion) ?? FindLeft(log, deletion, request, marks, waiter);
    }

    // A failed change waits for nothing but a person, so it closes no cycle.
    private async Task<Wait?> FindFailedAsync(GroupId log, OperationView deletion, Operation request) => await failed.FindAsync(
        context.Decode(request),
        (group, one) => group == log ? one.Position < deletion.Position : one.AtUnixMs <= deletion.AtUnixMs) is { } move
        ? new($"{DeletionOrder.NameOf(move)}, which has failed at {context.Site},")
        : null;

    private Wait? FindUnreceived(List<LogMark> marks, string origin, long since)
    {
        var waitedMs = context.Time.GetElapsedTime(since).TotalMilliseconds;
        foreach (var mark in marks)
        {
            // A site has no replica in a group that it does not know, and a group whose data are lost never arrives.
            var marked = logs.Find(mark.Log);
            if (marked is null && waitedMs < UnknownGroupWaitMs)
                return new($"an earlier change of a group that {context.Site} has not heard of yet");
            if (marked is null || !marked.Reaches(context.Site) || marked.HasReceived(mark.Places)) continue;

            // The changes are usually on their way. But their only copy may be lost, and the log then ends before the mark.
            if (waitedMs < Bounds.RunPauseMaxMs || logs.EndAt(marked, origin, since) is not { } end || !marked.HasReceived(end))
                return new($"an earlier change of {marked.Name}, which has not reached {context.Site} yet,");
        }

        return null;
    }

    // A site that was away may hear of a deletion first. No mark tells it of the logs that the origin lacks.
    private Wait? FindUnheard(GroupId log, OperationView deletion)
    {
        var isOfBacklog = context.IsOfBacklog(deletion);
        if (!isOfBacklog && !logs.HasJustResumed) return null;

        var unheard = logs.Beside(log).Where(other => !other.Reaches(deletion.Origin))
            .Where(other => !logs.CatchUpAsync(other, isOfBacklog ? deletion.AtUnixMs : 0).IsCompleted).ToList();
        return unheard is [var first, ..] ? new($"any change of {first.Name} that {context.Site} has missed") : null;
    }

    private Wait? FindLeft(GroupId log, OperationView operation, Operation request, List<LogMark> marks, Waiter? waiter)
    {
        // By a clock that is hours behind, each new change of a site would be an earlier one.
        if (waiter is { Arrived: null } && context.Time.GetElapsedTime(waiter.Since).TotalMilliseconds > Bounds.FollowPauseMaxMs)
            waiter.Arrived = logs.Beside(log).ToDictionary(static other => other.Id, static other => other.PlacesOf(null));

        Dictionary<GroupId, long> behindAny, behindMarked;
        lock (_gate)
        {
            behindAny = _graph.Behind(log, operation.Position, byMarksAlone: false);
            behindMarked = _graph.Behind(log, operation.Position, byMarksAlone: true);
        }

        var order = new DeletionOrder(context.Decode(request));
        foreach (var other in logs.Beside(log))
        {
            var places = marks.Find(mark => mark.Log == other.Id)?.Places ?? [];
            var arrived = waiter?.Arrived?.GetValueOrDefault(other.Id, []);
            if (other.FindLeft(operation.Key.Service, left => order.FirstAmong(left.Where(IsEarlier))) is not { } first) continue;
            return new(DeletionOrder.NameOf(first), new(operation.Position, other.Id, first.Behind, first.Place.IsWithin(places)));

            bool IsEarlier(LeftChange change) => change.Place.IsWithin(places)
                ? !IsIn(behindMarked, other.Id, change)
                : change.View.AtUnixMs < operation.AtUnixMs && change is { IsHeld: false, IsStopped: false }
                    && (arrived is null || change.Place.IsWithin(arrived)) && !IsIn(behindAny, other.Id, change);
        }

        return null;
    }

    private static bool IsIn(Dictionary<GroupId, long> behind, GroupId log, LeftChange change) =>
        behind.TryGetValue(log, out var from) && change.Behind >= from;

    private void Note(GroupId log, OperationView operation, WaitEdge? edge, bool isWaiting, string? awaited)
    {
        lock (_gate)
        {
            var waiter = WaiterOf(log, operation);
            if (!isWaiting || waiter is null) Remove(log, operation.Key);
            if (!isWaiting) return;

            if (waiter is null)
            {
                waiter = new(operation.Id, operation.Kind == OperationKind.Delete, context.Time.GetTimestamp());
                _waiters[(log, operation.Key)] = waiter;
                if (waiter.IsDeletion) _deletions++;
            }

            (waiter.AskedAt, waiter.Awaited) = (context.Time.GetTimestamp(), awaited?.TrimEnd(','));
            _graph.Set(log, operation.Key, edge);
        }
    }

    private Waiter? WaiterOf(GroupId log, OperationView operation) =>
        _waiters.GetValueOrDefault((log, operation.Key)) is { } waiter && waiter.Operation == operation.Id ? waiter : null;

    private void Remove(GroupId log, ReplicantKey key)
    {
        if (!_waiters.Remove((log, key), out var waiter)) return;
        _graph.Set(log, key, null);
        if (waiter.IsDeletion) _deletions--;
    }
}
