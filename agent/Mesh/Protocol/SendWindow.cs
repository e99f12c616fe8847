using Cheops.Proto;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// How much may be in flight on a link, on both lanes together: what the line delivers in a round trip plus a short queue. Everything else
/// waits in the agent, where urgent frames can overtake it. Guarded by the link's lock.
/// </summary>
/// <remarks>
/// A link yields to other traffic on its line. While that keeps the queue at a second or more, the link carries about 4 KiB per round trip.
/// </remarks>
internal sealed class SendWindow
{
    /// <summary>Smallest window of a link.</summary>
    private const int LinkWindowSizeMin = 2 * StreamChunkSizeMin;

    /// <summary>A window up to this size shrinks only for a queue of <see cref="LineQueueMaxMs"/>.</summary>
    private const int LinkWindowSmallSize = 2 * StreamChunkSizeMax;

    /// <summary>Largest window of a link.</summary>
    private const int LinkWindowSizeMax = 8 * 1024 * 1024;

    /// <summary>A link may fill the queue of its line for one round trip, and at least for this long.</summary>
    private const int LineQueueMinMs = 50;

    /// <summary>And at most for this long.</summary>
    private const int LineQueueMaxMs = 300;

    /// <summary>How long a line's rate and distance are believed without being measured again.</summary>
    internal const int LineMeasureKeptMs = 30_000;

    /// <summary>Largest piece of a stream in one frame.</summary>
    internal const int StreamChunkSizeMax = 64 * 1024;

    /// <summary>The same on the slowest lines: an eighth of a second at 128 kbit/s.</summary>
    internal const int StreamChunkSizeMin = 2 * 1024;

    private const long QueueMinUs = LineQueueMinMs * 1000L;
    private const long QueueMaxUs = LineQueueMaxMs * 1000L;
    private const long KeptUs = LineMeasureKeptMs * 1000L;
    private const int GrowthMax = 4;

    private readonly Queue<Flight>[] _flights = [new(), new()];
    private readonly long[] _movedUs = new long[2];
    private readonly long[] _inFlight = new long[Outgoing.ClassCount];
    private long _total;
    private long _large;
    private long _delivered;
    private long _lastUs;
    private long _lastAtUs;
    private long _peerLoadedUs = -KeptUs;

    // The round trip of the empty line: of late, and the least of all.
    private long _emptyUs = int.MaxValue;
    private long _leastUs = int.MaxValue;
    private long _emptyAtUs = -KeptUs;

    private sealed class Flight
    {
        public required ulong Sequence { get; init; }

        public required TrafficClass Class { get; init; }

        public required int Bytes { get; init; }

        public required long SentUs { get; init; }

        public required long DeliveredBefore { get; init; }

        public required bool MeasuresEmptyLine { get; init; }
    }

    /// <summary>Bytes that may be in flight.</summary>
    public long Size { get; private set; } = Bounds.LinkWindowStartSize;

    /// <summary>Bytes that wait for their acknowledgement.</summary>
    public long InFlight => _total;

    /// <summary>The largest piece in one frame: nothing overtakes a frame that is on the line.</summary>
    public int PieceSize => (int)Math.Clamp(Size / 8, StreamChunkSizeMin, StreamChunkSizeMax);

    /// <summary>What a frame takes of the window.</summary>
    public static int CostOf(int payloadSize) => payloadSize + Bounds.FrameCost;

    /// <summary>How long the last acknowledgement took; 0 when that is too long ago to tell of the queue.</summary>
    public long DelayUs(long now) => now - _lastAtUs < 4 * _lastUs ? _lastUs : 0;

    /// <summary>For how long a lane has owed an acknowledgement without getting any.</summary>
    public long StalledUs(LinkLane lane, long now) => _flights[(int)lane].Count == 0 ? 0 : now - _movedUs[(int)lane];

    /// <summary>Whether a frame up to <paramref name="sequence"/> waits for its acknowledgement.</summary>
    public bool Awaits(LinkLane lane, ulong sequence) => _flights[(int)lane].TryPeek(out var first) && first.Sequence <= sequence;

