using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>What a heartbeat, or its absence, changed.</summary>
internal enum LivenessChange : byte
{
    /// <summary>Late, doubled or of a dead process: no sign of life.</summary>
    Ignored,
    /// <summary>Nothing but the time it was heard.</summary>
    Heard,
    /// <summary>The site is up from now on.</summary>
    CameUp,
    /// <summary>The site is down from now on.</summary>
    WentDown,
    /// <summary>The peer's process is another than before.</summary>
    Renewed,
}

/// <summary>
/// Whether one other site is there. It is up while its heartbeats arrive and echo a recent one of
/// ours: both directions are known to work. Pure: times are handed in, in microseconds. Guarded by the link's lock.
/// </summary>
/// <remarks>
/// Where a site has many links, those that nothing needs <em>rest</em>: each end beats as rarely as it tells, and the other one judges it
/// by that. Whoever needs the link <em>asks</em> with each heartbeat, every second, and is answered at once. It judges by that, beginning
/// when it asked first: so nothing has to be agreed on, and a lost message delays an answer only. A site that does not tell how rare its
/// heartbeats are is older, or rests nowhere, and its links do not rest. A metered link rests in the same way. On a slow line the silence
/// may be longer, and other frames keep a link up while its heartbeats wait behind them. A site that is down is tried after a quarter of
/// the time that it has been down, at most as rarely as at rest. One that is heard again has all others tried at once. Services, errors,
/// draining and the first replica are told out of turn.
/// </remarks>
/// <param name="session">This process to the peer.</param>
/// <param name="beats">When heartbeats go.</param>
internal sealed class Liveness(uint session, BeatSchedule beats)
{
    /// <summary>The round trip that three heartbeats of silence have room for.</summary>
    private const int LinkDelayFreeMs = 100;

    /// <summary>Heartbeats that are sent out of turn between two in turn, so that a link comes up at once.</summary>
    private const int HeartbeatAnswersMax = 4;

    // What was heard just before a cut is not older than the bound when the next look comes: three heartbeats in all.
    private long SilenceMaxUs => SilenceOf(BeatSchedule.Least);

    // Who is late by a heartbeat may have died, and another agent of its name be the next start of it.
    private const long MissedUs = Bounds.HeartbeatMs * 2000L;

    // For how long a sign of life spares a request the question, however slow or long the way is.
    private const long FreshUs = ((Bounds.HeartbeatsMissedMax * Bounds.HeartbeatMs) - Bounds.LinkTickMs) * 1000L;

    private const string Nobody = "no connection to its agent";

    // Looks come every LinkTickMs. When one comes so much later, this process has stood still, and could hear nobody.
    private const long StoodStillUs = 2 * Bounds.HeartbeatMs * 1000L;

    private const long TickUs = Bounds.LinkTickMs * 1000L;

    // For how long beyond its silence a peer is asked that does not answer, unless something needs the link.
    private const long AskedUs = 2 * Bounds.HeartbeatMs * 1000L;

    // For how long another agent of the same name is told of after it was heard.
    private const long TwinToldUs = 10_000_000;

    // For how long an agent leaves a link to the one that was there first, after it last heard that this one has it.
    private const long SecondUs = 30_000_000;

    private readonly long[] _sentUs = new long[64];
    private readonly PeerClock _clock = new();
    private readonly RoundTripFilter _roundTrip = new();
    private ulong _beat;
    private ulong _peerBeat;
    private uint _formerSession;
    private long _echoedUs = -1;
    private long _frameUs = -1;
    private long _renewedUs = -1;
    private long _twinUs = -1;
    private long _rivalUs = -1;
    private long _secondUs = -1;
    private long _othersSinceUs = -1;
    private bool _isHasty;
    private int _answersLeft;
    private long _judgedUs = -1;
    private long _upUs;

    // How long the last heartbeat had waited for this process.
    private long _unreadUs;

    // Silence counts from here at the earliest: when this process awoke, and, on a link that is needed, when the peer was asked.
    private long _awakeUs = -1;
    private long _askedUs = -1;
    private bool _isQuick = true;
    private int _peerRest;

    /// <summary>How many times longer than on a link of their own heartbeats may take.</summary>
    public int Patience { get; set; } = 1;

    /// <summary>The site's state.</summary>
    public SiteState State { get; private set; }

    /// <summary>Why, in words for a person.</summary>
    public string Reason { get; private set; } = "no heartbeat yet";

    /// <summary>The peer's session; 0 while it is not known.</summary>
    public uint PeerSession { get; private set; }

    /// <summary>When it was last heard; -1 for never.</summary>
    public long HeardUs { get; private set; } = -1;

    /// <inheritdoc cref="RoundTripFilter.MedianUs"/>
    public long RoundTripUs => _roundTrip.MedianUs;

