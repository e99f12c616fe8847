using Cheops.Proto;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>The right to send to a service, until it is disposed of.</summary>
internal sealed class Permit(Action release) : IDisposable
{
    /// <inheritdoc/>
    public void Dispose() => release();
}

/// <summary>Limits how many operations are sent to one service at a time, and backs off while the service is unreachable.</summary>
/// <remarks>
/// There are two lanes, so that an operation with a waiting client never queues behind those that this site follows. Each lane grants
/// <see cref="Bounds.OperationsInFlightMax"/> permits at a time, first come, first served. While the service is unreachable, following
/// operations get one permit after each growing pause. Deciding operations are always sent, and also show when the service is back.
/// </remarks>
internal sealed class ServiceLimiter(TimeProvider time, CancellationToken closing)
{
    /// <summary>Time between two retries at a service that responds but does not execute operations.</summary>
    internal const int RetrySpacingMs = 5;

    private readonly Lock _gate = new();
    private readonly Lane _deciding = new();
    private readonly Lane _following = new();
    private string? _whyUnreachable;
    private int _pauseMs;
    private int _pauseNumber;
    private bool _isPausing;
    private long _nextRetryMs;

    /// <summary>Why the last request did not reach the service, for a person; null when it did.</summary>
    public string? WhyUnreachable
    {
        get
        {
            lock (_gate) return _whyUnreachable;
        }
    }

    public FailureStreak Failures { get; } = new(time);

    /// <summary>Whether an attempt is under way.</summary>
    public bool HasGranted
    {
        get
        {
            lock (_gate) return _deciding.Granted + _following.Granted > 0;
        }
    }

    /// <summary>Whether the agent is about to end, so that no further permit is granted.</summary>
    public Func<bool> IsDraining { get; init; } = static () => false;

    /// <summary>Waits for a permit for an operation whose client waits.</summary>
    /// <returns>Null when there was none within <see cref="Bounds.PermitWaitMaxMs"/>.</returns>
    public async Task<Permit?> AcquireDecidingAsync()
    {
        var permit = Enqueue(_deciding);
        try
        {
            if (!permit.IsCompleted) await permit.OrCancelled(TimeSpan.FromMilliseconds(Bounds.PermitWaitMaxMs), time, closing);
        }
        catch (TimeoutException)
        {
            if (TryDequeue(_deciding, permit)) return null;
        }

        return await permit;
    }

    /// <summary>Waits for a permit for an operation that no client waits for.</summary>
    public Task<Permit> AcquireFollowingAsync() => Enqueue(_following);

    /// <summary>Reports how a request ended, which shows whether the service is reachable.</summary>
    public void Report(ServiceReply reply)
    {
        lock (_gate)
        {
            var wasReachable = _whyUnreachable is null;
            _whyUnreachable = reply.Kind == ReplyKind.Unreachable ? reply.Detail : null;
            if (wasReachable == (_whyUnreachable is null)) return;
            if (wasReachable)
            {
                BeginPause(Bounds.FollowPauseMinMs);
                return;
            }

            // The new number makes the timer of the current pause obsolete.
            (_isPausing, _pauseNumber) = (false, _pauseNumber + 1);
            GrantPermits();
        }
    }

    /// <summary>
    /// Waits before an operation is retried: first for its own backoff, then for a slot among all retries. The slots keep very many
    /// retries from overloading the service.
    /// </summary>
    public async Task BackOffAsync(int backoffMs)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(backoffMs), time, closing);
        long remainingMs;
        lock (_gate)
        {
            var nowMs = (long)time.GetElapsedTime(0, time.GetTimestamp()).TotalMilliseconds;
            remainingMs = Math.Max(_nextRetryMs, nowMs) - nowMs;
            _nextRetryMs = nowMs + remainingMs + RetrySpacingMs;
        }

        if (remainingMs > 0) await Task.Delay(TimeSpan.FromMilliseconds(remainingMs), time, closing);
    }

    private Task<Permit> Enqueue(Lane lane)
    {
        var waiter = new TaskCompletionSource<Permit>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            lane.Waiters.AddLast(waiter);
            GrantPermits();
        }

        return waiter.Task;
    }

    // False when the permit was granted meanwhile.
    private bool TryDequeue(Lane lane, Task<Permit> permit)
    {
        lock (_gate) return lane.Waiters.FirstOrDefault(waiter => waiter.Task == permit) is { } queued && lane.Waiters.Remove(queued);
    }

    private void GrantPermits()
    {
        if (IsDraining()) return;
        while (_deciding.CanGrant) Grant(_deciding);
        while (_following.CanGrant && !_isPausing)
        {
            Grant(_following);

            // The pause counts from the start of an attempt, so that a slow attempt does not hold up the others until it ends.
            if (_whyUnreachable is not null) BeginPause(2 * _pauseMs);
        }
    }

    private void Grant(Lane lane)
    {
        var first = lane.Waiters.First!.Value;
        lane.Waiters.RemoveFirst();
        lane.Granted++;
        first.SetResult(new Permit(() => Release(lane)));
    }

    private void Release(Lane lane)
    {
        lock (_gate)
        {
            lane.Granted--;
            GrantPermits();
        }
    }

    private void BeginPause(int ms)
    {
        _pauseMs = Math.Min(ms, Bounds.FollowPauseMaxMs);
        _isPausing = true;
        _ = EndPauseAsync(++_pauseNumber);
    }

    private async Task EndPauseAsync(int number)
    {
        try
        {
            await Task.Delay(TimeSpan.FromMilliseconds(_pauseMs), time, closing);
        }
        catch (OperationCanceledException)
        {
            return;
        }

        lock (_gate)
        {
            if (number != _pauseNumber) return;
            _isPausing = false;
            GrantPermits();
        }
    }

    private sealed class Lane
    {
        public LinkedList<TaskCompletionSource<Permit>> Waiters { get; } = [];

        public int Granted { get; set; }

        public bool CanGrant => Waiters.Count > 0 && Granted < Bounds.OperationsInFlightMax;
    }
}
