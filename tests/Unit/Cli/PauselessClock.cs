using Cheops.Proto;

namespace Cheops.Tests.Unit.Cli;

/// <summary>
/// The clock of a command that talks to a real socket. It stands still while a request is under way, so no busy machine makes one time
/// out. Any pause between two requests is over at once.
/// </summary>
internal sealed class PauselessClock : TimeProvider
{
    // No pause of a test is as long as the least time limit of a request.
    private static readonly TimeSpan RequestLimitMin = TimeSpan.FromMilliseconds(Bounds.ApiTimeMaxMs);

    private readonly Lock _gate = new();
    private int _requests;
    private bool _runsOn;
    private Action? _held;
    private long _now;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Interlocked.Read(ref _now);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime >= RequestLimitMin)
        {
            Interlocked.Increment(ref _requests);
            return new Timer(() => Interlocked.Decrement(ref _requests));
        }

        lock (_gate)
        {
            if (Volatile.Read(ref _requests) > 0 && !_runsOn)
            {
                _held = Fire;
                return new Timer(static () => { });
            }
        }

        Fire();
        return new Timer(static () => { });

        void Fire()
        {
            Assert.True(Interlocked.Add(ref _now, dueTime.Ticks) < TimeSpan.TicksPerHour, "the command waits for ever");
            callback(state);
        }
    }

    /// <summary>From now on time passes also for a command that waits for a response.</summary>
    public void RunOn()
    {
        lock (_gate) _runsOn = true;
        _held?.Invoke();
    }

    private sealed class Timer(Action disposed) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => disposed();

        public ValueTask DisposeAsync()
        {
            disposed();
            return default;
        }
    }
}
