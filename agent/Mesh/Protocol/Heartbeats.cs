using System.Collections.Immutable;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>Sends and takes the heartbeats of one link, and keeps what they say of the peer. Guarded by the link's lock.</summary>
internal sealed class Heartbeats(
    string self, LinkSession link, Liveness liveness, ILinkTransport transport, ILinkOwner owner, TimeProvider time)
{
    private bool _warnedTwin;
    private ulong _traffic;
    private bool _hadTraffic;
    private TaskCompletionSource? _heard;
    private ImmutableDictionary<string, TimeSpan> _roundTripsFromThere = ImmutableDictionary<string, TimeSpan>.Empty;
    private string _heardRules = "";
    private SitePolicy _heardPolicy = SitePolicy.Open;

    /// <summary>What the link has carried.</summary>
    public LinkCounts Counts { get; } = new();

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
                        + (isSecond ? "keeps its link with the other one, which was there first" : "keeps its link with this one")
                        + ": end one of them and remove its data (CHEOPS_DATA), or give it a name of its own (CHEOPS_SITE)";
            }
        }
    }

    /// <summary>What the peer's last heartbeat said.</summary>
    public HeartbeatStatus PeerStatus
    {
        get;
        private set
        {
            field = value;
            _roundTripsFromThere = value.RoundTrips.ToImmutableDictionary(pair => pair.Key, pair => TimeSpan.FromMicroseconds(pair.Value));
        }
    } = new();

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
                        ? $"two machines run as {Peer}, and the link stays with the one that was there first: end one of them"
                        : liveness.Reason,
                    HeardAt = InstantOf(liveness.HeardUs),
                    RoundTrip = liveness.RoundTripUs < 0 ? null : TimeSpan.FromMicroseconds(liveness.RoundTripUs),
                    Delay = TimeSpan.FromMicroseconds(Math.Max(0, liveness.RoundTripUs)),
                    RoundTripAt = liveness.RoundTripUs < 0 ? null : InstantOf(liveness.RoundTripAtUs),
                    RoundTripsFromThere = _roundTripsFromThere,
                    Services = PeerStatus.Services,
                    AgentVersion = PeerStatus.AgentVersion,
                    Incarnation = PeerStatus.Incarnation,
                    SealingKey = PeerStatus.SealingKey,
                    HoldsReplicants = PeerStatus.HoldsReplicants,
                    EntryVersion = liveness.HeardUs < 0 ? (byte)0 : PeerStatus.EntriesRead,
                    Troubles = PeerStatus.Troubles,
                    Grant = PeerStatus.Allows.IsEmpty ? Grant.All : new Grant(PeerStatus.Allows),
                    Policy = PolicyOf(PeerStatus.Rules),
                    Relays = PeerStatus.Relays,
                    Through = link.Through,
                    Rest = TimeSpan.FromMicroseconds(liveness.RestUs),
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
            // One short question does not count: messages that go on and on do.
            var (traffic, hadTraffic, now) = (_traffic, _hadTraffic, NowUs);
            _traffic = link.Traffic;
            _hadTraffic = traffic != _traffic;
            isLost = liveness.Judge(isNeeded || link.StreamCount > 0 || (hadTraffic && _hadTraffic), now) == LivenessChange.WentDown;
            if (isLost) link.Lose(liveness.Reason);
            isDue = liveness.IsDue(now);
        }

        if (isLost) Changed();
        if (isDue) Beat();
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

    public void SendBeat()
    {
        var (allows, rules) = (owner.GrantTo(Peer).Levels, owner.RulesFor(Peer));
        var status = owner.Status with { SharesBulk = transport.SharesBulk, Allows = allows, Rules = rules };
        Frame frame;
        ReadOnlyMemory<byte> payload;
        lock (Gate) (frame, payload) = liveness.Next(status, NowUs);
        link.SendHeartbeat(frame, payload.Span);
    }

    // Whoever is told that a link has changed may ask it anything, so the lock is not held; and the peer hears of it at once.
    public void Changed()
    {
        SendBeat();
        Tell();
    }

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
        if (HeartbeatStatus.Decode(payload) is not { } status) return;
        bool answer;
        WarnOfTwins();
        lock (Gate)
        {
            var now = NowUs;
            var change = liveness.OnHeartbeat(frame, status, now);
            if (change == LivenessChange.Ignored) return;
            PeerStatus = status;
            transport.PeerSharesBulk = status.SharesBulk;
            answer = link.Follow(frame, change) | liveness.ShouldAnswer(change, status.Asks, now);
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
                here ??= $"two machines run as {Peer}, and its link with {self} stays with the one that was there first: end one of them";
        }

        if (here is not null) owner.Warn(here);
    }

    /// <summary>The link has given up what was under way. Called with the lock held.</summary>
    public void OnEpoch() => Counts.AddDrop();
}
