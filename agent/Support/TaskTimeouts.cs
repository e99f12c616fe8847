namespace Cheops.Agent.Support;

/// <summary>Bounded waits for which a timeout is no error.</summary>
internal static class TaskTimeouts
{
    /// <summary>Whether the task has ended, in any way, when it or the timeout ends. No timer is left behind.</summary>
    public static async Task<bool> EndsWithinAsync(this Task task, TimeSpan timeout, TimeProvider time)
    {
        await task.WaitAsync(timeout, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return task.IsCompleted;
    }
}