    /// <inheritdoc cref="RoundTripFilter.ShortestUs"/>
    public long ShortestRoundTripUs => _roundTrip.ShortestUs;

    /// <inheritdoc cref="RoundTripFilter.DelayUs"/>
    public long DelayUs => _roundTrip.DelayUs;

    /// <summary>When a heartbeat or another frame last arrived; -1 for never.</summary>
    public long SignUs => Math.Max(HeardUs, _frameUs);

    /// <summary>Whether the peer is down, and the transport does not know of it.</summary>
    public bool IsLostInSilence => State == SiteState.Down && Reason != Nobody;

    private long SlackUs => Bounds.LinkSilenceRoundTrips * Math.Max(0, DelayUs - (LinkDelayFreeMs * 1000L));

    /// <summary>When it was measured.</summary>
    public long RoundTripAtUs { get; private set; }

    /// <summary>Whether the site is up, draining or not.</summary>
    public bool IsUp => State is SiteState.Up or SiteState.Draining;

    /// <summary>Whether one end beats more rarely while nothing needs the link.</summary>
    public bool MayRest => _peerRest > BeatSchedule.Least || beats.Longest > BeatSchedule.Least;

    /// <summary>For how much longer than on a fast link that is in use the peer may be silent now.</summary>
    public long RestUs => SlackUs + (!MayRest || (_isQuick && HeardUs >= _askedUs) ? 0 : SilenceOf(_peerRest) - SilenceMaxUs);

    /// <summary>Whether the peer may be gone without it being noticed yet, as the link rests.</summary>
    public bool IsInDoubt(long now) => IsUp && _peerRest > BeatSchedule.Least && now - SignUs > FreshUs;

    /// <summary>Whether two agents that live have the peer's name. The link stays with the one that was there first.</summary>
    public bool HasTwin(long now) => _twinUs >= 0 && now - _twinUs <= TwinToldUs;

    /// <summary>Whether the peer hears another agent that has this site's name.</summary>
    public bool IsTwin(long now) => IsSecond(now) || (_othersSinceUs >= 0 && now - _othersSinceUs > SilenceOf(_peerRest));

    /// <summary>Whether another agent that has this site's name was there first, and the link is that one's.</summary>
    public bool IsSecond(long now) => _secondUs >= 0 && now - _secondUs <= SecondUs;

    /// <summary>Makes the next heartbeat.</summary>
    /// <param name="status">What it says of the site.</param>
    /// <param name="now">Now.</param>
    /// <returns>Its header, without what the link adds, and all that it says.</returns>
    public (Frame Frame, HeartbeatStatus Status) Next(HeartbeatStatus status, long now)
    {
        // A process may stand still before its first look.
        if (_judgedUs < 0) _judgedUs = now;
        _sentUs[++_beat % (ulong)_sentUs.Length] = now;
        beats.Sent(status.RestMs / Bounds.LinkTickMs);
        var frame = new Frame
        {
            Kind = FrameKind.Heartbeat,
            Offset = _beat,
            TimeToLiveMs = (uint)((Bounds.HeartbeatMs * Bounds.HeartbeatsMissedMax * Patience) + (SlackUs / 1000) + Timeouts.LinkSlackMs),
            ToSession = IsSilent(SignUs, now, _peerRest) ? 0 : PeerSession,
        };
        return (frame, status with
        {
            Echo = _peerBeat,
            HeldMicroseconds = _peerBeat == 0 ? 0 : (ulong)(now - HeardUs + _unreadUs),
            HearsTwo = HasTwin(now),
            IsSecond = IsSecond(now),
            Asks = _peerRest > BeatSchedule.Least && (_isQuick || !IsUp),
        });
    }

    /// <summary>Begins to ask the peer whether it is there, at once; false when it is being asked already.</summary>
    public bool Ask(long now)
    {
        if (!MayRest || (_isQuick && HeardUs < _askedUs)) return false;
        (_isQuick, _askedUs) = (true, now);
        return true;
    }

    /// <summary>
    /// Counts a tick; whether a heartbeat is due. One that is not heard is looked for the more rarely, the longer it has been away.
    /// </summary>
    public bool IsDue(long now) => beats.Tick(
        _isQuick ? BeatSchedule.Least : IsUp ? int.MaxValue : (int)Math.Min(int.MaxValue, (now - _upUs) / (4000L * Bounds.LinkTickMs)));

    /// <summary>
    /// Whether a heartbeat should go out of turn: the peer asks, or both ends are to come up at once and not a second later.
    /// </summary>
    public bool ShouldAnswer(LivenessChange change, bool asks, long now) =>
        (asks && now - _sentUs[_beat % (ulong)_sentUs.Length] >= Bounds.HeartbeatMs * 500L) || ShouldAnswer(change);

