using System.Buffers;
using Cheops.Agent.Support;

namespace Cheops.Agent.Hosting.Lifecycle;

/// <summary>Gives the system back the memory of work that has ended. The collector alone does so only during later work.</summary>
internal sealed class RestingMemory : IAsyncDisposable
{
    /// <summary>An agent rests when it allocates less than this between two looks.</summary>
    private const long RestingBytesMax = 1024 * 1024;

    /// <summary>Bytes by which the heap must have grown since it last rested, as a collection stops all threads for a moment.</summary>
    private const long GrowthMin = 2 * 1024 * 1024;

    /// <summary>The sizes of the pooled buffers that are worth giving back.</summary>
    private const int PooledSizeMin = 16 * 1024, PooledSizeMax = 1024 * 1024;

    /// <summary>Most buffers of one size that are taken. Other threads may give some back meanwhile.</summary>
    private const int PooledCountMax = 1024;

    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(3);

    private readonly ITimer _timer;
    private long _allocated;
    private long _heapAtRest;
    private bool _hasRested;
    private volatile bool _hasFreed;

    public RestingMemory(TimeProvider time) =>
        _timer = time.CreateTimer(static memory => ((RestingMemory)memory!).Look(), this, LookPause, LookPause);

    /// <summary>Asks for a collection at the next rest, although the heap has not grown.</summary>
    public void NoteFreed() => _hasFreed = true;

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    /// <summary>Takes a pool's large buffers away. The pool itself drops them only in later collections, one at a time.</summary>
    internal static void EmptyPool(ArrayPool<byte> pool)
    {
        for (var size = PooledSizeMin; size <= PooledSizeMax; size *= 2)
        {
            // A pool that has none left makes a new one.
            var allocated = GC.GetAllocatedBytesForCurrentThread();
            for (var left = PooledCountMax; left > 0 && GC.GetAllocatedBytesForCurrentThread() - allocated < size; left--) pool.Rent(size);
        }
    }

    // Caches let go of what nobody uses within one pause, so the second look at rest collects.
    private void Look()
    {
        (var before, _allocated) = (_allocated, GC.GetTotalAllocatedBytes());
        (var hadRested, _hasRested) = (_hasRested, _allocated - before < RestingBytesMax);
        if (!hadRested || !_hasRested || !(_hasFreed || GC.GetGCMemoryInfo().TotalCommittedBytes >= _heapAtRest + GrowthMin)) return;

        _hasFreed = false;
        EmptyPool(ArrayPool<byte>.Shared);
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        Posix.TrimHeap();
        (_heapAtRest, _allocated) = (GC.GetGCMemoryInfo().TotalCommittedBytes, GC.GetTotalAllocatedBytes());
    }
}
