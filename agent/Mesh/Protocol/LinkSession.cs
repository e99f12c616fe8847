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
    /// <summary>Longest wait in a peer's queues that is believed.</summary>
    private const int LinkBacklogMaxMs = 300_000;

    /// <summary>Open streams from which a link gathers frames before it sends them.</summary>
    private const int LinkGatherStreamsMin = 4;

    /// <summary>Most streams open on one link.</summary>
    internal const int LinkStreamsMax = 4096;

    /// <summary>How many times longer than on a direct link heartbeats may take through another site.</summary>
    private const int RelayPatience = 5;

    private readonly ILinkTransport _transport;
    private readonly ILinkOwner _owner;
    private readonly TimeProvider _time;
    private readonly long _startedAt;
    private readonly uint _session;
    private readonly LinkStreams _streams;
    private readonly Liveness _liveness;
    private readonly LaneWriter[] _writers;
    private readonly PartAssembly _parts = new();
    private readonly ulong[] _sent = new ulong[2];
    private readonly ulong[] _received = new ulong[2];
    private ushort _epoch;
    private long _bulkSent;
    private long _bulkReceived;
    private long _peerBacklogUs;
    private long _peerBacklogAtUs;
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
        _writers = [new(this, LinkLane.Control, transport), new(this, LinkLane.Bulk, transport)];
        Queues = new SendQueues(this);
        BulkProof = new BulkProof(this);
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
            _liveness.Patience = RelayPatience;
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
            lock (Gate) return (_bulkSent, _bulkReceived, Queues.Window.Size);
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

    internal ushort Epoch => _epoch;

    /// <summary>What waits to be sent in this epoch.</summary>
    internal SendQueues Queues { get; private set; }

    internal BulkProof BulkProof { get; }

    /// <summary>Whether the peer speaks <see cref="Frame.PacingMinor"/>.</summary>
    internal bool PeerPaces { get; private set; }

    internal long RoundTripUs => Math.Max(0, _liveness.RoundTripUs);

    /// <summary>How long a round trip may take now. Acknowledgements tell of a new queue sooner than heartbeats do.</summary>
    internal long DelayUs(long now) => Math.Max(_liveness.DelayUs, Queues.Window.DelayUs(now));

    /// <summary>How long the line and the peer's queues may keep a response, or its next piece.</summary>
    internal long PatienceUs(long now) => (3 * DelayUs(now)) + (2 * PeerBacklogUs(now));

    private long PeerBacklogUs(long now) => Math.Max(0, _peerBacklogUs - ((now - _peerBacklogAtUs) / 4));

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
            var (now, window) = (NowUs, Queues.Window);
            var stalledUs = Math.Max(window.StalledUs(LinkLane.Control, now), window.StalledUs(LinkLane.Bulk, now));
            isLost = stalledUs > (Bounds.LaneSilenceMaxMs * 1000L) + (Bounds.LinkSetupRoundTrips * _liveness.DelayUs);
            if (isLost) Lose("a connection stalled");

            // A lane that stays away has been waited for once. Further bodies fail as soon as the transport knows.
            if (isLost) BulkProof.IsNeeded = false;
            BulkProof.Repeat(now);
            window.Age(now);
            _transport.Delay = TimeSpan.FromMicroseconds(_liveness.DelayUs);
            _transport.Tick(_liveness.IsUp, TimeSpan.FromMilliseconds(Beats.AgreedMs));
            if (PeerPaces && Queues.WaitedUs(now) / 1000 is >= Bounds.LinkTickMs and var waitedMs)
                Write(LinkLane.Control, new Frame { Kind = FrameKind.Backlog, Offset = (ulong)waitedMs }, now);
        }

        Flush();
        if (isLost) Beats.Changed();
        Beats.Tick(isNeeded);
    }

    /// <summary>Opens a stream; nothing is sent before its first bytes.</summary>
    /// <exception cref="LinkException">The site is down, draining or incompatible, or too many streams are open.</exception>
    public Channel OpenStream(StreamHead head)
    {
        var stream = new LinkStream(this, 0, head);
        lock (Gate)
        {
            ThrowUnlessUp();
            if (!PeerFeatures.Includes(PeerStatus.EntriesRead, PeerFeature.WideUsers) && head.HasWideUser)
                throw new LinkException(Peer, LinkError.TooOld, UserNames.UpgradeFirst(Peer));
            if (_streams.Count >= LinkStreamsMax)
                throw new LinkException(Peer, LinkError.TooManyStreams, $"too many requests to {Peer} are open ({LinkStreamsMax})");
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

    /// <summary>Heartbeats have failed, so the line may have been cut.</summary>
    internal void LoseLine()
    {
        Lose(_liveness.Reason);
        BulkProof.IsNeeded = true;
    }

    private void BeginEpoch(ushort epoch, string why)
    {
        Beats.OnEpoch();
        BulkProof.OnEpoch();
        _epoch = epoch;
        Array.Clear(_sent);
        Array.Clear(_received);
        Queues.End();
        Queues = new SendQueues(this);
        _parts.Clear();
        _peerBacklogUs = 0;
        _streams.FailAll($"the link to {Peer} was lost: {why}");
    }

    // ---- sending: frames are numbered and written under the lock, and flushed after it ------------------------------

    /// <summary>
    /// Sends one message to a channel of the peer, which may be lost. Completes when it is on its way, and its time to live begins then.
    /// A small one overtakes large ones that wait for the line.
    /// </summary>
    /// <exception cref="IOException">It was not sent; a <see cref="LinkException"/> says that the site is not up.</exception>
    public async ValueTask SendMessageAsync(ulong channel, ReadOnlyMemory<byte> message, uint timeToLiveMs)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(message.Length, Bounds.FramePayloadSizeMax);
        var outgoing = new Outgoing
        {
            Kind = FrameKind.Message,
            Class = message.Length <= Bounds.SmallWriteSizeMax ? TrafficClass.Small : TrafficClass.Parted,
            Whole = message,
            Channel = channel,
            TimeToLiveMs = timeToLiveMs,
        };
        lock (Gate)
        {
            if (_liveness.State != SiteState.Draining) ThrowUnlessUp();
            if (Queues.IsFull) throw new IOException($"too many messages are queued for {Peer}");
            Queues.Add(outgoing, NowUs);
            if (!outgoing.IsOver) outgoing.Sent = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        Flush();
        if (outgoing.Sent is { } sent && !await sent.Task)
            throw new LinkException(Peer, LinkError.LinkLost, $"the link to {Peer} was lost");
    }

    /// <summary>Sends a heartbeat, ahead of all that waits for the window.</summary>
    internal void SendHeartbeat(in Frame frame, ReadOnlySpan<byte> payload)
    {
        lock (Gate) Write(LinkLane.Control, frame, NowUs, payload);
        _writers[(int)LinkLane.Control].Flush(gathers: false);
    }

    /// <summary>Waits, within a bound, until what streams have sent has arrived: it would be lost with this process.</summary>
    public async Task SettleAsync()
    {
        for (var begun = NowUs; ; await Task.Delay(TimeSpan.FromMilliseconds(10), _time))
        {
            lock (Gate)
            {
                var now = NowUs;
                if (Queues.Confirm(now) || now - begun > (Bounds.LingerStallTimeMaxMs * 1000L) + DelayUs(now)) return;
            }

            Flush();
        }
    }

    internal LaneWriter WriterOf(LinkLane lane) => _writers[(int)lane];

    internal ulong Number(LinkStream opening) => _streams.Number(opening);

    internal void WriteReset(ulong stream, LinkError error, string detail) =>
        Write(LinkLane.Control, new Frame { Kind = FrameKind.Reset, Stream = stream }, NowUs, ResetReason.ToPayload(error, detail));

    /// <summary>Writes the frame of a <see cref="BulkProof"/>, and returns its sequence.</summary>
    internal ulong WriteFirstOfBulk(long now)
    {
        _sent[(int)LinkLane.Bulk] = 0;
        return Write(LinkLane.Bulk, new Frame { Kind = FrameKind.Backlog }, now);
    }

    /// <summary>Writes a frame whose payload is both spans, and returns its sequence. Called with the lock held.</summary>
    internal ulong Write(LinkLane lane, in Frame frame, long now, ReadOnlySpan<byte> first = default, ReadOnlySpan<byte> second = default)
    {
        var isHeartbeat = frame.Kind == FrameKind.Heartbeat;
        var stamped = frame with
        {
            Minor = Frame.ProofMinor,
            Epoch = _epoch,
            FromSession = _session,
            ToSession = isHeartbeat ? frame.ToSession : _liveness.PeerSession,
            SentAtMs = (uint)(now / 1000),
            Sequence = isHeartbeat ? _sent[(int)lane] : ++_sent[(int)lane],
        };
        var size = first.Length + second.Length;
        if (lane == LinkLane.Bulk) _bulkSent += size;
        var token = frame.Kind switch
        {
            FrameKind.Heartbeat => LaneWriter.HeartbeatToken,
            FrameKind.Open => frame.Stream,

            // A proof that reaches nobody is repeated, so the transport need not tell.
            FrameKind.Backlog when lane == LinkLane.Bulk => 0UL,
            _ => LaneWriter.FrameToken,
        };
        var bundleSize = PeerPaces && !isHeartbeat ? Math.Max(Bounds.SmallWriteSizeMax, Queues.Window.PieceSize) : 0;
        var room = WriterOf(lane).Add(Frame.HeaderSize + size, token, bundleSize);
        stamped.Write(room);
        first.CopyTo(room[Frame.HeaderSize..]);
        second.CopyTo(room[(Frame.HeaderSize + first.Length)..]);
        return stamped.Sequence;
    }

    /// <summary>Sends what was written. Called without the lock.</summary>
    internal void Flush()
    {
        WriterOf(LinkLane.Control).Flush(gathers: PeerPaces && _streams.Count >= LinkGatherStreamsMin);
        WriterOf(LinkLane.Bulk).Flush(gathers: false);
    }

    /// <summary>The transport has refused frames. They have their numbers already, so to the peer they are lost.</summary>
    internal void OnNotSent(ushort epoch, ulong token, IOException error)
    {
        lock (Gate)
        {
            if (epoch != _epoch) return;
            if (error is NotSentException) _streams.FailOpenedBy(token, error.Message);
            Lose(error.Message);
        }

        Beats.Changed();
    }

    // ---- receiving: a peer is believed only about its own link, and provokes only bounded responses -----------------

    private void Receive(LinkLane lane, ReadOnlyMemory<byte> message)
    {
        if (_ended) return;
        Beats.Counts.AddReceived(message.Length);
        if (message.Span is [Bundle.Magic, ..])
        {
            for (var rest = message[Bundle.HeadSize..]; Bundle.TryTake(ref rest, out var frame);) ReceiveFrame(lane, frame);
        }
        else
        {
            ReceiveFrame(lane, message);
        }

        Flush();
    }

    private void ReceiveFrame(LinkLane lane, ReadOnlyMemory<byte> message)
    {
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
            Lose("the sites use different versions of the link protocol");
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
            if (token == LaneWriter.HeartbeatToken)
            {
                if (_liveness.OnNobody() != LivenessChange.WentDown) return;
            }
            else
            {
                // An opening that nobody received: surely nothing was executed. The next heartbeat tells of the site itself.
                _streams.FailOpenedBy(token, $"{Peer} is down and did not receive the request");
                beat = wasUp;
            }

            if (wasUp) Lose("no connection to its agent");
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
            PeerPaces = heartbeat.Minor >= Frame.PacingMinor;
            BulkProof.IsMutual = heartbeat.Minor >= Frame.ProofMinor;
            BeginEpoch((ushort)(heartbeat.Epoch + 1), "its agent has restarted");
        }
        else if (change == LivenessChange.WentDown)
        {
            LoseLine();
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
        bool lost;
        (StreamHead Head, LinkStream Stream)? opened = null;
        var message = false;
        lock (Gate)
        {
            if (frame.FromSession != _liveness.PeerSession || frame.ToSession != _session) return;
            FollowEpoch(frame);
            if (frame.Epoch != _epoch) return;
            ref var received = ref _received[(int)lane];
            if (frame.Sequence <= received) return;
            lost = frame.Sequence > received + 1;
            lost = lost || WriterOf(LinkLane.Control).IsFlooded || !_parts.TryTake(frame, ref payload);
            if (lost)
            {
                Lose("messages were lost");
            }
            else
            {
                var now = NowUs;
                received = frame.Sequence;
                _liveness.OnFrame(frame.SentAtMs, now);
                if (lane == LinkLane.Bulk) NoteBulk(frame, payload.Length, now);
                if (lane == LinkLane.Bulk || (frame.Flags & FrameFlags.Acknowledge) != 0) Acknowledge(lane, now);
                var lateMs = _liveness.LatenessMs(frame.SentAtMs, now);
                NoteBacklog(frame, lateMs, now);
                (LinkError Error, string Detail)? refusal = null;
                if (frame.Kind == FrameKind.Message) message = lateMs <= frame.TimeToLiveMs;
                else if (frame.Kind == FrameKind.Open) opened = OnOpen(lane, frame, payload, lateMs, out refusal);
                else if (frame.Stream == 0) OnLinkFrame(frame, lateMs, now);
                else refusal = OnStreamFrame(lane, frame, payload, now);
                if (refusal is { } no) WriteReset(frame.Stream, no.Error, no.Detail);
            }
        }

        // The answer to a flood must not add to it.
        if (lost && !WriterOf(LinkLane.Control).IsFlooded) Beats.Changed();
        if (message) _owner.OnMessage(this, frame.Stream, payload);
        if (opened is { } open) _owner.OnStream(this, open.Head, new BufferedChannel(open.Stream));
    }

    private void NoteBulk(in Frame frame, int size, long now)
    {
        _bulkReceived += size;
        if (frame.Sequence == 1) BulkProof.OnFirstFrame(frame.Kind == FrameKind.Backlog && _sent[(int)LinkLane.Bulk] == 0, now);
    }

    private void Acknowledge(LinkLane lane, long now)
    {
        // A peer that heard no acknowledgements would stop at the end of its window.
        _liveness.OnProgress(now);
        Queues.Window.OnPeerLoad(now);
        var kind = lane == LinkLane.Bulk ? FrameKind.BulkAcknowledgement : FrameKind.ControlAcknowledgement;
        Write(LinkLane.Control, new Frame { Kind = kind, Offset = _received[(int)lane] }, now);
    }

    private void OnLinkFrame(in Frame frame, long lateMs, long now)
    {
        if (frame.Kind is not (FrameKind.BulkAcknowledgement or FrameKind.ControlAcknowledgement)) return;
        var lane = frame.Kind == FrameKind.BulkAcknowledgement ? LinkLane.Bulk : LinkLane.Control;
        if (Queues.Window.OnAcknowledged(lane, frame.Offset, lateMs * 1000, now)) _liveness.OnProgress(now);
        if (lane == LinkLane.Bulk) BulkProof.OnAcknowledged();
        Queues.Fill(now);
    }

    // What the peer sends waits in its own queues, and then in the line's.
    private void NoteBacklog(in Frame frame, long lateMs, long now)
    {
        var ms = Math.Min((ulong)lateMs + (frame.Kind == FrameKind.Backlog ? frame.Offset : 0), LinkBacklogMaxMs);
        (_peerBacklogUs, _peerBacklogAtUs) = (Math.Max((long)ms * 1000, PeerBacklogUs(now)), now);
    }

    private (LinkError, string)? OnStreamFrame(LinkLane lane, in Frame frame, ReadOnlySpan<byte> payload, long now)
    {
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
                return Explain(stream.OnData(lane, offset, payload, frame.Flags.HasFlag(FrameFlags.End), now), stream);
            case FrameKind.Data when _streams.WasOpened(frame.Stream):
                return (LinkError.Reset, "the request is no longer open");
            default:
                return null;
        }
    }

    private (LinkError, string)? Explain(PieceVerdict verdict, LinkStream stream)
    {
        switch (verdict)
        {
            case PieceVerdict.Breach:
                stream.Fail(LinkError.Reset, $"{Peer} sent too much data, or data out of order");
                return (LinkError.Reset, "too much data arrived, or data out of order");
            case PieceVerdict.Full:
                stream.Fail(LinkError.Reset, "this site's receive buffers are full");
                return (LinkError.Reset, "the site's receive buffers are full");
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
            : _streams.OpenedCount >= LinkStreamsMax ? (LinkError.TooManyStreams, $"too many requests are open ({LinkStreamsMax})")
            : Budget.Held > Bounds.LinkReceivedHeldMax / 2 ? (LinkError.TooManyStreams, "the site's receive buffers are full")
            : _owner.IsDraining ? (LinkError.Draining, "the site is draining")
            : null;
        if (refusal is not null) return null;
        var length = payload.Length >= 4 ? BinaryPrimitives.ReadInt32LittleEndian(payload) : -1;
        if (length < 0 || length > payload.Length - 4 || StreamHead.Decode(payload.Slice(4, length)) is not { } head)
        {
            refusal = (LinkError.ServiceRefused, "the request is malformed");
            return null;
        }

        var stream = new LinkStream(this, frame.Stream, opening: null);
        stream.OnCredit((long)Math.Min(frame.Offset, Bounds.StreamWindowSizeMax));
        _streams.AddOfPeer(stream);
        refusal = Explain(stream.OnData(lane, 0, payload[(4 + length)..], frame.Flags.HasFlag(FrameFlags.End), NowUs), stream);
        return refusal is null ? (head, stream) : null;
    }
}
