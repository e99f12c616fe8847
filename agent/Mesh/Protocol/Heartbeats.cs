using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>Sends and takes the heartbeats of one link, and keeps what they say of the peer. Guarded by the link's lock.</summary>
internal sealed class Heartbeats(
    string self, LinkSession link, Liveness liveness, ILinkTransport transport, ILinkOwner owner, TimeProvider time)
{
    private readonly StatusExchange _statuses = new();
    private readonly LinkUse _use = new();
    private readonly WallClocks _clocks = new();
    private HeartbeatStatus _own = new();
    private bool _isPartner;
    private bool _hasWorked;
    private bool _warnedTwin;
    private TaskCompletionSource? _heard;
    private ImmutableDictionary<string, TimeSpan> _roundTripsFromThere = ImmutableDictionary<string, TimeSpan>.Empty;
    private string _heardRules = "";
    private SitePolicy _heardPolicy = SitePolicy.Open;

    /// <summary>What this link, and the others to its site, have carried.</summary>
    public LinkCounts Counts { get; } = owner.CountsOf(link.Peer);

    /// <summary>Whether one end has asked for rare heartbeats, and the other one follows.</summary>
    public bool IsMetered => AgreedMs > Bounds.HeartbeatMs;

    /// <summary>The period at rest on which both ends agree: the longer setting, as far as both follow.</summary>
    public int AgreedMs => _statuses.IsMutual
        ? Math.Clamp(Math.Max(_own.HeartbeatMs, PeerStatus.HeartbeatMs), Bounds.HeartbeatMs, Math.Min(MostOf(_own), MostOf(PeerStatus)))
        : Bounds.HeartbeatMs;

    private static int MostOf(HeartbeatStatus end) =>
        end.HeartbeatMaxMs == 0 ? Bounds.HeartbeatSettingMaxMs : Math.Max(Bounds.HeartbeatMs, end.HeartbeatMaxMs);

    private Lock Gate => link.Gate;

    private string Peer => link.Peer;

    private long NowUs => link.NowUs;

    /// <summary>Whether heartbeats are rarer while nothing needs the link.</summary>
    public bool MayRest
    {
        get
        {
            lock (Gate) return liveness.MayRest;
        }
    }

    /// <summary>What a person should know of two agents that have this site's name; null for nothing.</summary>
    public string? Twin
    {
        get
        {
            lock (Gate)
            {
                var isSecond = liveness.IsTwin(NowUs);
                return !isSecond && !(PeerStatus.HearsTwo && liveness.IsUp) ? null
                    : $"two machines run as {self}, and {Peer} "
                        + (isSecond ? "stays linked with the other one, which came first" : "stays linked with this one")
                        + ". Stop one of them and delete its data (CHEOPS_DATA), or rename it (CHEOPS_SITE)";
            }
        }
    }

    /// <summary>What the peer's last heartbeat said.</summary>
    public HeartbeatStatus PeerStatus => _statuses.Peer;

    /// <summary>What is known of the peer.</summary>
    public SiteStatus Status
    {
        get
        {
            lock (Gate)
            {
                return new SiteStatus
                {
                    Name = Peer,
                    State = liveness.State,
                    Reason = liveness.HasTwin(NowUs)
                        ? $"two machines run as {Peer}, and only the first is linked. Stop one of them"
                        : liveness.Reason,
                    IsDuplicated = liveness.HasTwin(NowUs),
                    ClockOffset = _clocks.Offset,
                    Counts = Counts,
                    HeardAt = InstantOf(liveness.SignUs),
                    RoundTrip = liveness.RoundTripUs < 0 ? null : TimeSpan.FromMicroseconds(liveness.RoundTripUs),
                    ShortestRoundTrip = liveness.RoundTripUs < 0 ? null : TimeSpan.FromMicroseconds(liveness.ShortestRoundTripUs),
                    Delay = TimeSpan.FromMicroseconds(liveness.DelayUs),
                    RoundTripAt = liveness.RoundTripUs < 0 ? null : InstantOf(liveness.RoundTripAtUs),
                    RoundTripsFromThere = _roundTripsFromThere,
                    Services = PeerStatus.Services,
                    AgentVersion = PeerStatus.AgentVersion,
                    Incarnation = PeerStatus.Incarnation,
                    SealingKey = PeerStatus.SealingKey,
                    UserServices = PeerStatus.UserServices,
                    HoldsReplicants = PeerStatus.HoldsReplicants,
                    EntryVersion = liveness.HeardUs < 0 ? (byte)0 : PeerStatus.EntriesRead,
                    Troubles = PeerStatus.Troubles,
                    Failing = PeerStatus.Failing,
                    Grant = PeerStatus.Allows.IsEmpty ? Grant.All : new Grant(PeerStatus.Allows),
                    Policy = PolicyOf(PeerStatus.Rules),
                    Relays = PeerStatus.Relays,
                    Disk = PeerStatus.Disk,
                    HasSlowDisk = PeerStatus.HasSlowDisk,
                    Through = link.Through,
                    Rest = TimeSpan.FromMicroseconds(liveness.RestUs),
                    Heartbeat = TimeSpan.FromMilliseconds(AgreedMs),
                    IsSilent = liveness.IsLostInSilence,
                    Session = liveness.PeerSession,
                    Digests = PeerStatus.Digests,
                    AwayFromThere = PeerStatus.Away,
                    UnlinkedFromThere = PeerStatus.Unlinked,
                };
            }
        }
    }

    private DateTimeOffset? InstantOf(long us) => us < 0 ? null : time.GetUtcNow() - TimeSpan.FromMicroseconds(NowUs - us);

    /// <inheritdoc cref="LinkSession.Tick"/>
    public void Tick(bool isNeeded)
    {
        bool isLost, isDue;
        lock (Gate)
        {
            // A metered link that is down is looked for like any other.
            var (now, isMetered) = (NowUs, IsMetered && liveness.IsUp);
            var isUsed = _use.Tick(link.Traffic, link.StreamCount, isMetered);
            _isPartner = isNeeded;
            isLost = liveness.Judge(isUsed || (isNeeded && !isMetered), now) == LivenessChange.WentDown;
            if (isLost) link.LoseLine();
            isDue = liveness.IsDue(now);
        }

        if (isLost) Changed();
        if (isDue) Beat();
    }

    /// <summary>Counts streams that begin, or cease, to carry a link through another site.</summary>
    public void AddCarriers(int count)
    {
        lock (Gate) _use.Carriers += count;
    }

    /// <summary>The link has ended: nobody waits for the peer any more.</summary>
    public void End() => _heard?.TrySetResult();

    /// <summary>
    /// Before something is sent: where the peer was heard longer ago, since nothing needed the link, it is asked whether it is there. Waits
    /// until that is known: so what is sent to a site that has died meanwhile surely did not reach it.
    /// </summary>
    public async ValueTask ReachAsync()
    {
        while (!link.HasEnded && Ask() is { } heard) await heard;
    }

    /// <summary>Asks the peer whether it is there, where that is in doubt.</summary>
    /// <param name="isWanted">Whether it is to tell its news in any case.</param>
    /// <returns>Ends when more is known; null when it is known.</returns>
    public Task? Ask(bool isWanted = false)
    {
        bool asks;
        Task? heard = null;
        lock (Gate)
        {
            var now = NowUs;
            if (liveness.IsInDoubt(now))
                heard = (_heard ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            else if (liveness.IsUp && !isWanted) return null;
            asks = liveness.Ask(now);
        }

        if (asks) SendBeat();
        return heard;
    }

    /// <summary>Sends a heartbeat out of turn, for news of this site.</summary>
    public void Beat()
    {
        lock (Gate) liveness.BeginTurn();
        SendBeat();
    }

    // The status is made anew at every heartbeat of any link, and the rules rarely change.
    private SitePolicy PolicyOf(string rules)
    {
        if (rules != _heardRules) (_heardRules, _heardPolicy) = (rules, SitePolicy.ReadRules(rules));
        return _heardPolicy;
    }

    /// <summary>Sends a heartbeat.</summary>
    public void SendBeat()
    {
        var status = owner.Status with
        {
            SharesBulk = transport.SharesBulk,
            Allows = owner.GrantTo(Peer).Levels,
            Rules = owner.RulesFor(Peer),
            Digests = owner.DigestsFor(Peer),
        };
        Frame frame;
        ReadOnlyMemory<byte> payload;
        lock (Gate)
        {
            _own = _own with { HeartbeatMs = status.HeartbeatMs, HeartbeatMaxMs = status.HeartbeatMaxMs };
            status = status with { ClockMs = _clocks.Own(time.GetUtcNow(), NowUs) };
            (frame, status) = liveness.Next(IsMetered && liveness.IsUp ? AsMetered(status) : status with { Away = [] }, NowUs);
            payload = _statuses.Write(ref frame, status, liveness.IsUp, IsMetered);
        }

        link.SendHeartbeat(frame, payload.Span);
    }

    // That there is nothing to report goes without saying there.
    private HeartbeatStatus AsMetered(HeartbeatStatus status) => status with
    {
        RestMs = _isPartner ? AgreedMs : Math.Max(AgreedMs, status.RestMs),
        Digests = status.Digests.Samples == Digests.Quiet ? status.Digests with { Samples = 0 } : status.Digests,
    };

    /// <summary>Tells the peer and the owner that the link has changed.</summary>
    public void Changed()
    {
        SendBeat();
        Tell();
    }

    /// <summary>Tells the owner and whoever waits. They may ask the link anything, so its lock must not be held.</summary>
    public void Tell()
    {
        TaskCompletionSource? heard;
        lock (Gate) (heard, _heard) = (_heard, null);
        heard?.TrySetResult();
        owner.OnChanged(link);
    }

    /// <summary>Takes a heartbeat of the peer.</summary>
    public void Receive(in Frame frame, ReadOnlySpan<byte> payload)
    {
        bool answer;
        WarnOfTwins();
        lock (Gate)
        {
            if (_statuses.Read(frame, payload) is not { } status) return;
            var now = NowUs;
            var change = liveness.OnHeartbeat(frame, status, now);
            if (frame.FromSession != liveness.PeerSession) _statuses.NoteStranger();
            if (change == LivenessChange.Ignored) return;
            if (status.RoundTrips != PeerStatus.RoundTrips)
                _roundTripsFromThere = status.RoundTrips.ToImmutableDictionary(to => to.Key, to => TimeSpan.FromMicroseconds(to.Value));
            _clocks.Compare(status.ClockMs, frame.SentAtMs + liveness.LatenessMs(frame.SentAtMs, now), time.GetUtcNow());
            _statuses.Keep(frame, status, liveness.IsHeardBy(frame));
            transport.PeerSharesBulk = status.SharesBulk;
            var (isNewEpoch, isTurn) = (link.Follow(frame, change), _statuses.IsMutual && liveness.JoinsIn());
            if (isTurn) liveness.BeginTurn();
            answer = liveness.ShouldAnswer(change, status.Asks, now) || isNewEpoch || isTurn;
            _hasWorked |= liveness.IsUp && change == LivenessChange.Heard;
        }

        if (answer) SendBeat();
        Tell();
    }

    // Once, until they are no more.
    private void WarnOfTwins()
    {
        var here = Twin;
        lock (Gate)
        {
            var there = liveness.HasTwin(NowUs);
            if (_warnedTwin == (there || here is not null)) return;
            _warnedTwin = !_warnedTwin;
            if (there)
                here ??= $"two machines run as {Peer}, and only the first is linked with {self}. Stop one of them";
        }

        if (here is not null) owner.Warn(here);
    }

    /// <summary>Counts bytes that were sent. Without a connection they never leave this machine.</summary>
    public void OnSent(int bytes)
    {
        if (liveness.State != SiteState.Down || liveness.IsLostInSilence) Counts.AddSent(bytes);
    }

    /// <summary>The link has given up what was under way. Called with the lock held.</summary>
    public void OnEpoch()
    {
        // The two ends may go through several epochs until they agree again.
        if (_hasWorked && !link.HasEnded) Counts.AddDrop();
        _hasWorked = false;
    }
}
