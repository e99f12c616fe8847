using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// Cuts writes and messages into frames as the window has room. Classes take turns, and so do the streams within a class. One epoch's
/// worth; guarded by the link's lock.
/// </summary>
/// <remarks>
/// A message's time to live begins when its last frame goes, and grows with the line's delay. Messages up to 4 KiB overtake larger ones
/// that wait. An agent without minor version 1 of frames acknowledges only the bulk lane. Messages and the first 64 KiB of each stream go
/// to it unpaced.
/// </remarks>
internal sealed class SendQueues(LinkSession link)
{
    /// <summary>Most bytes of messages that wait for a link's window; further ones are refused.</summary>
    private const int LinkMessagesQueuedSizeMax = 16 * 1024 * 1024;

    private readonly Queue<Outgoing>[] _queues = [new(), new(), new(), new(), new()];
    private int _count;
    private int _turn;
    private long _messageBytes;
    private bool _isUnconfirmed;

    // Small frames that the slowest line would still be carrying, and for which no acknowledgement was asked.
    private int _unasked;
    private long _unaskedAtUs;

    public SendWindow Window { get; } = new();

    /// <summary>Whether no further message may wait.</summary>
    public bool IsFull => _messageBytes > LinkMessagesQueuedSizeMax;

    /// <summary>The longest that something has waited for its next turn.</summary>
    public long WaitedUs(long now)
    {
        var since = now;
        foreach (var queue in _queues)
        {
            if (queue.TryPeek(out var first)) since = Math.Min(since, first.QueuedUs);
        }

        return now - since;
    }

    /// <summary>Sends at once what there is room for, and queues the rest.</summary>
    public void Add(Outgoing outgoing, long now)
    {
        outgoing.QueuedUs = now;
        if (outgoing.Stream is null) _messageBytes += SendWindow.CostOf(outgoing.Whole.Length);
        _queues[(int)outgoing.Class].Enqueue(outgoing);
        _count++;
        Fill(now);
    }

    /// <summary>Sends what there is room for.</summary>
    public void Fill(long now)
    {
        for (var passed = 0; _count > 0 && passed < _queues.Length;)
        {
            _turn = (_turn + 1) % _queues.Length;
            passed = TakeTurn(_queues[_turn], now) ? 0 : passed + 1;
        }
    }

    /// <summary>Whether all that streams have sent has arrived. Asks the peer where it would not say so by itself.</summary>
    public bool Confirm(long now)
    {
        if (_isUnconfirmed)
        {
            var sequence = link.Write(LinkLane.Control, new Frame { Kind = FrameKind.Backlog, Flags = FrameFlags.Acknowledge }, now);
            Window.OnSent(LinkLane.Control, sequence, TrafficClass.Small, SendWindow.CostOf(0), now);
            _isUnconfirmed = false;
        }

        return Window.InFlight == 0;
    }

    /// <summary>The epoch is over: the messages that wait are not sent.</summary>
    public void End()
    {
        foreach (var queue in _queues)
        {
            while (queue.TryDequeue(out var next)) next.Sent?.TrySetResult(false);
        }
    }

    private bool TakeTurn(Queue<Outgoing> queue, long now)
    {
        if (!queue.TryPeek(out var next)) return false;
        if (!next.IsOver)
        {
            if (next.Lane == LinkLane.Bulk && link.BulkProof.HoldsBack(now)) return false;
            if (link.WriterOf(next.Lane).IsBusy || (IsPaced(next) && !Window.HasRoom(next.Class, now))) return false;
            var size = !IsPaced(next) ? Bounds.OpenPayloadSizeMax
                : next.Class <= TrafficClass.SmallBulk ? Bounds.SmallWriteSizeMax
                : Window.PieceSize;
            next.QueuedUs = now;
            if (next.Class == TrafficClass.Parted && next.Whole.Length > size)
            {
                Send(next, new Frame { Kind = FrameKind.Part, Offset = (ulong)next.Parted }, next.Whole.Span[..size], default, now);
                (next.Whole, next.Parted) = (next.Whole[size..], next.Parted + size);
                return true;
            }

            // A few bytes more are not worth another frame and another turn. The frames of a relayed link always leave some.
            if (next.Data.Length <= size + Bounds.FrameCost) size = next.Data.Length;
            if (next.Stream is { } stream) SendPiece(next, stream, size, now);
            else SendMessage(next, now);
        }

        queue.Dequeue();
        if (next.IsOver) _count--;
        else queue.Enqueue(next);
        return true;
    }

