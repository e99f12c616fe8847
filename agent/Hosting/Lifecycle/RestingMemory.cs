using Cheops.Agent.Support;

namespace Cheops.Agent.Hosting.Lifecycle;

/// <summary>Gives the system back the memory of work that has ended. The collector alone does so only during later work.</summary>
internal sealed class RestingMemory : IAsyncDisposable
{
    /// <summary>An agent rests when it allocates less than this between two looks.</summary>
    private const long RestingBytesMax = 1024 * 1024;

    /// <summary>Bytes by which the heap must have grown since it last rested, as a collection stops all threads for a moment.</summary>
    private const long GrowthMin = 2 * 1024 * 1024;

    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(3);

    private readonly ITimer _timer;
    private long _allocated;
    private long _heapAtRest;
    private bool _hasRested;

    public RestingMemory(TimeProvider time) =>
        _timer = time.CreateTimer(static memory => ((RestingMemory)memory!).Look(), this, LookPause, LookPause);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    // Caches let go of what nobody uses within one pause, so the second look at rest collects.
    private void Look()
    {
        (var before, _allocated) = (_allocated, GC.GetTotalAllocatedBytes());
        (var hadRested, _hasRested) = (_hasRested, _allocated - before < RestingBytesMax);
        if (!hadRested || !_hasRested || GC.GetGCMemoryInfo().TotalCommittedBytes < _heapAtRest + GrowthMin) return;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        Posix.TrimHeap();
        _heapAtRest = GC.GetGCMemoryInfo().TotalCommittedBytes;
    }
}
