using Cheops.Store;

namespace Cheops.Agent.Support;

/// <summary>Keeps work that may block on the disk away from the socket thread, and its caller from waiting for a stalled disk.</summary>
internal static class DiskWork
{
    /// <summary>Runs the work on the thread pool. If the disk stalls, the work is left to finish by itself.</summary>
    /// <exception cref="OperationCanceledException">The disk has stalled.</exception>
    public static Task<T> UnlessItStallsAsync<T>(this IDiskHealth disk, Func<Task<T>> work)
    {
        return RunAsync().WaitAsync(disk.Stalled);

        async Task<T> RunAsync()
        {
            await Scheduling.Yield();
            return await work();
        }
    }
}
