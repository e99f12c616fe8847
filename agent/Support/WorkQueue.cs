namespace Cheops.Agent.Support;

/// <summary>How one attempt of a <see cref="WorkQueue{TKey}"/> ended.</summary>
internal enum WorkResult
{
    /// <summary>The key leaves the queue.</summary>
    Done,

    /// <summary>The work waits for something that is cheap to check: the key is attempted again at the next tick.</summary>
    Poll,

    /// <summary>The key is attempted again after its backoff.</summary>
    Retry,
}

/// <summary>
/// Background work by key, retried with backoff. A key has one attempt at a time. The queue has no timer: its owner calls
/// <see cref="Tick"/>, which starts the attempts that are due.
/// </summary>
/// <remarks>
/// An attempt that ends in an I/O error, a time-out or a cancellation counts as <see cref="WorkResult.Retry"/>.
/// <see cref="Tick"/> and <see cref="RunNowAsync"/> start attempts inline, so no caller may hold a lock.
/// </remarks>
internal sealed class WorkQueue<TKey>(Func<TKey, Task<WorkResult>> attempt, Backoff backoff, TimeProvider time)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, Item> _items = [];
    private long _sequence;
    private int _count;
    private Task _batch = Task.CompletedTask;

    private sealed class Item(TKey key)
    {
        public TKey Key => key;

        /// <summary>The place in the queue. A retry goes to the back, so that a failing key starves no other.</summary>
        public long Sequence { get; set; }

        public long PausedAt { get; set; }

        public int PauseMs { get; set; }

        /// <summary>Whether the key was added again during its attempt, which may have read the state before that.</summary>
        public bool IsDirty { get; set; }

        public bool IsHastened { get; set; }

        public Task<bool>? Running { get; set; }
    }

    /// <summary>Whether attempts of different keys may overlap. By default they run one after the other.</summary>
    public bool IsConcurrent { get; init; }

    /// <summary>Receives the I/O error, time-out or cancellation of each attempt that ends in one.</summary>
    public Action<TKey, Exception> OnError { get; init; } = static (_, _) => { };

    /// <summary>Receives any other exception, which nobody would see after a tick. The key is retried as after an error.</summary>
    public Action<Exception>? OnBug { get; init; }

    /// <summary>Whether no key is queued. Takes no lock.</summary>
    public bool IsEmpty => Volatile.Read(ref _count) == 0;

    /// <summary>The keys that are queued now.</summary>
    public TKey[] Keys()
    {
        lock (_gate) return Array.ConvertAll(Items(), static item => item.Key);
    }

    /// <summary>Queues a key. A key that is queued already keeps its pause.</summary>
    public void Add(TKey key, int delayMs = 0)
    {
        lock (_gate)
        {
            if (_items.TryGetValue(key, out var item)) item.IsDirty = true;
            else Insert(key, delayMs);
        }
    }

    /// <summary>Makes the queue hold exactly these keys. Known keys keep their pauses, and a running attempt is left to end.</summary>
    public void Sync(IEnumerable<TKey> keys, int delayMs = 0)
    {
        var wanted = new List<TKey>(keys);
        lock (_gate)
        {
            var kept = new HashSet<Item>();
            foreach (var key in wanted)
            {
                if (_items.TryGetValue(key, out var item)) kept.Add(item);
            }

            foreach (var item in Items())
            {
                if (item.Running is null && !kept.Contains(item)) Remove(item.Key);
            }

            foreach (var key in wanted)
            {
                if (!_items.ContainsKey(key)) Insert(key, delayMs);
            }
        }
    }

    /// <summary>Makes a queued key due now, and resets its backoff.</summary>
    public void Hasten(TKey key)
    {
        lock (_gate)
        {
            if (_items.TryGetValue(key, out var item)) (item.PauseMs, item.IsHastened) = (0, true);
        }
    }

    /// <summary>Whether a key has an attempt running.</summary>
    public bool IsRunning(TKey key)
    {
        lock (_gate) return _items.TryGetValue(key, out var item) && item.Running is not null;
    }

    /// <summary>Starts the attempts that are due, at most <paramref name="limit"/>, and does not wait for them.</summary>
    public void Tick(int limit = int.MaxValue)
    {
        if (IsEmpty || !_batch.IsCompleted) return;
        Item[] due;
        lock (_gate) due = [.. Items().Where(IsDue).OrderBy(static item => item.Sequence).Take(limit)];
        if (!IsConcurrent) _batch = RunSequentiallyAsync(due);
        else Array.ForEach(due, item => _ = RunNowAsync(item.Key));
    }

    /// <summary>Attempts a queued key without waiting for its pause, or joins its running attempt.</summary>
    /// <returns>Whether the work is done; true for a key that is not queued.</returns>
    public async Task<bool> RunNowAsync(TKey key)
    {
        var ended = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Item? item;
        Task<bool> running;
        lock (_gate)
        {
            if (!_items.TryGetValue(key, out item)) return true;
            if (item.Running is null) (item.Running, item.IsDirty, item.IsHastened) = (ended.Task, false, false);
            running = item.Running;
        }

        if (running != ended.Task) return await running;
        var result = WorkResult.Retry;
        try
        {
            result = await attempt(key);
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException or ObjectDisposedException)
        {
            OnError(key, e);
        }
        catch (Exception e) when (OnBug is not null)
        {
            OnBug(e);
        }
        finally
        {
            End(key, item, result);
            ended.SetResult(result == WorkResult.Done);
        }

        return result == WorkResult.Done;
    }

    // Queries run over items and not over keys: their code is then shared by all types of keys.
    private Item[] Items()
    {
        var items = new Item[_items.Count];
        _items.Values.CopyTo(items, 0);
        return items;
    }

    private bool IsDue(Item item) => item.Running is null && time.GetElapsedTime(item.PausedAt).TotalMilliseconds >= item.PauseMs;

    private async Task RunSequentiallyAsync(Item[] items)
    {
        foreach (var item in items) await RunNowAsync(item.Key).IgnoringErrors();
    }

    private void End(TKey key, Item item, WorkResult result)
    {
        lock (_gate)
        {
            (item.Running, item.Sequence, item.PausedAt) = (null, ++_sequence, time.GetTimestamp());
            item.PauseMs = result == WorkResult.Retry && !item.IsHastened ? backoff.After(item.PauseMs) : 0;
            if (result == WorkResult.Done && !item.IsDirty) Remove(key);
        }
    }

    private void Insert(TKey key, int delayMs)
    {
        _items[key] = new Item(key) { Sequence = ++_sequence, PausedAt = time.GetTimestamp(), PauseMs = delayMs };
        Volatile.Write(ref _count, _items.Count);
    }

    private void Remove(TKey key)
    {
        _items.Remove(key);
        Volatile.Write(ref _count, _items.Count);
    }
}
