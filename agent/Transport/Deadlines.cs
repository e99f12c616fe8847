using Cheops.Proto;

namespace Cheops.Agent.Transport;

/// <summary>
/// Time-outs for thousands of connections by one timer: each owner moves its own <see cref="Deadline"/>, and a sweep finds those that
/// have passed. Sweeps are at multiples of <see cref="Bounds.DeadlineSweepMs"/>, and only at those for which a deadline was armed.
/// </summary>
public sealed class Deadlines : IDisposable
{
    private readonly Lock _gate = new();
    private readonly List<Deadline> _all = [];
    private readonly TimeProvider _time;
    private readonly long _started;
    private readonly ITimer _timer;
    private long _sweepAtMs = long.MaxValue;

    /// <summary>Makes them.</summary>
    /// <param name="time">The clock.</param>
    public Deadlines(TimeProvider time)
    {
        (_time, _started) = (time, time.GetTimestamp());
        _timer = time.CreateTimer(static state => ((Deadlines)state!).Sweep(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Milliseconds since the start, rounded down to the last time at which a sweep can be.</summary>
    public long NowMs => ElapsedMs / Bounds.DeadlineSweepMs * Bounds.DeadlineSweepMs;

    /// <summary>For how long a sweep has been due; a watchdog sees from it that time-outs are kept.</summary>
    public TimeSpan Overdue => TimeSpan.FromMilliseconds(Math.Max(0, ElapsedMs - Volatile.Read(ref _sweepAtMs)));

    private long ElapsedMs => _time.GetElapsedTime(_started).Ticks / TimeSpan.TicksPerMillisecond;

    /// <summary>The clock.</summary>
    public TimeProvider Time => _time;

    /// <summary>Makes a deadline, not armed, whose passing calls <paramref name="passed"/> once for each arming.</summary>
    public Deadline Register(Action passed) => Add(passed);

    /// <summary>Makes a deadline, not armed, whose owner is told of its passing once for each arming.</summary>
    internal Deadline Register(ITimed owner) => Add(owner);

    private Deadline Add(object owner)
    {
        var deadline = new Deadline(this, owner);
        lock (_gate)
        {
            deadline.Index = _all.Count;
            _all.Add(deadline);
        }

        return deadline;
    }

    internal void Remove(Deadline deadline)
    {
        lock (_gate)
        {
            if (deadline.Index < 0) return;
            var last = _all[^1];
            _all[deadline.Index] = last;
            last.Index = deadline.Index;
            _all.RemoveAt(_all.Count - 1);
            deadline.Index = -1;
        }
    }

    /// <summary>Sees to it that there is a sweep as soon as some time has come.</summary>
    internal void SweepAt(long dueMs)
    {
        if (dueMs >= Volatile.Read(ref _sweepAtMs)) return;
        lock (_gate)
        {
            var atMs = (dueMs + Bounds.DeadlineSweepMs - 1) / Bounds.DeadlineSweepMs * Bounds.DeadlineSweepMs;
            if (atMs >= _sweepAtMs) return;
            _sweepAtMs = atMs;
            _timer.Change(TimeSpan.FromMilliseconds(Math.Max(1, atMs - ElapsedMs)), Timeout.InfiniteTimeSpan);
        }
    }

    private void Sweep()
    {
        List<Deadline>? passed = null;
        lock (_gate)
        {
            // Whoever arms a deadline that this sweep does not see any more finds no sweep planned.
            Interlocked.Exchange(ref _sweepAtMs, long.MaxValue);
            var (now, next) = (ElapsedMs, long.MaxValue);
            foreach (var deadline in _all)
            {
                if (deadline.TakeIfPassed(now)) (passed ??= []).Add(deadline);
                else next = Math.Min(next, deadline.DueMs);
            }

            if (next < long.MaxValue) SweepAt(Math.Max(next, now + 1));
        }

        if (passed is null) return;
        foreach (var deadline in passed) deadline.Passed();
    }

    /// <summary>Stops sweeping.</summary>
    public void Dispose() => _timer.Dispose();
}

/// <summary>Whoever has a deadline for all its life: thousands do, and a delegate for each would cost more than the deadline.</summary>
internal interface ITimed
{
    /// <summary>The deadline has passed.</summary>
    void OnDeadline();
}

/// <summary>One owner's time-out. Moving it takes no lock.</summary>
public sealed class Deadline : IDisposable
{
    private readonly Deadlines _deadlines;

    // An ITimed, or an Action.
    private readonly object _owner;
    private long _dueMs = long.MaxValue;
    private int _boundMs;

    internal Deadline(Deadlines deadlines, object owner)
    {
        _deadlines = deadlines;
        _owner = owner;
    }

    internal int Index { get; set; }

    internal long DueMs => Volatile.Read(ref _dueMs);

    /// <summary>Puts the deadline off for as long as it needs time; null where no other site is waited for.</summary>
    internal ILine? Line { get; set; }

    internal void Passed()
    {
        if (_owner is ITimed timed) timed.OnDeadline();
        else ((Action)_owner)();
    }

    /// <summary>
    /// Sets the deadline to <paramref name="ms"/> from now, instead of what it was. It passes not before, and at most
    /// two sweeps after.
    /// </summary>
    public void Arm(int ms)
    {
        _boundMs = ms;
        var dueMs = _deadlines.NowMs + Bounds.DeadlineSweepMs + ms;
        Interlocked.Exchange(ref _dueMs, dueMs);
        _deadlines.SweepAt(dueMs);
    }

    /// <summary>Takes the deadline away.</summary>
    public void Disarm() => Volatile.Write(ref _dueMs, long.MaxValue);

    internal bool TakeIfPassed(long nowMs)
    {
        var due = Volatile.Read(ref _dueMs);
        if (due > nowMs || Line?.NeedsTime(_boundMs, nowMs - due + _boundMs) == true) return false;

        // Only the deadline that was seen is taken: the owner may have moved it meanwhile.
        return Interlocked.CompareExchange(ref _dueMs, long.MaxValue, due) == due;
    }

    /// <summary>Ends it.</summary>
    public void Dispose() => _deadlines.Remove(this);
}
