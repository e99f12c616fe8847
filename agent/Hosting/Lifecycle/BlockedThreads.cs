namespace Cheops.Agent.Hosting.Lifecycle;

/// <summary>Replaces the threads that a hanging disk holds, so that what needs no disk goes on.</summary>
/// <param name="housekeeping">The clock whose one thread may be among them.</param>
internal sealed class BlockedThreads(TimeProvider housekeeping)
{
    /// <summary>Threads that the pool may add at once. By itself it adds about one a second, and requests would wait for that.</summary>
    private const int SpareCount = 64;

    private int _usualCount;

    /// <summary>Called again and again while a write waits for long, and once afterwards.</summary>
    public void Relieve(bool isWaiting)
    {
        if (isWaiting) (housekeeping as Metronome)?.LeaveBlockedThread();
        if (isWaiting == _usualCount > 0) return;

        ThreadPool.GetMinThreads(out var workers, out var ports);
        ThreadPool.SetMinThreads(isWaiting ? workers + SpareCount : _usualCount, ports);
        _usualCount = isWaiting ? workers : 0;
    }
}
