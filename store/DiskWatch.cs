using System.Collections.Immutable;
using Cheops.Proto;

namespace Cheops.Store;

/// <summary>
/// Finds the state of a site's disk from the writes that the agent makes anyway. It writes nothing, and its timer runs only while something
/// is written or the disk is full.
/// </summary>
public sealed class DiskWatch : IDiskHealth, IDisposable
{
    /// <summary>A disk is stalled when a write has waited this long, and no sync has ended meanwhile.</summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromSeconds(5);

    /// <summary>A disk is slow when a write has waited this long, and until a sync begins and ends between two ticks.</summary>
    public static readonly TimeSpan SlowTime = TimeSpan.FromSeconds(1);

    /// <summary>A full disk works again when it has had room for this long. The log frees and takes the last room by turns.</summary>
    public static readonly TimeSpan RoomTime = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    private readonly DiskWrites _writes;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private ImmutableArray<Func<DiskState>> _stores = [];
    private volatile DiskState _state;
#pragma warning disable CA2213 // It has no timer, and abandoned writes still ask for its token.
    private volatile CancellationTokenSource _stall = new();
#pragma warning restore CA2213
    private int _isTicking;

    // Only the tick uses these, and one tick runs at a time.
    private (long Begun, long Oldest, long Syncs) _seen;
    private long _tickedAt;
    private TimeSpan _waited;
    private TimeSpan _roomLeftToProve;
    private bool _isStalled;
    private bool _wasWaiting;
    private bool _isSlow;
    private bool _hasStoreFailed;

    /// <summary>Begins to watch.</summary>
    public DiskWatch(DiskWrites writes, TimeProvider time)
    {
        (_writes, _time) = (writes, time);
        _timer = time.CreateTimer(static watch => ((DiskWatch)watch!).OnTick(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        writes.Began += Wake;
    }

    /// <inheritdoc/>
    public DiskState State => _state;

    /// <inheritdoc/>
    public event Action? Changed;

    /// <inheritdoc/>
    public CancellationToken Stalled => _stall.Token;

    /// <summary>Raised when the disk becomes slow (true) or ceases to be, with no lock held. A slow disk is a working one.</summary>
    public event Action<bool>? SlownessChanged;

    /// <summary>Told true at each tick while a write keeps its thread for long, and false once afterwards.</summary>
    public Action<bool>? Waiting { get; init; }

    /// <summary>Adds a store that knows when it is full or has failed.</summary>
    /// <param name="state">Returns that, without waiting for the disk.</param>
    public void Add(Func<DiskState> state)
    {
        ImmutableInterlocked.Update(ref _stores, stores => stores.Add(state));
        Wake();
    }

    /// <summary>Has the state looked at soon. Every write does that.</summary>
    public void Wake()
    {
        if (Interlocked.Exchange(ref _isTicking, 1) == 0) TickLater();
    }

    private void TickLater()
    {
        _tickedAt = _time.GetTimestamp();
        _timer.Change(Tick, Timeout.InfiniteTimeSpan);
    }

    private void OnTick()
    {
        // A tick that comes late shows that the agent was paused or starved, and its writing thread with it.
        var passed = TimeSpan.FromTicks(Math.Min(_time.GetElapsedTime(_tickedAt).Ticks, 2 * Tick.Ticks));
        var now = _writes.Now;
        var isQuiet = now == _seen && now.Oldest == 0;
        var hasSyncedQuickly = _writes.NewestSynced > _seen.Begun;
        JudgeWrites(now, passed);
        TellDelays(hasSyncedQuickly);
        var hadStoreFailed = _hasStoreFailed;
        var state = Judge(passed);

        // What waits for a store that has just failed would wait for ever. Later writes get that store's error at once.
        var endsWaits = _isStalled || _hasStoreFailed != hadStoreFailed;
        var stall = endsWaits ? _stall : null;
        if (!_isStalled && (endsWaits || _stall.IsCancellationRequested)) _stall = new();
        if (state != _state)
        {
            _state = state;
            Changed?.Invoke();
        }

        if (!isQuiet || endsWaits || state is DiskState.Full or DiskState.Stalled)
        {
            // Whoever is woken goes on in this thread, and may block.
            TickLater();
            stall?.Cancel();
            return;
        }

        Interlocked.Exchange(ref _isTicking, 0);
        if (_writes.Now != now) Wake();
    }

    private void TellDelays(bool hasSyncedQuickly)
    {
        if (_isSlow ? hasSyncedQuickly : _waited >= SlowTime) SlownessChanged?.Invoke(_isSlow = !_isSlow);
        var isWaiting = _isStalled || _waited >= Tick;
        if (isWaiting || _wasWaiting) Waiting?.Invoke(_wasWaiting = isWaiting);
    }

    private void JudgeWrites((long Begun, long Oldest, long Syncs) now, TimeSpan passed)
    {
        var hasMoved = now.Oldest == 0 || now.Oldest != _seen.Oldest || now.Syncs != _seen.Syncs;

        // A disk whose every write takes too long stays stalled between them.
        if (hasMoved && (now.Oldest == 0 || _waited < StallTime)) _isStalled = false;
        _waited = hasMoved ? TimeSpan.Zero : _waited + passed;
        _isStalled |= _waited >= StallTime;
        _seen = now;
    }

    private DiskState Judge(TimeSpan passed)
    {
        var worst = DiskState.Working;
        foreach (var store in _stores) worst = (DiskState)Math.Max((int)worst, (int)store());
        _hasStoreFailed |= worst == DiskState.Failed;
        if (_writes.HasLastSyncFailed) worst = DiskState.Failed;
        if (worst == DiskState.Full) _roomLeftToProve = RoomTime;
        else if (_roomLeftToProve > TimeSpan.Zero) _roomLeftToProve -= passed;
        return worst == DiskState.Failed ? worst
            : _isStalled ? DiskState.Stalled
            : _roomLeftToProve > TimeSpan.Zero ? DiskState.Full
            : DiskState.Working;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _writes.Began -= Wake;
        _timer.Dispose();
    }
}
