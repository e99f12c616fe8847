namespace Cheops.Store;

/// <summary>The writes that a disk has been given and has not completed. It reads no clock: <see cref="DiskWatch"/> judges them.</summary>
public sealed class DiskWrites
{
    private readonly Lock _gate = new();
    private readonly List<long> _waiting = [];
    private long _begun;
    private long _syncs;
    private long _newestSynced;
    private volatile bool _hasLastSyncFailed;

    /// <summary>The system calls of this process. Time in a queue of the agent is not in them, so a busy agent blames no disk.</summary>
    public static DiskWrites OfProcess { get; } = new();

    /// <summary>Raised when a write begins, by the thread that writes.</summary>
    internal event Action? Began;

    /// <summary>How many writes have begun, the number of the oldest that waits (0 for none), and how many syncs have ended.</summary>
    internal (long Begun, long Oldest, long Syncs) Now
    {
        get
        {
            lock (_gate) return (_begun, _waiting.Count > 0 ? _waiting[0] : 0, _syncs);
        }
    }

    /// <summary>The highest number of a sync that has ended.</summary>
    internal long NewestSynced => Interlocked.Read(ref _newestSynced);

    /// <summary>Whether the last sync has failed. Whoever wrote a small file or a body tries again, and needs no restart.</summary>
    internal bool HasLastSyncFailed => _hasLastSyncFailed;

    /// <summary>Notes a sync until the result is disposed of. Its end shows that the disk works.</summary>
    public Write BeginSync() => Begin(isSync: true);

    /// <summary>Notes another call that may wait for the disk. Its end shows nothing, since the kernel's cache may have taken it.</summary>
    public Write Begin() => Begin(isSync: false);

    private Write Begin(bool isSync)
    {
        long number;
        lock (_gate) _waiting.Add(number = ++_begun);
        Began?.Invoke();
        return new(this, number, isSync);
    }

    private void End(long number, bool isSync, bool hasFailed)
    {
        lock (_gate)
        {
            if (!_waiting.Remove(number) || !isSync) return;
            _syncs++;
            _hasLastSyncFailed = hasFailed;
            Interlocked.Exchange(ref _newestSynced, Math.Max(_newestSynced, number));
        }
    }

    /// <summary>A write that is waiting.</summary>
    public readonly struct Write(DiskWrites writes, long number, bool isSync) : IDisposable
    {
        /// <summary>The disk has reported an error.</summary>
        public void Fail() => writes.End(number, isSync, hasFailed: true);

        /// <summary>The write has ended.</summary>
        public void Dispose() => writes.End(number, isSync, hasFailed: false);
    }
}
