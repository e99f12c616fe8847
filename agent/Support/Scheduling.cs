using System.Runtime.CompilerServices;

namespace Cheops.Agent.Support;

/// <summary>Awaitables that resume in the caller's context, so that the simulation's single thread can follow them.</summary>
internal static class Scheduling
{
    /// <summary>Leaves the current thread. Code that may read the disk calls it first: a socket thread must never block.</summary>
    public static ConfiguredTaskAwaitable Yield() =>
        Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>Waits until a task has ended, and ignores its error or cancellation.</summary>
    public static ConfiguredTaskAwaitable IgnoringErrors(this Task task) =>
        task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>Like <see cref="Yield"/>, but goes on after the work that is queued already, where that goes on before it.</summary>
    public static YieldAwaitable YieldToAll() => Task.Yield();
}
