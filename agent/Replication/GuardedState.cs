using Cheops.Agent.Replication.State;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication;

/// <summary>
/// The state of a group as this site knows it, with the one lock of all that drives the group here, and those who wait for a change.
/// </summary>
/// <remarks>
/// The lock is never held across an await. Inside it others may be taken that take none of a group: the index's, the journal's, a
/// service line's.
/// </remarks>
/// <param name="state">What is known at first.</param>
internal sealed class GuardedState(GroupState state)
{
    private readonly OperationWaiters _waiters = new();
    private TaskCompletionSource _changed = NewSignal();

    /// <summary>The lock.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The state; to be touched only under <see cref="Gate"/>.</summary>
    public GroupState Now { get; private set; } = state;

    /// <summary>Completes when something in the state has changed since the call.</summary>
    public Task Changed => Look(_ => _changed.Task);

    /// <summary>Whether the state has an entry whose effects the table has not all taken in, as when the disk is full; under <see cref="Gate"/>.</summary>
    public bool IsAheadOfTable { get; set; }

    /// <summary>Completes when the table has what the state has now.</summary>
    public async Task TableCaughtUpAsync(CancellationToken cancellation)
    {
        while (Look(_ => IsAheadOfTable ? _changed.Task : null) is { } changed) await changed.OrCancelled(cancellation);
    }

    /// <summary>A signal whose waiters go on elsewhere.</summary>
    public static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Looks at the state; nothing of it may be kept.</summary>
    public T Look<T>(Func<GroupState, T> look)
    {
        lock (Gate) return look(Now);
    }

    /// <summary>Waits until an operation is as asked, or is not known any more.</summary>
    /// <exception cref="GroupException">It is not known.</exception>
    public async Task<OperationState> WaitAsync(OperationId id, Func<OperationState, bool> isSo, CancellationToken cancellation)
    {
        while (true)
        {
            Task changed;
            lock (Gate)
            {
                if (!Now.TryFind(id, out var found)) throw new GroupException(GroupError.Unknown, $"the operation {id} is not known");
                if (isSo(found)) return found;
                changed = _waiters.ChangeOf(id);
            }

            await changed.OrCancelled(cancellation);
        }
    }

    /// <summary>Another state takes the place of this one. Under <see cref="Gate"/>.</summary>
    public void Replace(GroupState by)
    {
        Now = by;
        _waiters.AllChanged();
    }

    /// <summary>Wakes who waits for an operation. Under <see cref="Gate"/>.</summary>
    public void Wake(OperationId id) => _waiters.Changed(id);

    /// <summary>Wakes who waits for anything. Under <see cref="Gate"/>.</summary>
    public void Wake()
    {
        var changed = _changed;
        _changed = NewSignal();
        changed.SetResult();
    }
}
