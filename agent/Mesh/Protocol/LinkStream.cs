using System.Buffers.Binary;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// One stream over a link, as the transport of a channel. All its state is guarded by the link's lock; what it waits
/// for is signalled.
/// </summary>
internal sealed class LinkStream : ByteTransport, ILine
{
    /// <summary>The least round trip at which an opening gives credit for its response, beyond the first window.</summary>
    private const int StreamAdvanceFromMs = 5;

    /// <summary>How long an opening is worth carrying out.</summary>
    internal const int OpenTimeMaxMs = 5_000;

    private readonly LinkSession _link;
    private readonly ReceiveBuffer _received;
    private ReceiveWindow _window;
    private byte[]? _opening;
    private Outgoing? _writing;
    private TaskCompletionSource? _readable;
    private TaskCompletionSource? _writable;
    private TaskCompletionSource? _reset;
    private long _sent;
    private long _limit = Bounds.StreamWindowStartSize;
    private long _sentUs;
    private long _receivedUs;
    private ulong _bulkSequence;

    // Bytes written since the last pause.
    private long _burst;
    private bool _ended;
    private (LinkError Error, string Detail)? _failure;

    /// <summary>Makes a stream.</summary>
    /// <param name="link">The link.</param>
    /// <param name="id">Its number; 0 for one that is to be opened from here.</param>
    /// <param name="opening">What opens it at the peer; null when the peer opened it.</param>
    public LinkStream(LinkSession link, ulong id, StreamHead? opening)
    {
        _link = link;
        _received = new ReceiveBuffer(link.Budget);
        _window = new ReceiveWindow(link.Budget);
        Id = id;
        if (opening is null) return;
        var head = opening.Encode();
        _opening = new byte[4 + head.Length];
        BinaryPrimitives.WriteInt32LittleEndian(_opening, head.Length);
        head.CopyTo(_opening.AsMemory(4));
    }

    /// <summary>Its number on the link; 0 until the frame that opens it goes, since numbers must go in order.</summary>
    public ulong Id { get; set; }

    /// <summary>The token of the message that has its opening; 0 for none.</summary>
    public ulong Token { get; set; }

    public override bool IsQuiet => _received.Readable == 0;

    private bool IsOver => _ended && _received.IsFinished;

    public bool NeedsTime(long boundMs, long waitedMs)
    {
        lock (_link.Gate)
        {
            if (_failure is not null || IsOver) return false;

            // A link that stops moving ends its streams by itself.
            if (_writing is not null || _link.Queues.Window.Awaits(LinkLane.Bulk, _bulkSequence)) return true;
            var now = _link.NowUs;
            return Math.Min(waitedMs, (now - Math.Max(_sentUs, _receivedUs)) / 1000) < boundMs + (_link.PatienceUs(now) / 1000);
        }
    }

    // ---- receiving --------------------------------------------------------------------------------------------

    public override async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
    {
        if (_opening is not null) await SendAsync(ReadOnlyMemory<byte>.Empty);
        int count;
        while (TryRead(buffer.Span, out count) is { } wait) await wait;
        _link.Flush();
        return count;
    }

    private Task? TryRead(Span<byte> buffer, out int count)
    {
        count = 0;
        lock (_link.Gate)
        {
            if (_received.Readable == 0)
            {
                Throw();
                return _received.IsFinished ? null : (_readable ??= NewSignal()).Task;
            }

            if (buffer.IsEmpty) return null;
            count = _received.Read(buffer);
            if (IsOver) _link.Forget(this);
            var now = _link.NowUs;
            if (!_received.IsEnded && _failure is null && _window.Renew(_received.Consumed, _link.RoundTripUs, now))
                _link.Write(LinkLane.Control, new Frame { Kind = FrameKind.Credit, Stream = Id, Offset = (ulong)_window.Limit }, now);
            return null;
        }
    }

    /// <summary>Returns the credit that goes with the opening; 0 for none. Called with the lock held.</summary>
    public long GiveFirstCredit()
    {
        if (!_link.PeerPaces || _link.RoundTripUs < StreamAdvanceFromMs * 1000L) return 0;
        _window.Advance();
        return _window.Limit;
    }

    /// <summary>Takes a piece from the peer. Called with the lock held.</summary>
    public PieceVerdict OnData(LinkLane lane, long offset, ReadOnlySpan<byte> piece, bool end, long now)
    {
        var verdict = _received.Add(lane, offset, piece, end, _window.Limit);
        if (!piece.IsEmpty) _receivedUs = now;
        if (IsOver) _link.Forget(this);
        Signal(ref _readable);
        return verdict;
    }

    // ---- sending ----------------------------------------------------------------------------------------------

    public override ValueTask SendAsync(ReadOnlyMemory<byte> data) => WriteAsync(data, ends: false);

    public override ValueTask EndSendAsync() => WriteAsync(default, ends: true);