    /// <summary>Whether the next heartbeat in turn goes now, right after the peer's. One of the two ends does so.</summary>
    public bool JoinsIn() => IsUp && session < PeerSession && beats.JoinsIn(_peerRest);

    /// <summary>Whether a heartbeat's sender hears this process.</summary>
    public bool IsHeardBy(in Frame heartbeat) => heartbeat.ToSession == session;

    private bool ShouldAnswer(LivenessChange change) => change switch
    {
        LivenessChange.Renewed or LivenessChange.CameUp => _answersLeft-- > 0,
        LivenessChange.Heard when !IsUp => _answersLeft-- > 0,
        _ => false,
    };

    /// <summary>It is time for the next heartbeat in turn: then a few may be answered out of turn again.</summary>
    public void BeginTurn() => _answersLeft = HeartbeatAnswersMax;

    /// <summary>How late a frame arrives that was sent at <paramref name="sentMs"/>.</summary>
    public long LatenessMs(uint sentMs, long now) => _clock.LatenessMs(sentMs, now);

    /// <summary>The next frame of a lane has arrived: the peer is heard, though its heartbeats may wait behind other frames.</summary>
    public void OnFrame(uint sentMs, long now)
    {
        if (IsUp && LatenessMs(sentMs, now) <= Bounds.LaneSilenceMaxMs) _frameUs = now;
    }

    /// <summary>The peer has acknowledged bytes that it had not acknowledged before: it hears this site.</summary>
    public void OnProgress(long now)
    {
        if (IsUp) _echoedUs = now;
    }

    /// <summary>Takes a heartbeat.</summary>
    public LivenessChange OnHeartbeat(in Frame frame, HeartbeatStatus status, long now)
    {
        var renewed = frame.FromSession != PeerSession;
        if (renewed && !Follows(frame.FromSession, status, now)) return LivenessChange.Ignored;
        if (renewed) Renew(frame.FromSession, now);
        var lateMs = LatenessMs(frame.SentAtMs, now);
        if (frame.Offset <= _peerBeat || lateMs > frame.TimeToLiveMs) return LivenessChange.Ignored;
        _peerBeat = frame.Offset;
        _peerRest = status.RestMs / Bounds.LinkTickMs;
        HeardUs = now;

        _unreadUs = UnreadUs(lateMs, now);
        var hearsUs = IsHeardBy(frame);
        if (hearsUs || frame.ToSession == 0) _othersSinceUs = -1;
        else if (_othersSinceUs < 0) _othersSinceUs = now;
        if (hearsUs) _secondUs = -1;
        else if (status.HearsTwo && frame.ToSession != 0) _secondUs = now;
        if (hearsUs && status.Echo > 0 && status.Echo <= _beat && _beat - status.Echo < (ulong)_sentUs.Length)
            OnEcho(now, _sentUs[status.Echo % (ulong)_sentUs.Length], status.HeldMicroseconds);
        var change = Decide(hearsUs, status.Draining, now);
        return renewed ? LivenessChange.Renewed : change;
    }

    // The time in which this process stood still is not the line's, and must not make either end more patient. If the peer's clock was
    // not known before, no lateness tells that time, and so much is claimed that neither end takes a sample.
    private long UnreadUs(long lateMs, long now)
    {
        var awakeUs = _judgedUs >= 0 && now - _judgedUs > StoodStillUs ? now : _awakeUs;
        if (awakeUs < 0) return 0;
        if (_renewedUs > awakeUs - TickUs && now - awakeUs < TickUs) return int.MaxValue;

        return now - (lateMs * 1000) < awakeUs ? Math.Max(0, lateMs) * 1000 : 0;
    }

    // Another agent of the peer's name is the next start of it, the one before it, or runs beside it with a copy of its data. The one that
    // is there keeps the link for as long as it beats; what the one before it said last may come late.
    private bool Follows(uint other, HeartbeatStatus status, long now)
    {
        // One that rests is asked first whether it is there.
        if (IsUp && !_isQuick) Ask(now);
        var lives = status.Echo > 0 && status.Echo <= _beat && _beat - status.Echo < (ulong)_sentUs.Length
            && _sentUs[status.Echo % (ulong)_sentUs.Length] > _renewedUs;
        var isFormer = other == _formerSession;
        if (!IsBeating(now)) return !status.IsSecond && (lives || !isFormer);
        if (!lives) return false;

        // Both were heard in turn.
        if (_rivalUs >= 0 && HeardUs > _rivalUs && now - _rivalUs <= SilenceMaxUs) _twinUs = now;
        _rivalUs = now;
        return isFormer && _isHasty && now - _renewedUs <= SilenceMaxUs;
    }

    private bool IsBeating(long now) => State == SiteState.Up && now - Math.Max(HeardUs, _askedUs) <= MissedUs;

