using System.Buffers;
using Cheops.Agent.Support;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// Hands the frames of one lane to the transport, in order. Frames that are ready together go as one <see cref="Bundle"/>. Guarded by the
/// link's lock, except for <see cref="Flush"/>.
/// </summary>
internal sealed class LaneWriter(LinkSession link, LinkLane lane, ILinkTransport transport)
{
    /// <summary>Bytes of a lane's frames that wait for the transport before streams and messages have to wait.</summary>
    private const int LaneBufferSize = 256 * 1024;

    /// <summary>Most such bytes; a peer that provokes more loses its streams.</summary>
    private const int LaneBufferSizeMax = 2 * 1024 * 1024;

    /// <summary>The token of a heartbeat. That of a message with openings is the number of the first stream.</summary>
    public const ulong HeartbeatToken = ulong.MaxValue;

    /// <summary>The token of any other message.</summary>
    public const ulong FrameToken = ulong.MaxValue - 1;

    private readonly Queue<Packet> _packets = new();
    private Packet? _last;
    private int _bytes;
    private int _state;

    private const int Idle = 0, Due = 1, Running = 2;

    private sealed class Packet(int size, ushort epoch)
    {
        public byte[] Buffer { get; set; } = ArrayPool<byte>.Shared.Rent(size);

        public ushort Epoch => epoch;

        public int Length { get; set; } = Bundle.HeadSize;

        public int Frames { get; set; }

        public ulong Token { get; set; } = FrameToken;
    }

    /// <summary>Whether the transport has enough to take for now.</summary>
    public bool IsBusy => _bytes >= LaneBufferSize;

    /// <summary>Whether the peer provokes frames faster than they can be sent.</summary>
    public bool IsFlooded => _bytes >= LaneBufferSizeMax;

    /// <summary>The token of the message that has the frame which was added last.</summary>
    public ulong LastToken => _last!.Token;

    /// <summary>Returns room for a frame. It joins the frames before it if all fit into <paramref name="bundleSize"/>.</summary>
    public Span<byte> Add(int size, ulong token, int bundleSize)
    {
        var added = Bundle.PrefixSize + size;
        if (_last is not { Token: not HeartbeatToken } packet || packet.Epoch != link.Epoch || packet.Length + added > bundleSize)
        {
            _packets.Enqueue(_last = packet = new Packet(Bundle.HeadSize + added, link.Epoch));
        }
        else if (packet.Length + added > packet.Buffer.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(bundleSize);
            packet.Buffer.AsSpan(0, packet.Length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(packet.Buffer);
            packet.Buffer = larger;
        }

        var room = Bundle.Append(packet.Buffer, packet.Length, size);
        if (packet.Token == FrameToken) packet.Token = token;
        packet.Length += added;
        packet.Frames++;
        _bytes += added;
        if (_state == Idle) _state = Due;
        return room;
    }

    /// <summary>Sends what was added. Called without the lock.</summary>
    /// <param name="gathers">Whether work that is already waiting for the processor may add its frames first.</param>
    public void Flush(bool gathers)
    {
        if (Volatile.Read(ref _state) == Due && Interlocked.CompareExchange(ref _state, Running, Due) == Due) Run(gathers);
    }

    private Packet? Take()
    {
        while (_packets.TryDequeue(out var packet))
        {
            if (packet == _last) _last = null;
            _bytes -= packet.Length - Bundle.HeadSize;
            if (packet.Epoch == link.Epoch || packet.Token == HeartbeatToken) return packet;
            ArrayPool<byte>.Shared.Return(packet.Buffer);
        }

        return null;
    }

    private Packet? Next()
    {
        lock (link.Gate)
        {
            var wasBusy = IsBusy;
            var packet = Take();
            if (wasBusy) link.Queues.Fill(link.NowUs);
            packet ??= Take();
            if (packet is null) _state = Idle;
            return packet;
        }
    }

    private async void Run(bool gathers)
    {
        if (gathers) await Scheduling.YieldToAll();
        while (Next() is { } packet)
        {
            // Next may have made frames for the other lane too.
            link.Flush();
            try
            {
                var message = packet.Buffer.AsMemory((packet.Frames > 1 ? 0 : Bundle.HeadSize + Bundle.PrefixSize)..packet.Length);
                link.Beats.OnSent(message.Length);
                await transport.SendAsync(lane, message, packet.Token, CancellationToken.None);
            }
            catch (IOException e)
            {
                if (packet.Token != HeartbeatToken) link.OnNotSent(packet.Epoch, packet.Token, e);
            }

            ArrayPool<byte>.Shared.Return(packet.Buffer);
        }
    }
}
