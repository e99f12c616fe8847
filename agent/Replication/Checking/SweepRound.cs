using Cheops.Agent.Replication.Index;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>The way of a sweep through one service's replicants. It holds only the next of them in memory.</summary>
internal sealed class SweepRound(string service, SweepOrder order, TimeProvider time)
{
    /// <summary>Most replicants that one scan of the table yields.</summary>
    internal const int WindowMax = 2_048;

    private List<SweepPlace> _window = [];
    private int _next;
    private ulong? _start;
    private ulong _from;
    private bool _isLastWindow;
    private long _scannedAt;
    private int _keptMs;

    public string Service => service;

    /// <summary>The replicants that the last whole round has had; null before the first.</summary>
    public int? LastCount { get; private set; }

    /// <summary>When that round has ended.</summary>
    public DateTimeOffset EndedAt { get; private set; }

    /// <summary>The replicants that this round has had so far.</summary>
    public int Count { get; private set; }

    /// <summary>The service has not responded for the last replicant, so that does not count.</summary>
    public void Miss() => Count--;

    /// <summary>Begins a whole round where the sweep is now.</summary>
    public void Restart()
    {
        if (_next > 0) _start = unchecked(_start + _window[_next - 1].Distance + 1);
        (_window, _next, _from, _isLastWindow, Count) = ([], 0, 0, false, 0);
    }

    /// <summary>The next replicant; null at the end of a round, after which the next one begins.</summary>
    /// <exception cref="IOException">The table cannot be read.</exception>
    public ReplicantKey? Next()
    {
        if (_next == _window.Count && !_isLastWindow) Scan();
        if (_next < _window.Count)
        {
            Count++;
            return _window[_next++].Key;
        }

        (LastCount, EndedAt, Count) = (Count, time.GetUtcNow(), 0);

        // A service with few replicants beside one with very many must not have the table scanned for each of its rounds.
        if (_from == 0 && time.GetElapsedTime(_scannedAt).TotalMilliseconds < _keptMs) _next = 0;
        else (_window, _next, _from, _isLastWindow) = ([], 0, 0, false);
        return null;
    }

    private void Scan()
    {
        _start ??= order.PositionOf(service);
        if (_window is [.., var last])
        {
            _from = last.Distance + 1;
            order.Save(service, unchecked(_start.Value + _from));
        }

        (_window, _next) = (order.Next(service, _start.Value, _from, WindowMax, out var scanned), 0);
        (_isLastWindow, _scannedAt, _keptMs) = (_window.Count < WindowMax, time.GetTimestamp(), scanned > WindowMax ? scanned : 0);
    }
}
