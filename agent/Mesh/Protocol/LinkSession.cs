using System.Buffers;
using System.Buffers.Binary;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// This agent's end of the link to one other site: liveness by heartbeats, streams, and messages. Reads no clock and no
/// chance of its own and starts no thread: the owner calls <see cref="Tick"/>, the transport delivers.
/// </summary>
/// <remarks>
/// LAYOUT.md in proto/Links describes the frames. Everything here is guarded by <see cref="Gate"/>; nothing is awaited
/// and nobody else is called in it. The type is long because each frame that goes or comes, and each heartbeat, may end the
/// epoch, and with it all that is counted here.
/// </remarks>
internal sealed class LinkSession
{
    // What tokens of undeliverable messages mean, when they are no stream's number.
    private const ulong HeartbeatToken = ulong.MaxValue;
    private const ulong FrameToken = ulong.MaxValue - 1;

    private readonly ILinkTransport _transport;
    private readonly ILinkOwner _owner;
    private readonly TimeProvider _time;
    private readonly long _startedAt;
    private readonly uint _session;
    private readonly LinkStreams _streams;
    private readonly Liveness _liveness;
    private readonly SemaphoreSlim[] _sending = [new(1), new(1)];
    private readonly ulong[] _sent = new ulong[2];
    private readonly ulong[] _received = new ulong[2];
    private BulkTurns _turns = new();
    private ushort _epoch;
    private long _bulkSent;
    private long _bulkReceived;
    private int _resetsQueued;
    private ulong _acknowledgeUpTo;
    private bool _acknowledging;
    private bool _warnedVersion;
    private volatile bool _ended;

    public LinkSession(
        string self, string peer, uint session, ILinkTransport transport, ILinkOwner owner, WindowBudget budget, TimeProvider time,
        BeatSchedule beats)
    {
        Peer = peer;
        _session = session;
        _liveness = new Liveness(session, beats);
        _transport = transport;
        _owner = owner;
        _time = time;
        _startedAt = time.GetTimestamp();
        _streams = new LinkStreams(opensOdd: string.CompareOrdinal(self, peer) < 0);
        Budget = budget;
        Beats = new Heartbeats(self, this, _liveness, transport, owner, time);
    }

    /// <summary>Guards the link and all its streams.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The site at the other end.</summary>
    public string Peer { get; }

    /// <summary>The site through which the link goes; empty for none.</summary>
    public string Through
    {
        get;
        init
        {
            // Heartbeats wait behind bulk there. Whether the ends are reached, the links that carry it know sooner.
            field = value;
            _liveness.Patience = Bounds.RelayPatience;
        }
    } = "";

    /// <summary>Whether the peer is up, draining or not.</summary>
    public bool IsUp
    {
        get
        {
            lock (Gate) return _liveness.IsUp;
        }
    }

    /// <summary>Shared by all links.</summary>
    public WindowBudget Budget { get; }

    /// <summary>The heartbeats of both ends.</summary>
    public Heartbeats Beats { get; }

    /// <inheritdoc cref="Heartbeats.PeerStatus"/>
    public HeartbeatStatus PeerStatus => Beats.PeerStatus;

    /// <summary>Streams open.</summary>
    public int StreamCount
    {
        get
        {
            lock (Gate) return _streams.Count;
        }
    }

    /// <summary>Bytes sent and received on the bulk lane, and how many may be in flight now.</summary>
    public (long Sent, long Received, long Window) Bulk
    {
        get
        {
            lock (Gate) return (_bulkSent, _bulkReceived, _turns.Window.Size);
        }
    }

    /// <summary>Changes with everything that goes or comes, but for heartbeats.</summary>
    public ulong Traffic
    {
        get
        {
            lock (Gate) return _sent[0] + _sent[1] + _received[0] + _received[1];
        }
    }

    /// <summary>What is known of the peer.</summary>
    public SiteStatus Status => Beats.Status;

    /// <summary>Whether <see cref="End"/> was called.</summary>
    public bool HasEnded => _ended;

    /// <summary>Microseconds since the link was made.</summary>
    internal long NowUs => (long)_time.GetElapsedTime(_startedAt).TotalMicroseconds;

    /// <summary>Begins to receive, and says hello.</summary>
    public void Start()
    {
        _transport.Start(Receive, OnUndeliverable);
        Beats.Beat();
    }

