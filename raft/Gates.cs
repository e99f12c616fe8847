using Cheops.Proto;

namespace Cheops.Raft;

/// <summary>Waiting for a semaphore that goes on where the waiter runs, as <see cref="Waiting"/> does for tasks.</summary>
internal static class Gates
{
    /// <summary>Enters a semaphore. The framework's cancellable wait hops over the thread pool, where a simulation cannot follow.</summary>
    /// <exception cref="OperationCanceledException">The cancellation came first, and the semaphore is not held.</exception>
    public static Task EnterAsync(this SemaphoreSlim gate, CancellationToken cancellation)
    {
        if (cancellation.IsCancellationRequested) return Task.FromCanceled(cancellation);
        var entered = gate.WaitAsync(CancellationToken.None);
        return entered.IsCompleted || !cancellation.CanBeCanceled ? entered : WaitAsync(gate, entered, cancellation);
    }

    private static async Task WaitAsync(SemaphoreSlim gate, Task entered, CancellationToken cancellation)
    {
        try
        {
            await entered.OrCancelled(cancellation);
        }
        catch (OperationCanceledException)
        {
            _ = PassOnAsync(gate, entered);
            throw;
        }
    }

    // A waiter that has given up keeps its place in the queue.
    private static async Task PassOnAsync(SemaphoreSlim gate, Task entered)
    {
        await entered;
        gate.Release();
    }
}
