using System.Collections.Concurrent;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>One limiter for each service of this site, and the orderly end of what is sent to them.</summary>
internal sealed class ServiceLimiters(TimeProvider time, CancellationToken closing)
{
    /// <summary>How long a drain waits until outcomes are recorded. That needs a majority, which may be away.</summary>
    internal const int RecordingTimeMaxMs = 5_000;

    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(10);

    private readonly ConcurrentDictionary<string, ServiceLimiter> _limiters = new(StringComparer.Ordinal);
    private volatile bool _isDraining;
    private int _unrecorded;

    public ServiceLimiter Of(string service) =>
        _limiters.GetOrAdd(service, static (_, all) => all.NewLimiter(), this);

    /// <summary>The services that keep failing changes, with commas between.</summary>
    public string Failing => string.Join(
        ',', _limiters.Where(static one => one.Value.Failures.IsFailing).Select(static one => one.Key).Order(StringComparer.Ordinal));

    /// <summary>Counts an attempt until the result is disposed of, for a protocol that records its outcome after the permit.</summary>
    public Permit KeepUntilRecorded()
    {
        Interlocked.Increment(ref _unrecorded);
        return new(() => Interlocked.Decrement(ref _unrecorded));
    }

    /// <summary>Begins no further attempt, and waits until those under way have ended and their outcomes are recorded.</summary>
    /// <remarks>The next start would repeat a request without a recorded outcome, or leave it in doubt.</remarks>
    /// <param name="attemptsTime">How long the attempts may take. They also get the time for recording, since this may be none.</param>
    /// <returns>False when the time has run out before that.</returns>
    public async Task<bool> DrainAsync(TimeSpan attemptsTime)
    {
        _isDraining = true;
        await WaitAsync(HasNoAttempt, attemptsTime);
        await WaitAsync(IsDrained, TimeSpan.FromMilliseconds(RecordingTimeMaxMs));
        return IsDrained();

        bool HasNoAttempt() => !_limiters.Values.Any(static limiter => limiter.HasGranted);

        bool IsDrained() => HasNoAttempt() && Volatile.Read(ref _unrecorded) == 0;
    }

    private ServiceLimiter NewLimiter() => new(time, closing) { IsDraining = () => _isDraining };

    private async Task WaitAsync(Func<bool> isOver, TimeSpan bound)
    {
        for (var begun = time.GetTimestamp(); !isOver() && time.GetElapsedTime(begun) < bound;)
            await Task.Delay(LookPause, time, CancellationToken.None);
    }
}