    /// <summary>Ends the link: what is open fails, and nothing that still arrives is looked at.</summary>
    /// <param name="why">Why, for whoever uses it.</param>
    public void End(string why)
    {
        _ended = true;
        lock (Gate) Lose(why);
        Beats.End();
    }

    /// <summary>
    /// Looks whether the peer has fallen silent, and sends a heartbeat when one is due. Called every <see cref="Bounds.LinkTickMs"/>.
    /// </summary>
    /// <param name="isNeeded">Whether something needs the link, beside what is under way on it.</param>
    public void Tick(bool isNeeded)
    {
        bool isLost;
        lock (Gate)
        {
            isLost = _turns.Window.OldestSentAtUs is { } since && NowUs - since > Bounds.BulkSilenceMaxMs * 1000L;
            if (isLost) Lose("the bulk lane stands still");
        }

        if (isLost) Beats.Changed();
        Beats.Tick(isNeeded);
    }

    /// <summary>Opens a stream; nothing is sent before its first bytes.</summary>
    /// <exception cref="LinkException">The site is down, draining or incompatible, or too many streams are open.</exception>
    public Channel OpenStream(StreamHead head)
    {
        lock (Gate)
        {
            ThrowUnlessUp();
            if (!PeerFeatures.Includes(PeerStatus.EntriesRead, PeerFeature.WideUsers) && head.HasWideUser)
                throw new LinkException(Peer, LinkError.TooOld, UserNames.UpgradeFirst(Peer));
            if (_streams.Count >= Bounds.LinkStreamsMax)
                throw new LinkException(Peer, LinkError.TooManyStreams, $"{Bounds.LinkStreamsMax} streams to {Peer} are open");
            var stream = new LinkStream(this, 0, _epoch, head);
            _streams.Add(stream);
            return new BufferedChannel(stream);
        }
    }

    private void ThrowUnlessUp()
    {
        if (_liveness.State == SiteState.Draining) throw new LinkException(Peer, LinkError.Draining, $"{Peer} is draining");
        if (_liveness.State == SiteState.Up) return;
        var state = _liveness.State == SiteState.Unknown ? "not known to be up" : _liveness.State.ToString().ToLowerInvariant();
        throw new LinkException(Peer, LinkError.SiteDown, $"{Peer} is {state}: {_liveness.Reason}");
    }

    internal void Forget(LinkStream stream) => _streams.Remove(stream);

    // Frames were lost, or must be taken for lost: what is open fails at both ends, and counting begins anew.
    internal void Lose(string why) => BeginEpoch((ushort)(_epoch + 1), why);

    private void BeginEpoch(ushort epoch, string why)
    {
        Beats.OnEpoch();
        _epoch = epoch;
        Array.Clear(_sent);
        Array.Clear(_received);
        _turns.End();
        _turns = new BulkTurns();
        _acknowledgeUpTo = 0;
        _streams.FailAll($"the link to {Peer} was lost: {why}");
    }

    // ---- sending: one frame at a time on each lane, numbered in its order -------------------------------------------

