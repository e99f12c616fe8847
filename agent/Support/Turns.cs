using Cheops.Proto;

namespace Cheops.Agent.Support;

/// <summary>What <see cref="Turns{TKey}"/> has granted, until it is disposed of.</summary>
internal sealed class Turn(Action end) : IDisposable
{
    /// <summary>Whether other work had the key when this asked for it.</summary>
    public bool HasWaited { get; init; }

    /// <inheritdoc/>
    public void Dispose() => end();
}

/// <summary>An asynchronous lock for each key. Work gets a key's turn in the order in which it has asked.</summary>
/// <param name="gate">Guards the turns. An owner passes its own lock, so that its state and the turns change together.</param>
/// <param name="onEnded">Runs under that lock whenever a key's turn has ended.</param>
internal sealed class Turns<TKey>(Lock gate, Action<TKey>? onEnded = null)
    where TKey : notnull
{
    // For each key that is taken: completes when the last work that has asked for it is done.
    private readonly Dictionary<TKey, Task> _last = [];
    private readonly List<Hold> _holds = [];

    public Turns()
        : this(new Lock())
    {
    }

    private sealed record Hold(Func<TKey, bool> Covers, Task Ended);

    /// <summary>Whether any work has a key's turn, or is queued for it.</summary>
    public bool IsTaken(TKey key)
    {
        lock (gate) return _last.ContainsKey(key);
    }

    /// <summary>Waits until all work that has asked before is done with a key.</summary>
    public async Task<Turn> TakeAsync(TKey key, CancellationToken cancellation)
    {
        var done = NewSignal();
        Task? before;
        while (TryEnqueue(key, done.Task, out before) is { } hold) await hold.Ended.OrCancelled(cancellation);

        try
        {
            if (before is not null) await before.OrCancelled(cancellation);
            return new(() => End(key, done)) { HasWaited = before is not null };
        }
        catch (OperationCanceledException)
        {
            _ = PassOnAsync();
            throw;
        }

        // The work behind a cancelled one must still wait for the work before it.
        async Task PassOnAsync()
        {
            await before!;
            End(key, done);
        }
    }

    /// <summary>Waits for the turns of some keys, and grants no more of them until the result is disposed of, also for new keys.</summary>
    public async Task<Turn> HoldAsync(Func<TKey, bool> covers)
    {
        var ended = NewSignal();
        var hold = new Hold(covers, ended.Task);
        lock (gate) _holds.Add(hold);
        while (LastOfAny(covers) is { } turn) await turn;
        return new(() =>
        {
            lock (gate) _holds.Remove(hold);
            ended.SetResult();
        });
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Returns the hold that keeps the work out of the queue; null when it is queued.
    private Hold? TryEnqueue(TKey key, Task done, out Task? before)
    {
        lock (gate)
        {
            before = _last.GetValueOrDefault(key);
            var hold = _holds.Find(one => one.Covers(key));
            if (hold is null) _last[key] = done;
            return hold;
        }
    }

    private Task? LastOfAny(Func<TKey, bool> covers)
    {
        lock (gate) return _last.FirstOrDefault(taken => covers(taken.Key)).Value;
    }

    private void End(TKey key, TaskCompletionSource done)
    {
        lock (gate)
        {
            if (_last[key] == done.Task) _last.Remove(key);
            done.SetResult();
            onEnded?.Invoke(key);
        }
    }
}
