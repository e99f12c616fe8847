namespace Cheops.Agent.Calls;

/// <summary>
/// Counts the requests that wait for one instance's response head, whoever has sent them: clients, other sites, or replication. A request
/// pays three increments and reads no clock. Whoever watches gives the requests their ages, by ending a batch at each look.
/// </summary>
internal sealed class AwaitedHeads
{
    private volatile Batch _current = new();
    private Action? _onNext;
    private long _heard;
    private long _missed;

    /// <summary>The requests that began between two looks.</summary>
    public sealed class Batch
    {
        private int _waiting;

        public bool HasWaiting => Volatile.Read(ref _waiting) > 0;

        internal void Add(int count) => Interlocked.Add(ref _waiting, count);
    }

    /// <summary>How many response heads have come.</summary>
    public long Heard => Interlocked.Read(ref _heard);

    /// <summary>How many requests have ended without one.</summary>
    public long Missed => Interlocked.Read(ref _missed);

    /// <summary>A request begins to wait.</summary>
    /// <returns>What <see cref="End"/> takes.</returns>
    public Batch Begin()
    {
        var batch = _current;
        batch.Add(1);
        if (Volatile.Read(ref _onNext) is not null) Interlocked.Exchange(ref _onNext, null)?.Invoke();
        return batch;
    }

    /// <summary>A request waits no longer.</summary>
    /// <param name="batch">What <see cref="Begin"/> gave.</param>
    /// <param name="isHeard">Whether its head has come; null where only a connection was awaited, and is there.</param>
    public void End(Batch batch, bool? isHeard)
    {
        if (isHeard is { } heard) Interlocked.Increment(ref heard ? ref _heard : ref _missed);
        batch.Add(-1);
    }

    /// <summary>Ends the current batch, and returns it.</summary>
    public Batch EndBatch()
    {
        var ended = _current;
        _current = new();
        return ended;
    }

    /// <summary>Calls an action once, when the next request begins, or at once if one of the current batch waits.</summary>
    public void OnNext(Action? action)
    {
        Interlocked.Exchange(ref _onNext, action);
        if (_current.HasWaiting) Interlocked.Exchange(ref _onNext, null)?.Invoke();
    }
}