    /// <summary>Whether a frame may go. Each class has a quarter of the window for sure, so none waits for another.</summary>
    public bool HasRoom(TrafficClass kind, long now)
    {
        // The route may have become longer. Only an empty line tells that from a queue.
        if (IsLarge(kind) && _large > 0 && now - _emptyAtUs >= KeptUs) return false;
        return _total < Size || _inFlight[(int)kind] < Size / 4;
    }

    /// <summary>Starts small again after a long pause: the line may be another one by now.</summary>
    public void Age(long now)
    {
        if (_total == 0 && now - _lastAtUs >= KeptUs) Size = Math.Min(Size, Bounds.LinkWindowStartSize);
    }

    /// <summary>The peer sends under its own window too.</summary>
    public void OnPeerLoad(long now) => _peerLoadedUs = now;

    /// <summary>Notes a frame that the peer will acknowledge.</summary>
    public void OnSent(LinkLane lane, ulong sequence, TrafficClass kind, int bytes, long now)
    {
        var measures = _large == 0 && now - _emptyAtUs >= KeptUs;
        if (measures) _emptyAtUs = now;
        if (_flights[(int)lane].Count == 0) _movedUs[(int)lane] = now;
        _flights[(int)lane].Enqueue(new Flight
        {
            Sequence = sequence,
            Class = kind,
            Bytes = bytes,
            SentUs = now,
            DeliveredBefore = _delivered,
            MeasuresEmptyLine = measures,
        });
        Count(kind, bytes);
    }

    /// <summary>The peer has everything up to a sequence. Its acknowledgement was queued for <paramref name="lateUs"/>.</summary>
    /// <returns>Whether that is news.</returns>
    public bool OnAcknowledged(LinkLane lane, ulong upTo, long lateUs, long now)
    {
        Flight? last = null;
        while (Awaits(lane, upTo))
        {
            last = _flights[(int)lane].Dequeue();
            Count(last.Class, -last.Bytes);
            _delivered += last.Bytes;

            // The bound keeps links that share a line from taking each other's queues for distance, more and more.
            if (last.MeasuresEmptyLine) _emptyUs = _leastUs + (2 * QueueMaxUs);
        }

        if (last is null) return false;
        (_movedUs[(int)lane], _lastAtUs, _lastUs) = (now, now, Math.Max(1, now - last.SentUs));
        Adapt(_delivered - last.DeliveredBefore, Math.Max(0, _lastUs - lateUs), now);
        return true;
    }

    private static bool IsLarge(TrafficClass kind) => kind > TrafficClass.SmallBulk;

    private void Count(TrafficClass kind, int bytes)
    {
        _inFlight[(int)kind] += bytes;
        _total += bytes;
        if (IsLarge(kind)) _large += bytes;
    }

    private void Adapt(long delivered, long tookUs, long now)
    {
        (_emptyUs, _leastUs) = (Math.Min(_emptyUs, tookUs), Math.Min(_leastUs, tookUs));
        var queuedUs = tookUs - _emptyUs;
        var allowedUs = Math.Clamp(_emptyUs, QueueMinUs, QueueMaxUs);
        if (queuedUs < allowedUs / 4) (allowedUs, _emptyAtUs) = (Math.Max(QueueMaxUs, _emptyUs), now);

        // The window makes up for a queue on the way back. If both ends did so for each other's queues, these would grow without end.
        var backUs = now - _peerLoadedUs > 2 * _lastUs ? _lastUs - tookUs : Math.Min(_lastUs - tookUs, QueueMaxUs / 2);

        // A small window tolerates the longest queue, or jitter and other traffic would leave nothing of it.
        var fitting = Math.Max(DeliveredWith(allowedUs), Math.Min(LinkWindowSmallSize, DeliveredWith(QueueMaxUs)));

        // Without a queue, a low rate only shows that there was little to send.
        var size = fitting < delivered ? Math.Min(Size, fitting) : Math.Max(Size, Math.Min(fitting, GrowthMax * delivered));
        Size = Math.Clamp(size, LinkWindowSizeMin, LinkWindowSizeMax);

        long DeliveredWith(long queueUs) => delivered * (_emptyUs + backUs + queueUs) / _lastUs;
    }
}
