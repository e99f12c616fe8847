namespace Cheops.Agent.Tracing;

/// <summary>The spans that wait for export, for one reader. Adding never waits: a full queue drops the new span, and counts it.</summary>
internal sealed class SpanQueue(int capacity)
{
    private readonly Lock _gate = new();
    private readonly Queue<TraceSpan> _spans = new();
    private TaskCompletionSource? _waiter;
    private int _awaited;
    private long _dropped;

    public long Dropped => Interlocked.Read(ref _dropped);

    public void Add(TraceSpan span)
    {
        TaskCompletionSource? waiter = null;
        lock (_gate)
        {
            if (_spans.Count < capacity) _spans.Enqueue(span);
            else Interlocked.Increment(ref _dropped);
            if (_spans.Count >= _awaited) (waiter, _waiter) = (_waiter, null);
        }

        waiter?.SetResult();
    }

    /// <summary>Completes when so many spans wait, and never on the thread that adds one. An earlier such task is abandoned.</summary>
    public Task WhenAtLeast(int count)
    {
        lock (_gate)
        {
            if (_spans.Count >= count) return Task.CompletedTask;
            (_awaited, _waiter) = (count, new(TaskCreationOptions.RunContinuationsAsynchronously));
            return _waiter.Task;
        }
    }

    /// <summary>Takes the oldest spans.</summary>
    public List<TraceSpan> Take(int countMax)
    {
        var taken = new List<TraceSpan>();
        lock (_gate)
        {
            while (taken.Count < countMax && _spans.TryDequeue(out var span)) taken.Add(span);
        }

        return taken;
    }
}