    private bool IsPaced(Outgoing outgoing) => outgoing.Lane == LinkLane.Bulk || link.PeerPaces;

    private void SendMessage(Outgoing message, long now)
    {
        Send(message, LastOfWhole(message, now) with { Stream = message.Channel }, message.Whole.Span, default, now);
        _messageBytes -= SendWindow.CostOf(message.Parted + message.Whole.Length);
        message.IsOver = true;
        message.Sent?.TrySetResult(true);
    }

    private void SendPiece(Outgoing write, LinkStream stream, int size, long now)
    {
        var frame = write.Kind == FrameKind.Open
            ? LastOfWhole(write, now) with { Stream = link.Number(stream), Offset = (ulong)stream.GiveFirstCredit() }
            : new Frame { Kind = FrameKind.Data, Stream = stream.Id, Offset = (ulong)write.Offset };
        if (write.IsEnd) frame = frame with { Flags = FrameFlags.End };
        _isUnconfirmed = link.PeerPaces;
        var sequence = Send(write, frame, write.Whole.Span, write.Data.Span[..size], now);
        if (write.Kind == FrameKind.Open) stream.Token = link.WriterOf(LinkLane.Control).LastToken;
        (write.Kind, write.Whole, write.Data, write.Offset) = (FrameKind.Data, default, write.Data[size..], write.Offset + size);
        write.IsOver = write.Data.IsEmpty;
        stream.OnSent(write, sequence, now);
    }

    // A frame is late when a cut has held it up, and not when it has waited behind this link's own bytes.
    private Frame LastOfWhole(Outgoing outgoing, long now)
    {
        var ahead = Math.Min(Window.InFlight + _unasked, 2 * Bounds.LinkWindowStartSize) + outgoing.Whole.Length;
        var queueMs = (ahead * 1000 / Bounds.SmallTrafficRate) + (2 * link.DelayUs(now) / 1000);
        return new Frame
        {
            Kind = outgoing.Kind,
            Flags = outgoing.Parted > 0 ? FrameFlags.LastPart : FrameFlags.None,
            TimeToLiveMs = (uint)Math.Min(uint.MaxValue, outgoing.TimeToLiveMs + queueMs),
        };
    }

    private ulong Send(Outgoing outgoing, Frame frame, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, long now)
    {
        var cost = IsPaced(outgoing) ? SendWindow.CostOf(first.Length + second.Length) : 0;
        if (outgoing.Class == TrafficClass.Small) cost = GatherSmall(cost, now);
        if (cost > 0 && outgoing.Lane == LinkLane.Control) frame = frame with { Flags = frame.Flags | FrameFlags.Acknowledge };
        var sequence = link.Write(outgoing.Lane, frame, now, first, second);
        if (cost > 0) Window.OnSent(outgoing.Lane, sequence, outgoing.Class, cost, now);
        return sequence;
    }

    // Small frames are acknowledged several at once, and not at all while they are too few to fill any line.
    private int GatherSmall(int cost, long now)
    {
        var sum = cost + (int)Math.Max(0, _unasked - ((now - _unaskedAtUs) / 1000 * Bounds.SmallTrafficRate / 1000));
        var asks = sum > Math.Max(Bounds.SmallWriteSizeMax, Window.PieceSize);
        (_unasked, _unaskedAtUs) = (asks ? 0 : sum, now);
        return asks ? sum : 0;
    }
}