    private async ValueTask WriteAsync(ReadOnlyMemory<byte> data, bool ends)
    {
        while (true)
        {
            var wait = TryWrite(ref data, ends);
            _link.Flush();
            if (wait is null) return;
            await wait;
        }
    }

    // Returns what to wait for: credit, or a turn on the link. Null when everything is in frames.
    private Task? TryWrite(ref ReadOnlyMemory<byte> data, bool ends)
    {
        lock (_link.Gate)
        {
            Throw();
            if (_ended && !data.IsEmpty) throw new IOException("the stream's sending direction has ended");
            while (_writing is null)
            {
                var isEnd = data.IsEmpty && _opening is null;
                if (isEnd && (!ends || _ended)) return null;
                var count = (int)Math.Min(
                    data.Length, (_sent < Bounds.StreamControlSizeMax ? Bounds.StreamControlSizeMax : _limit) - _sent);
                if (count == 0 && !data.IsEmpty) break;
                Queue(data[..count], isEnd);
                data = data[count..];
            }

            return (_writable ??= NewSignal()).Task;
        }
    }

    private void Queue(ReadOnlyMemory<byte> data, bool isEnd)
    {
        var (now, headSize) = (_link.NowUs, _opening?.Length ?? 0);
        _burst = Math.Max(0, Math.Min(_burst, Bounds.SmallWriteSizeMax) - ((now - _sentUs) / 1000 * Bounds.SmallTrafficRate / 1000));
        _burst += headSize + data.Length;
        var isSmall = _burst <= Bounds.SmallWriteSizeMax || headSize + data.Length <= Bounds.FrameCost;

        // At the border the end goes with the bytes before it: on the control lane.
        var isBulk = _sent + data.Length > Bounds.StreamControlSizeMax;
        _writing = new Outgoing
        {
            Kind = _opening is null ? FrameKind.Data : FrameKind.Open,
            Class = isBulk ? (isSmall ? TrafficClass.SmallBulk : TrafficClass.Bulk)
                : isSmall ? TrafficClass.Small
                : headSize > Bounds.SmallWriteSizeMax ? TrafficClass.Parted
                : TrafficClass.Medium,
            Stream = this,
            Whole = _opening,
            Data = data,
            Offset = _sent,
            IsEnd = isEnd,
            TimeToLiveMs = (uint)(OpenTimeMaxMs + Timeouts.LinkSlackMs),
        };
        (_opening, _sent) = (null, _sent + data.Length);
        _link.Queues.Add(_writing, now);
    }

    /// <summary>A piece of a write is in a frame. Called with the lock held.</summary>
    public void OnSent(Outgoing write, ulong sequence, long now)
    {
        _sentUs = now;
        if (write.Lane == LinkLane.Bulk) _bulkSequence = sequence;
        if (!write.IsOver) return;
        (_writing, _ended) = (null, write.IsEnd);
        if (IsOver) _link.Forget(this);
        Signal(ref _writable);
    }

    /// <summary>The peer lets us send up to an offset. Called with the lock held.</summary>
    public void OnCredit(long limit)
    {
        if (limit <= _limit) return;
        _limit = limit;
        if (_writing is null) Signal(ref _writable);
    }

    // ---- ending -----------------------------------------------------------------------------------------------

    /// <summary>Fails both directions; what was received can still be read. Called with the lock held.</summary>
    public void Fail(LinkError error, string detail)
    {
        _failure ??= (error, detail);
        _writing?.IsOver = true;
        Signal(ref _readable);
        Signal(ref _writable);
        Signal(ref _reset);
        _link.Forget(this);
    }

    internal override void WhenReset(Action action)
    {
        Task reset;
        lock (_link.Gate) reset = _failure is null ? (_reset = NewSignal()).Task : Task.CompletedTask;
        _ = CallAsync();

        async Task CallAsync()
        {
            await reset;
            action();
        }
    }

    private void Throw()
    {
        if (_failure is { } failure) throw new LinkException(_link.Peer, failure.Error, failure.Detail);
    }

    public override bool TryConclude()
    {
        lock (_link.Gate)
        {
            // A peer that has ended its direction waits for the end of ours.
            if (!_link.PeerPaces || _received.IsEnded || _writing is not null) return false;

            // Waking a read that only watches for the peer's going would cost an exception for each request.
            _readable = _reset = null;
            Fail(LinkError.Reset, "the stream's exchange is complete");
            return true;
        }
    }

    public override void Abort()
    {
        lock (_link.Gate)
        {
            _reset = null;
            if (_failure is null && !IsOver)
            {
                if (Id != 0) _link.WriteReset(Id, LinkError.Reset, "the other site aborted the request");
                Fail(LinkError.Reset, "this site aborted the request");
            }

            _received.Clear();
            _window.Release();
        }

        _link.Flush();
    }

    // Whoever still sends to us learns that nobody reads any more, as with a socket.
    protected override void Dispose(bool disposing) => Abort();

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static void Signal(ref TaskCompletionSource? signal)
    {
        signal?.TrySetResult();
        signal = null;
    }
}
