using Cheops.Agent.Replication.Consensus.State;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>A group's state at this site, the one lock of all classes that drive the group, and the waiters for a change.</summary>
/// <remarks>
/// The lock is never held across an await. Inside it, code may take only locks that take no group's lock: the index's, the journal's and
/// a limiter's.
/// </remarks>
internal sealed class GuardedState(GroupState initial)
{
    private readonly OperationWaiters _waiters = new();
    private TaskCompletionSource? _changed;

    public Lock Gate { get; } = new();

    /// <summary>The current state. Only a holder of <see cref="Gate"/> may use it.</summary>
    public GroupState Now { get; private set; } = initial;

    /// <summary>Completes at the next change of the state.</summary>
    public Task Changed => Read(_ => (_changed ??= NewSignal()).Task);

    /// <summary>Whether the table lacks effects of an applied entry, as when the disk is full. <see cref="Gate"/> guards it.</summary>
    public bool IsAheadOfTable { get; set; }

    /// <summary>Makes a signal whose waiters do not continue inline, so that it can be set under the lock.</summary>
    public static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the table has the effects of every applied entry.</summary>
    public async Task TableCaughtUpAsync(CancellationToken cancellation)
    {
        while (Read(_ => IsAheadOfTable ? Changed : null) is { } changed) await changed.OrCancelled(cancellation);
    }

    /// <summary>Reads the state under the lock. The result must hold none of the state's collections, which go on changing.</summary>
    public T Read<T>(Func<GroupState, T> read)
    {
        lock (Gate) return read(Now);
    }

    /// <summary>Waits until an operation meets a condition.</summary>
    /// <exception cref="GroupException">The operation is not known, or not any more.</exception>
    public async Task<OperationState> WaitAsync(OperationId id, Func<OperationState, bool> until, CancellationToken cancellation)
    {
        while (true)
        {
            Task changed;
            lock (Gate)
            {
                if (!Now.TryFind(id, out var found)) throw new GroupException(GroupError.Unknown, $"the operation {id} is not known");
                if (until(found)) return found;
                changed = _waiters.NextChangeOf(id);
            }

            await changed.OrCancelled(cancellation);
        }
    }

    /// <summary>Notes that a site has executed an operation, before its report is committed.</summary>
    public void NoteReported(OperationId id, string site)
    {
        lock (Gate)
        {
            if (Now.TryFind(id, out var operation)) operation.NoteReported(site);
            Wake(id);
        }
    }

    // ---- called under the lock ----

    /// <summary>Replaces the state by that of a snapshot.</summary>
    public void Replace(GroupState restored)
    {
        Now = restored;
        _waiters.WakeAll();
    }

    /// <summary>Wakes the waiters for one operation.</summary>
    public void Wake(OperationId id) => _waiters.Wake(id);

    /// <summary>Wakes the waiters for <see cref="Changed"/>.</summary>
    public void Wake()
    {
        _changed?.SetResult();
        _changed = null;
    }
}
