namespace Cheops.Agent.Hosting.Lifecycle;

/// <summary>
/// The system's clock with coarse timers. All that are due at one beat run on one thread, one after the other, so a beat is one wake-up.
/// A timer of the framework wakes four threads.
/// </summary>
/// <param name="beat">Timers fire at the nearest multiple of this, but not at once.</param>
/// <param name="name">The thread's name. It starts with the first timer.</param>
internal sealed class Metronome(TimeSpan beat, string name) : TimeProvider
{
    private readonly List<CoarseTimer> _armed = [];
    private readonly long _started = System.GetTimestamp();
    private Thread? _thread;

    // The callback that the thread is in, and the one that it was in at the last look.
    private Task? _running, _runningBefore;

    // The beat until which the thread sleeps; 0 while it is awake.
    private long _awaitedBeat;

    private TimeSpan Now => GetElapsedTime(_started);

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new CoarseTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Goes on in a new thread if a callback has been running since the last call. Its timer rests until it returns.</summary>
    public void LeaveBlockedThread()
    {
        lock (_armed)
        {
            if (_running is { IsCompleted: false } && _running == _runningBefore) StartThread();
            _runningBefore = _running;
        }
    }

    private void StartThread()
    {
        _running = null;
        (_thread = new Thread(Run) { IsBackground = true, Name = name }).UnsafeStart();
    }

    private void Arm(CoarseTimer timer, TimeSpan due)
    {
        (timer.Due, timer.Beat) = (due, Math.Max((long)Math.Round(due / beat), (long)(Now / beat) + 1));
        _armed.Add(timer);
        if (timer.Beat < _awaitedBeat) Monitor.Pulse(_armed);
        if (_thread is null) StartThread();
    }

    private void Run()
    {
        while (RunNext())
        {
            // Until another thread has taken over.
        }
    }

    // Apart from the loop, whose frame would keep the last timer alive while it waits.
    private bool RunNext()
    {
        CoarseTimer? timer;
        lock (_armed)
        {
            if (_thread != Thread.CurrentThread) return false;
            while ((timer = _armed.MinBy(static one => one.Beat)) is null || timer.Beat * beat > Now)
            {
                _awaitedBeat = timer?.Beat ?? long.MaxValue;
                var ms = timer is null ? Timeout.Infinite : Math.Max(0, (int)((timer.Beat * beat) - Now).TotalMilliseconds) + 1;
                Monitor.Wait(_armed, ms);
            }

            _awaitedBeat = 0;
            _armed.Remove(timer);

            // Periods that have passed meanwhile are not made up for.
            if (timer.Period > TimeSpan.Zero) Arm(timer, timer.Due + timer.Period > Now ? timer.Due + timer.Period : Now + timer.Period);
            if (timer.Running is { Task.IsCompleted: false })
            {
                if (timer.Period <= TimeSpan.Zero) Arm(timer, Now);
                return true;
            }

            timer.Running = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _running = timer.Running.Task;
        }

        timer.Callback();
        timer.Running.SetResult();
        return true;
    }

    private sealed class CoarseTimer(Metronome metronome, Action callback) : ITimer
    {
        private bool _isDisposed;

        public Action Callback => callback;

        public TimeSpan Due { get; set; }

        public long Beat { get; set; }

        public TimeSpan Period { get; private set; }

        /// <summary>Completes when the last callback has returned; null before the first.</summary>
        public TaskCompletionSource? Running { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (metronome._armed)
            {
                metronome._armed.Remove(this);
                Period = period;
                if (!_isDisposed && dueTime != Timeout.InfiniteTimeSpan) metronome.Arm(this, metronome.Now + dueTime);
                return !_isDisposed;
            }
        }

        public void Dispose()
        {
            lock (metronome._armed)
            {
                _isDisposed = true;
                metronome._armed.Remove(this);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return new(Running?.Task ?? Task.CompletedTask);
        }
    }
}
