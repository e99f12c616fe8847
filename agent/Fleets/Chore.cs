using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>One piece of background work of a fleet, which runs when it is asked for, and again until it is done.</summary>
internal sealed class Chore
{
    /// <summary>The pauses after an attempt that has come to nothing.</summary>
    private static readonly Backoff Pauses = new(1_000, 300_000);

    private readonly WorkQueue<Chore> _queue;
    private volatile Task _last = Task.CompletedTask;
    private string _told = "";

    public Chore(FleetParts parts, string name, Func<Task<WorkResult>> work)
    {
        _queue = new(_ => Begin(), Pauses, parts.Time)
        {
            OnError = (_, error) => Warn(error.Message),
            OnBug = bug => Warn(Quotes.TraceOf(bug)),
        };

        Task<WorkResult> Begin()
        {
            parts.Closing.ThrowIfCancellationRequested();
            var running = RunAsync();
            _last = running;
            return running;
        }

        async Task<WorkResult> RunAsync()
        {
            await Scheduling.Yield();
            var result = await work();
            _told = "";
            return result;
        }

        void Warn(string error)
        {
            if (!parts.Closing.IsCancellationRequested && error != _told)
                parts.Warn($"{name} has failed, and will be retried: {_told = error}");
        }
    }

    public bool IsIdle => _queue.IsEmpty;

    /// <summary>Completes when the last attempt has ended.</summary>
    public Task Ended => Task.WhenAny(_last);

    /// <summary>Has it run at the next tick, also if it pauses or runs now.</summary>
    public void Request()
    {
        _queue.Add(this);
        _queue.Hasten(this);
    }

    /// <summary>Has it run once more, also if it runs now, but no earlier than its pause ends.</summary>
    public void Enqueue() => _queue.Add(this);

    public void Tick() => _queue.Tick();

    /// <summary>Runs an attempt that begins after the call.</summary>
    public async Task RunNowAsync()
    {
        if (_queue.IsRunning(this)) await _queue.RunNowAsync(this);
        Request();
        await _queue.RunNowAsync(this);
    }
}