    private LivenessChange Decide(bool hearsUs, bool draining, long now)
    {
        if (!hearsUs || IsSilent(_echoedUs, now, beats.Longest))
        {
            if (IsUp) return Down("the link works in one direction only, or its agent has restarted");
            if (State == SiteState.Incompatible) State = SiteState.Down;
            Reason = IsTwin(now) ? "it is linked with another machine that has this site's name" : "it gets no heartbeats from here";
            return LivenessChange.Heard;
        }

        var wasUp = IsUp;
        State = draining ? SiteState.Draining : SiteState.Up;
        Reason = draining ? "it is draining" : "";
        return wasUp ? LivenessChange.Heard : LivenessChange.CameUp;
    }

    /// <summary>Looks whether the peer has fallen silent. Called every <see cref="Bounds.LinkTickMs"/>.</summary>
    /// <param name="isNeeded">Whether something needs the link.</param>
    /// <param name="now">Now.</param>
    public LivenessChange Judge(bool isNeeded, long now)
    {
        if (_judgedUs >= 0 && now - _judgedUs > StoodStillUs) (_isQuick, _askedUs, _awakeUs) = (true, now, now);
        _judgedUs = now;
        Quicken(isNeeded, now);
        if (!IsUp) return LivenessChange.Heard;
        _upUs = now;
        if (IsSilent(SignUs, now, _peerRest)) return Down($"no heartbeat for {(now - SignUs) / 1_000_000.0:0.0} s");

        // Its echoes wait behind the frames that still arrive. If it does not hear this site, it soon sends none any more.
        if (_frameUs > HeardUs) return LivenessChange.Heard;
        return IsSilent(_echoedUs, now - (EveryMs(Math.Min(_peerRest, beats.Longest)) * 1000L), Math.Max(_peerRest, beats.Longest))
            ? Down("the link works in one direction only")
            : LivenessChange.Heard;
    }

    /// <summary>A heartbeat surely reached nobody.</summary>
    public LivenessChange OnNobody()
    {
        if (State is SiteState.Down && Reason == Nobody) return LivenessChange.Heard;
        return Down(Nobody);
    }

    /// <summary>The peer speaks a newer major version.</summary>
    public void OnIncompatible(byte major)
    {
        State = SiteState.Incompatible;
        Reason = $"it uses version {major} of the link protocol, and this site uses version {Frame.Major}. Upgrade this site";
    }

    private LivenessChange Down(string reason)
    {
        State = SiteState.Down;
        Reason = reason;
        return LivenessChange.WentDown;
    }

    // Who is asked is so until it is heard: whatever needed the link may have given up before that.
    private void Quicken(bool isNeeded, long now)
    {
        var isQuick = isNeeded || !MayRest || (IsUp && _peerRest == 0) || HasTwin(now) || IsSecond(now)
            || (_isQuick && HeardUs < _askedUs && now - _askedUs <= SilenceMaxUs + AskedUs);
        if (isQuick && !_isQuick) _askedUs = now;
        _isQuick = isQuick;
    }

    private int EveryMs(int rest) => (_isQuick ? BeatSchedule.Least : Math.Max(BeatSchedule.Least, rest)) * Bounds.LinkTickMs;

    private long SilenceOf(int rest)
    {
        var ticks = (Math.Max(BeatSchedule.Least, rest) + (BeatSchedule.Least * (Patience - 1))) * Bounds.HeartbeatsMissedMax;
        return ((((ticks - 1) * Bounds.LinkTickMs) + Timeouts.LinkSlackMs) * 1000L) + SlackUs;
    }

    // To be asked gives nobody more time than rest does.
    private bool IsSilent(long sinceUs, long now, int rest) =>
        sinceUs < 0 || now - Math.Max(sinceUs, _awakeUs) > SilenceOf(rest)
        || (_isQuick && now - Math.Max(sinceUs, _askedUs) > SilenceMaxUs);

    private void OnEcho(long now, long sentUs, ulong heldUs)
    {
        _echoedUs = Math.Max(_echoedUs, sentUs);
        var sample = now - sentUs - _unreadUs - (long)Math.Min(heldUs, int.MaxValue);
        if (sample < 0) return;
        _roundTrip.Add(sample, now);
        RoundTripAtUs = now;
    }

    private void Renew(uint peerSession, long now)
    {
        // One that was late only, and not dead, gets the link back.
        _isHasty = IsUp && !IsSilent(SignUs, now, _peerRest) && !(_isHasty && peerSession == _formerSession);
        _renewedUs = now;
        _rivalUs = -1;
        _formerSession = PeerSession;
        PeerSession = peerSession;
        _peerBeat = 0;
        _echoedUs = -1;
        _clock.Reset();
    }
}
