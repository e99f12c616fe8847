using System.Runtime.CompilerServices;

namespace Cheops.Proto;

/// <summary>
/// Waiting that goes on where the waiter runs. The framework's own hops over its pool of threads, where a simulation on one
/// thread cannot follow.
/// </summary>
public static class Waiting
{
    /// <summary>Waits for a task, or for the cancellation.</summary>
    /// <exception cref="OperationCanceledException">The cancellation came first.</exception>
    public static Task OrCancelled(this Task task, CancellationToken cancellation) =>
        task.IsCompleted || !cancellation.CanBeCanceled ? task : Seen(task).WaitAsync(cancellation);

    /// <summary>Waits for a task, for the cancellation, or for a time to pass.</summary>
    /// <exception cref="OperationCanceledException">The cancellation came first.</exception>
    /// <exception cref="TimeoutException">The time passed first.</exception>
    public static Task OrCancelled(this Task task, TimeSpan time, TimeProvider clock, CancellationToken cancellation) =>
        Seen(task).WaitAsync(time, clock, cancellation);

    /// <inheritdoc cref="OrCancelled(Task, TimeSpan, TimeProvider, CancellationToken)"/>
    public static Task<T> OrCancelled<T>(this Task<T> task, TimeSpan time, TimeProvider clock, CancellationToken cancellation) =>
        Seen(task).WaitAsync(time, clock, cancellation);

    /// <summary>Waits until a task has ended, however it does.</summary>
    public static ConfiguredTaskAwaitable Ended(this Task task) =>
        task.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>The same task for the framework's combinators: whoever completes an async method's task runs what waits for it.</summary>
    public static async Task Seen(this Task task) => await task;

    private static async Task<T> Seen<T>(Task<T> task) => await task;
}