    /// <summary>Sends one message to a channel of the peer, which may be lost. Completes when it is on its way.</summary>
    /// <exception cref="IOException">It was not sent; a <see cref="LinkException"/> says that the site is not up.</exception>
    public async ValueTask SendMessageAsync(ulong channel, ReadOnlyMemory<byte> message, uint timeToLiveMs)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(message.Length, Bounds.FramePayloadSizeMax);
        ushort epoch;
        lock (Gate)
        {
            if (_liveness.State != SiteState.Draining) ThrowUnlessUp();
            epoch = _epoch;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(Frame.HeaderSize + message.Length);
        try
        {
            message.CopyTo(buffer.AsMemory(Frame.HeaderSize));
            var frame = new Frame { Kind = FrameKind.Message, Stream = channel, Epoch = epoch, TimeToLiveMs = timeToLiveMs };
            await SendFrameAsync(LinkLane.Control, frame, buffer, message.Length);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Takes a turn on the bulk lane; null when it is there at once. Called with the lock held.</summary>
    internal Task<bool>? TakeBulkTurn(int bytes) => _turns.Take(bytes);

    /// <summary>Gives a turn back that is not used. Called with the lock held.</summary>
    internal void ReturnBulkTurn(ushort epoch, int bytes)
    {
        if (epoch == _epoch) _turns.Return(bytes);
    }

    internal void SendReset(ulong stream, ushort epoch, LinkError error, string detail)
    {
        // A peer that provokes resets faster than they can be sent keeps no promise: its streams go.
        lock (Gate)
        {
            if (epoch != _epoch) return;
            if (_resetsQueued >= Bounds.LinkResetsQueuedMax)
            {
                Lose("too many resets wait to be sent");
                return;
            }

            _resetsQueued++;
        }

        Forget(SendResetAsync(stream, epoch, error, detail));
    }

    private async ValueTask SendResetAsync(ulong stream, ushort epoch, LinkError error, string detail)
    {
        try
        {
            var message = ResetReason.ToMessage(error, detail);
            await SendFrameAsync(
                LinkLane.Control, new Frame { Kind = FrameKind.Reset, Stream = stream, Epoch = epoch }, message,
                message.Length - Frame.HeaderSize);
        }
        finally
        {
            lock (Gate) _resetsQueued--;
        }
    }

    // One acknowledgement is under way at a time, and says the latest.
    private async ValueTask AcknowledgeAsync()
    {
        while (true)
        {
            Frame frame;
            lock (Gate)
            {
                if (_acknowledgeUpTo == 0)
                {
                    _acknowledging = false;
                    return;
                }

                frame = new Frame { Kind = FrameKind.BulkAcknowledgement, Offset = _acknowledgeUpTo, Epoch = _epoch };
                _acknowledgeUpTo = 0;
            }

            try
            {
                await SendFrameAsync(LinkLane.Control, frame);
            }
            catch (IOException)
            {
                // The next epoch has begun, and with it another count.
            }
        }
    }

    internal static async void Forget(ValueTask sending)
    {
        try
        {
            await sending;
        }
        catch (IOException)
        {
            // The link is lost, and that is told where it matters.
        }
    }

    /// <summary>Sends a frame without a payload.</summary>
    /// <exception cref="LinkException">The frame was not sent.</exception>
    internal async ValueTask SendFrameAsync(LinkLane lane, Frame frame)
    {
        var message = ArrayPool<byte>.Shared.Rent(Frame.HeaderSize);
        try
        {
            await SendFrameAsync(lane, frame, message, 0);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(message);
        }
    }

    /// <summary>
    /// Sends a frame whose payload stands in <paramref name="message"/> behind room for the header. One that opens a stream
    /// gives it its number.
    /// </summary>
    /// <exception cref="LinkException">The frame was not sent.</exception>
    internal async ValueTask SendFrameAsync(LinkLane lane, Frame frame, byte[] message, int payloadSize, LinkStream? opening = null)
    {
        // One at a time on each lane: the sequence must be the order in which they go.
        var sending = _sending[(int)lane];
        await sending.WaitAsync();
        ushort epoch = 0;
        try
        {
            ulong token;
            lock (Gate)
            {
                if (opening is not null) frame = frame with { Stream = Number(opening, frame.Epoch) };
                Stamp(lane, frame, message, payloadSize);
                epoch = _epoch;
                token = opening is not null ? opening.Id : frame.Kind == FrameKind.Heartbeat ? HeartbeatToken : FrameToken;
            }

            await _transport.SendAsync(lane, message.AsMemory(0, Frame.HeaderSize + payloadSize), token, CancellationToken.None);
            Beats.Counts.AddSent(Frame.HeaderSize + payloadSize);
        }
        catch (IOException e) when (e is not LinkException)
        {
            // It has its number already: to the peer it is lost. An opening that did not leave was surely not executed.
            var error = opening is not null && e is NotSentException ? LinkError.SiteDown : LinkError.LinkLost;
            var lost = false;
            lock (Gate)
            {
                lost = frame.Kind != FrameKind.Heartbeat && epoch == _epoch;
                opening?.Fail(error, e.Message);
                if (lost) Lose(e.Message);
            }

            if (lost) Beats.Changed();
            throw new LinkException(Peer, error, e.Message);
        }
        finally
        {
            sending.Release();
        }
    }

    private ulong Number(LinkStream opening, ushort epoch)
    {
        ThrowUnlessCurrent(epoch);
        return _streams.Number(opening);
    }

    private void ThrowUnlessCurrent(ushort epoch)
    {
        if (epoch != _epoch) throw new LinkException(Peer, LinkError.LinkLost, $"the link to {Peer} was lost meanwhile");
    }

    private void Stamp(LinkLane lane, Frame frame, byte[] message, int payloadSize)
    {
        var now = NowUs;
        var isHeartbeat = frame.Kind == FrameKind.Heartbeat;
        if (!isHeartbeat) ThrowUnlessCurrent(frame.Epoch);
        var sequence = isHeartbeat ? _sent[(int)lane] : ++_sent[(int)lane];
        if (lane == LinkLane.Bulk)
        {
            _turns.Window.OnSent(sequence, payloadSize, now);
            _bulkSent += payloadSize;
        }

        var stamped = frame with
        {
            Epoch = _epoch,
            FromSession = _session,
            ToSession = isHeartbeat ? frame.ToSession : _liveness.PeerSession,
            SentAtMs = (uint)(now / 1000),
            Sequence = sequence,
        };
        stamped.Write(message);
    }

    // ---- receiving: a peer is believed only about its own link, and provokes only bounded responses -----------------

    private void Receive(LinkLane lane, ReadOnlyMemory<byte> message)
    {
        if (_ended) return;
        Beats.Counts.AddReceived(message.Length);
        var status = Frame.Read(message.Span, out var frame, out var payload);
        if (status == FrameStatus.NewerMajor)
        {
            Refuse(message.Span[1]);
            return;
        }

        if (status is FrameStatus.Malformed || frame.FromSession == 0) return;
        if (frame.Kind == FrameKind.Heartbeat)
        {
            if (lane == LinkLane.Control) Beats.Receive(frame, payload);
            return;
        }

        OnFrame(lane, frame, payload);
    }

    private void Refuse(byte major)
    {
        lock (Gate)
        {
            if (_liveness.State == SiteState.Incompatible) return;
            _liveness.OnIncompatible(major);
            Lose("the peer speaks another version");
        }

        if (!_warnedVersion) _owner.Warn($"{Peer} is refused: {_liveness.Reason}");
        _warnedVersion = true;
        Beats.Tell();
    }

    private void OnUndeliverable(ulong token)
    {
        var beat = false;
        lock (Gate)
        {
            var wasUp = _liveness.IsUp;
            if (token == HeartbeatToken)
            {
                if (_liveness.OnNobody() != LivenessChange.WentDown) return;
            }
            else
            {
                // An opening that nobody received: surely nothing was executed. The next heartbeat tells of the site itself.
                _streams.Find(token)?.Fail(LinkError.SiteDown, $"{Peer} is not there: nobody received the request");
                beat = wasUp;
            }

            if (wasUp) Lose("its agent, or the link to it, is not there");
        }

        if (beat) Beats.SendBeat();
        Beats.Tell();
    }

    /// <summary>Follows the epoch and the count that a heartbeat tells. Called with the lock held.</summary>
    /// <returns>Whether an epoch has begun that the peer does not know of.</returns>
    internal bool Follow(in Frame heartbeat, LivenessChange change)
    {
        var epochBefore = _epoch;
        if (change == LivenessChange.Renewed)
        {
            _streams.RenewPeer();
            BeginEpoch((ushort)(heartbeat.Epoch + 1), "the peer's agent was started anew");
        }
        else if (change == LivenessChange.WentDown)
        {
            Lose(_liveness.Reason);
        }

        if (heartbeat.ToSession == _session) FollowEpoch(heartbeat);
        if (heartbeat.ToSession == _session && heartbeat.Epoch == _epoch && heartbeat.Sequence > _received[(int)LinkLane.Control])
            Lose("messages were lost");
        return _epoch != epochBefore && _epoch != heartbeat.Epoch;
    }

    // Both ends take the later of their epochs.
    private void FollowEpoch(in Frame frame)
    {
        if ((short)(frame.Epoch - _epoch) > 0) BeginEpoch(frame.Epoch, "messages were lost");
    }

    private void OnFrame(LinkLane lane, in Frame frame, ReadOnlySpan<byte> payload)
    {
        var lost = false;
        var acknowledge = false;
        (StreamHead Head, LinkStream Stream)? opened = null;
        (LinkError Error, string Detail)? refusal = null;
        var message = false;
        lock (Gate)
        {
            if (frame.FromSession != _liveness.PeerSession || frame.ToSession != _session) return;
            FollowEpoch(frame);
            if (frame.Epoch != _epoch) return;
            ref var received = ref _received[(int)lane];
            if (frame.Sequence <= received) return;
            lost = frame.Sequence > received + 1;
            if (lost)
            {
                Lose("messages were lost");
            }
            else
            {
                received = frame.Sequence;
                _liveness.OnFrame(frame.SentAtMs, NowUs);
                if (lane == LinkLane.Bulk) acknowledge = OnBulk(frame.Sequence, payload.Length);
                var lateMs = _liveness.LatenessMs(frame.SentAtMs, NowUs);
                if (frame.Kind == FrameKind.Message) message = lateMs <= frame.TimeToLiveMs;
                else if (frame.Kind == FrameKind.Open) opened = OnOpen(lane, frame, payload, lateMs, out refusal);
                else refusal = OnStreamFrame(lane, frame, payload);
            }
        }

        if (lost) Beats.Changed();
        if (acknowledge) Forget(AcknowledgeAsync());
        if (refusal is { } no) SendReset(frame.Stream, frame.Epoch, no.Error, no.Detail);
        if (message) _owner.OnMessage(this, frame.Stream, payload);
        if (opened is { } open) _owner.OnStream(this, open.Head, new BufferedChannel(open.Stream));
    }

    private bool OnBulk(ulong sequence, int bytes)
    {
        _bulkReceived += bytes;
        _acknowledgeUpTo = sequence;
        if (_acknowledging) return false;
        return _acknowledging = true;
    }

    private (LinkError, string)? OnStreamFrame(LinkLane lane, in Frame frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Kind == FrameKind.BulkAcknowledgement)
        {
            _turns.OnAcknowledged(frame.Offset, NowUs);
            return null;
        }

        var stream = _streams.Find(frame.Stream);
        var offset = (long)Math.Min(frame.Offset, long.MaxValue / 2);
        switch (frame.Kind)
        {
            case FrameKind.Credit when stream is not null:
                stream.OnCredit(offset);
                return null;
            case FrameKind.Reset when stream is not null:
                var (error, detail) = ResetReason.Read(payload);
                stream.Fail(error, $"{Peer}: {detail}");
                return null;
            case FrameKind.Data when stream is not null:
                return Explain(stream.OnData(lane, offset, payload, frame.Flags.HasFlag(FrameFlags.End)), stream);
            case FrameKind.Data when payload.Length > 0 && _streams.WasOpened(frame.Stream):
                return (LinkError.Reset, "no such stream");
            default:
                return null;
        }
    }

    private (LinkError, string)? Explain(PieceVerdict verdict, LinkStream stream)
    {
        switch (verdict)
        {
            case PieceVerdict.Breach:
                stream.Fail(LinkError.Reset, $"{Peer} broke the stream's window or order");
                return (LinkError.Reset, "a piece broke the stream's window or order");
            case PieceVerdict.Full:
                stream.Fail(LinkError.Reset, "this site holds all the bytes it may hold for readers");
                return (LinkError.Reset, "the site holds all the bytes it may hold for readers");
            default:
                return null;
        }
    }

    private (StreamHead, LinkStream)? OnOpen(
        LinkLane lane, in Frame frame, ReadOnlySpan<byte> payload, long lateMs, out (LinkError, string)? refusal)
    {
        refusal = null;
        if (lane != LinkLane.Control || !_streams.TryTake(frame.Stream)) return null;
        refusal = lateMs > frame.TimeToLiveMs ? (LinkError.Late, $"the request arrived {lateMs} ms late, and was dropped")
            : _streams.OpenedCount >= Bounds.LinkStreamsMax ? (LinkError.TooManyStreams, $"{Bounds.LinkStreamsMax} streams are open")
            : Budget.Held > Bounds.LinkReceivedHeldMax / 2 ? (LinkError.TooManyStreams, "too many received bytes wait to be read")
            : _owner.IsDraining ? (LinkError.Draining, "the site is draining")
            : null;
        if (refusal is not null) return null;
        var length = payload.Length >= 4 ? BinaryPrimitives.ReadInt32LittleEndian(payload) : -1;
        if (length < 0 || length > payload.Length - 4 || StreamHead.Decode(payload.Slice(4, length)) is not { } head)
        {
            refusal = (LinkError.ServiceRefused, "the opening is malformed");
            return null;
        }

        var stream = new LinkStream(this, frame.Stream, _epoch, opening: null);
        _streams.AddOfPeer(stream);
        refusal = Explain(stream.OnData(lane, 0, payload[(4 + length)..], frame.Flags.HasFlag(FrameFlags.End)), stream);
        return refusal is null ? (head, stream) : null;
    }
}
