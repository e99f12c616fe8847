using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Mesh.Relaying;
using Cheops.Agent.Transport;
using Cheops.Agent.Transport.Compression;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Mesh.Node;

/// <summary>Takes a message that another site's agent sent to a channel here.</summary>
/// <param name="site">The site it came from, proven by the link.</param>
/// <param name="channel">The channel.</param>
/// <param name="message">Its bytes, valid during the call only.</param>
public delegate void MeshMessageHandler(string site, ulong channel, ReadOnlySpan<byte> message);

/// <summary>This site's end of all its links.</summary>
public sealed class MeshNode : IMesh, ILinkOwner, IDisposable
{
    private readonly MeshOptions _options;
    private readonly OwnStatus _own;
    private readonly TimeProvider _time;
    private readonly Lock _pacing = new();
    private readonly ConcurrentDictionary<string, CompressionBudget> _compression = new();
    private readonly Action<string> _warn;
    private readonly Func<string, ILinkTransport> _transport;
    private readonly Func<uint> _newSession;
    private readonly Random _chance;
    private readonly WindowBudget _budget = new();
    private readonly Neighbours _neighbours = new();
    private readonly RelayedLinks _relayed;
    private readonly OccasionalLinks _occasional;
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, LinkCounts> _counts = new(StringComparer.Ordinal);
    private volatile Digests _digests = Digests.None;
    private volatile ImmutableSortedDictionary<string, LinkSession> _links;
    private ITimer? _timer;
    private int _ticksAtOnce = 1;
    private ImmutableArray<SiteStatus> _sites;
    private volatile SitePolicy _policy = SitePolicy.Open;
    private HashSet<string> _partners = [];
    private bool _toldReplicants;
    private int _ticks;
    private Func<InboundStream, Task>? _handler;

    /// <summary>Makes a node with a link to each peer.</summary>
    /// <param name="options">Its configuration.</param>
    /// <param name="transport">Makes the transport to a peer.</param>
    /// <param name="newSession">Draws the number of a session of this process with a peer; never 0, and never one drawn before.</param>
    /// <param name="chance">Decides when heartbeats go.</param>
    /// <param name="time">The clock.</param>
    /// <param name="warn">Receives warnings for the operator.</param>
    public MeshNode(
        MeshOptions options, Func<string, ILinkTransport> transport, Func<uint> newSession, Random chance, TimeProvider time,
        Action<string> warn)
    {
        _options = options;
        _transport = transport;
        _newSession = newSession;
        _chance = chance;
        _time = time;
        _warn = warn;
        _own = new OwnStatus(options);
        _relayed = new RelayedLinks(new RelayedParts
        {
            Site = options.Site,
            Limits = options.Relay,
            Direct = DirectTo,
            Known = site => (object?)DirectTo(site) ?? _occasional!.KeyOf(site),
            Connect = (peer, through, carrier) =>
                new LinkSession(options.Site, peer, newSession(), carrier, this, _budget, time, new BeatSchedule(chance.Next))
                {
                    Through = through,
                },
            Ended = OnEnded,
            Time = time,
            Warn = warn,
        });
        _occasional = new OccasionalLinks(_relayed, this, () => Ask(static link => link.IsUp), Notice, time);
        _links = options.Peers.ToImmutableSortedDictionary(peer => peer.Site, peer => Connect(peer.Site), StringComparer.Ordinal);
        _sites = Snapshot();
    }

    private LinkSession? DirectTo(string site) => _links.GetValueOrDefault(site);

    private LinkSession Connect(string peer) =>
        new(_options.Site, peer, _newSession(), _transport(peer), this, _budget, _time, new BeatSchedule(_chance.Next));

    /// <inheritdoc/>
    public ImmutableArray<SiteStatus> Sites
    {
        get
        {
            lock (_gate) return _sites;
        }
    }

    /// <summary>
    /// The same, made anew: <see cref="SiteStatus.HeardAt"/> by the time of day as it is now. In <see cref="Sites"/> it is as it was when
    /// something was heard last: after a jump of the time of day, ages counted from there would be wrong.
    /// </summary>
    public ImmutableArray<SiteStatus> SitesNow
    {
        get
        {
            lock (_gate) return Snapshot();
        }
    }

    /// <inheritdoc/>
    public Func<InboundStream, Task> StreamHandler
    {
        set => _handler = value;
    }

    /// <inheritdoc/>
    public SitePolicy Policy => _policy;

    /// <summary>Returns whether a site's link proves its name. Set before the start.</summary>
    public Func<string, bool> IsProven { get; set; } = static _ => true;

    /// <inheritdoc cref="IMesh.GrantTo"/>
    public Grant GrantTo(string site) =>
        _policy is { Narrows: true } policy && site != _options.Site ? policy.GrantTo(site, IsProven(site)) : Grant.All;

    /// <inheritdoc cref="IMesh.Honours"/>
    public bool Honours(string site) => site == _options.Site || _policy.Honours(site, IsProven(site));

    /// <inheritdoc/>
    public void TellUnlinked() => _own.TellUnlinked();

    /// <summary>Returns whether an invited site has an address. Set before the start.</summary>
    public Func<string, bool> HasAddress { get; set; } = static _ => false;

    /// <inheritdoc/>
    public bool CanBeDialled(string site) => HasAddress(site);

    /// <summary>Returns the labels of a site. Set before the start.</summary>
    public Func<string, Labels> Labelled { get; set; } = static _ => Labels.None;

    /// <inheritdoc/>
    public Labels LabelsOf(string site) => Labelled(site);

    string ILinkOwner.RulesFor(string site) =>
        _policy is { Narrows: true } policy && GrantTo(site).Most == Access.Write
            ? policy.WriteRules(_links.Keys.Where(peer => !IsProven(peer)))
            : "";

    /// <summary>Takes over what other sites may do here, and tells them at once.</summary>
    public void SetPolicy(SitePolicy policy)
    {
        _policy = policy;
        if (_timer is not null) Beat();
    }

    /// <summary>What the links to a site have carried, for metrics.</summary>
    public LinkCounts CountsOf(string site) => _counts.GetOrAdd(site, static _ => new LinkCounts());

    /// <summary>What is known of the direct links alone.</summary>
    public IEnumerable<SiteStatus> DirectLinks => Sessions.Select(static link => link.Status);

    /// <summary>Returns, for each heartbeat, the digest of the groups that are shared with a site.</summary>
    public Func<string, long> GroupsDigest { get; set; } = static _ => 0;

    Digests ILinkOwner.DigestsFor(string site) => _digests with { Groups = GroupsDigest(site) };

    /// <inheritdoc/>
    public void Announce(Func<Digests, Digests> change)
    {
        var before = _digests;
        lock (_gate) _digests = change(_digests);

        // A roll-out must not wait for links that rest. A site that has the same digest need not hear it at once.
        var fleets = _digests.Fleets;
        foreach (var link in fleets == before.Fleets ? [] : Sessions)
        {
            if (link.IsUp && link.Status is var peer && peer.Has(PeerFeature.Fleets) && peer.Digests.Fleets != fleets) link.Beats.Beat();
        }
    }

    /// <summary>What each link carries now, for metrics.</summary>
    public IEnumerable<(string Site, int Streams, long BulkSent, long BulkReceived, long BulkWindow)> Traffic =>
        Sites.Select(site => DirectTo(site.Name) is { } direct ? _relayed.Best(direct) : _relayed.Of(site.Name)).OfType<LinkSession>()
            .Select(link => (link.Peer, link.StreamCount, link.Bulk.Sent, link.Bulk.Received, link.Bulk.Window));

    /// <summary>
    /// Bytes received from other sites that wait to be read, for metrics; never past <see cref="Bounds.LinkReceivedHeldMax"/>.
    /// </summary>
    public long ReceivedHeld => _budget.Held;

    /// <summary>The links between others that go through this site now, and the bytes that it has passed.</summary>
    public (int Links, long Bytes) Relayed => _relayed.Relayed;

    /// <summary>
    /// Lets sites prove who they are from end to end. Without it there are no links through others. Set before the start.
    /// </summary>
    internal LinkSecurity? Security
    {
        set => _relayed.Security = value;
    }

    private IEnumerable<LinkSession> Sessions => _links.Values;

    bool ILinkOwner.IsDraining => _own.IsDraining;

    HeartbeatStatus ILinkOwner.Status =>
        _own.ToHeartbeat(Sites, _links.Count) with { UserServices = _policy.UserServices, HoldsReplicants = HoldsReplicants() };

    /// <summary>Announces this site's durable data from now on. Before the first peer is heard.</summary>
    /// <param name="incarnation">Their name.</param>
    /// <param name="sealingKey">The public key for which credentials are sealed to this site.</param>
    public void SetData(string incarnation, string sealingKey)
    {
        _own.SetData(incarnation, sealingKey);
        Publish();
        if (_timer is not null) Beat();
    }

    /// <summary>Returns, for each heartbeat, whether this site holds replicas.</summary>
    public Func<bool> HoldsReplicants { get; set; } = static () => false;

    /// <summary>Returns the sites with which this one shares something: their reachability is probed.</summary>
    public Func<IEnumerable<string>> Partners { get; set; } = static () => [];

    /// <summary>Begins to receive and to send heartbeats.</summary>
    public void Start()
    {
        foreach (var link in Sessions) link.Start();
        var period = TimeSpan.FromMilliseconds(Bounds.LinkTickMs);
        _timer = _time.CreateTimer(static state => ((MeshNode)state!).OnTimer(), this, period, period);
        Pace();
    }

    /// <summary>
    /// Takes over other peers: links to new ones begin, those to the ones that are missing end. After the start; not at once by several.
    /// </summary>
    /// <param name="peers">The names of all peers.</param>
    public void SetPeers(IReadOnlyCollection<string> peers)
    {
        var gone = _links.Where(link => !peers.Contains(link.Key)).ToArray();
        var added = peers.Where(peer => !_links.ContainsKey(peer)).Select(peer => KeyValuePair.Create(peer, Connect(peer))).ToArray();
        lock (_gate)
        {
            _links = _links.RemoveRange(gone.Select(link => link.Key)).AddRange(added);
            _occasional.SetLasting(_links.ContainsKey);
        }

        foreach (var link in gone) link.Value.End("the site is no longer in the mesh");
        _relayed.Forget(gone.Select(link => link.Key));
        foreach (var link in added) link.Value.Start();
        Pace();
        Publish();
    }

    /// <summary>
    /// Takes over which sites may be linked when they are needed; those among them that are peers have their links anyway.
    /// </summary>
    public void SetOccasional(IEnumerable<OccasionalSite> sites)
    {
        OccasionalSite[] all = [.. sites];
        string[] gone;
        lock (_gate) gone = _occasional.Set(all, _links.ContainsKey);
        _relayed.Forget(gone.Where(site => !_links.ContainsKey(site)));
        Pace();
        Publish();
    }

    /// <summary>Announces that this one takes no new requests.</summary>
    public void Drain()
    {
        _own.Drain();
        Beat();
    }

    /// <inheritdoc cref="LinkSession.SettleAsync"/>
    public Task SettleAsync() => Task.WhenAll(Sessions.Concat(_relayed.Sessions).Select(link => link.SettleAsync()));

    /// <summary>Changes the versions that this site's services are known to have.</summary>
    public void SetServices(ImmutableDictionary<string, string> services)
    {
        _own.SetServices(services);
        Publish();
        Beat();
    }

    /// <summary>Changes which of this site's services do not respond.</summary>
    /// <param name="troubles">The services, each with the reason.</param>
    public void SetTroubles(ImmutableDictionary<string, string> troubles)
    {
        _own.SetTroubles(troubles);
        Publish();
        Beat();
    }

    /// <inheritdoc/>
    public void AnnounceFailing(string services)
    {
        if (!_own.SetFailing(services)) return;
        Publish();
        Beat();
    }

    /// <summary>Changes the state of this site's disk.</summary>
    public void SetDisk(DiskState disk)
    {
        _own.SetDisk(disk);
        Publish();
        Beat();
    }

    /// <summary>Changes whether this site's disk is slow.</summary>
    public void SetSlowDisk(bool isSlow)
    {
        _own.SetSlowDisk(isSlow);
        Publish();
        Beat();
    }

    // A site that knows no other has nothing to tick. Links without streams do with two ticks at a time, which saves wake-ups.
    private void Pace()
    {
        lock (_pacing)
        {
            var isAlone = _links.IsEmpty && _occasional.Statuses.IsEmpty;
            var ticks = isAlone ? 0 : _occasional.Statuses.IsEmpty && Sessions.All(static link => link.StreamCount == 0) ? 2 : 1;
            if (_timer is null || ticks == _ticksAtOnce) return;
            _ticksAtOnce = ticks;
            var period = isAlone ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(ticks * Bounds.LinkTickMs);
            _timer.Change(period, period);
        }
    }

    private void OnTimer()
    {
        for (var left = _ticksAtOnce; left > 0; left--) Tick();
        Pace();
    }

    private void Tick()
    {
        var isTurn = ++_ticks % BeatSchedule.Least == 0;
        if (isTurn) LookAround();
        foreach (var (site, link) in _links) link.Tick(_partners.Contains(site));
        _relayed.Tick(Sessions, this);
        if (isTurn && !_occasional.Statuses.IsEmpty) _occasional.Tick(_partners);
    }

    // Where there are few sites all links beat as often as they can, and nobody has to know which are needed.
    private void LookAround()
    {
        if (_occasional.Statuses.IsEmpty && !Sessions.Any(link => link.Beats.MayRest)) return;
        _partners = Partners().ToHashSet(StringComparer.Ordinal);
        if (HoldsReplicants() == _toldReplicants) return;
        _toldReplicants = !_toldReplicants;
        Beat();
    }

    private void Ask(Func<LinkSession, bool> whom)
    {
        foreach (var link in Sessions.Where(whom)) _ = link.Beats.Ask(isWanted: true);
    }

    private void Beat()
    {
        foreach (var link in Sessions) link.Beats.Beat();
        _relayed.Beat();
    }

    /// <summary>Explains why a site is not linked, where that is wanted, and what to do; null for nothing. Set before the start.</summary>
    internal Func<string, string?> BarOf { get; set; } = static _ => null;

    /// <inheritdoc/>
    public ValueTask ReachAsync(string site) => ReachAsync(site, TimeSpan.FromMilliseconds(Bounds.RelayAnswerTimeMaxMs));

    /// <inheritdoc/>
    public ValueTask WakeAsync(string site)
    {
        if (DirectTo(site) is not { } direct || _relayed.Best(direct).Beats is not { IsMetered: true } beats) return ReachAsync(site);
        _ = beats.Ask();
        return default;
    }

    /// <summary>Sends a site a heartbeat out of turn. If it is there, its link comes up in two round trips.</summary>
    public void Probe(string site)
    {
        if (_links.TryGetValue(site, out var link)) _relayed.Best(link).Beats.Beat();
    }

    private ValueTask ReachAsync(string site, TimeSpan atMost) =>
        _links.TryGetValue(site, out var link) ? _relayed.Best(link).Beats.ReachAsync() : _occasional.ReachAsync(site, atMost);

    /// <inheritdoc/>
    public Channel OpenStream(string site, StreamOpening opening)
    {
        try
        {
            return AsOpened(LinkTo(site).OpenStream(StreamHeads.Of(opening)), site, opening);
        }
        catch (LinkException e) when (e.Error == LinkError.SiteDown && BarOf(site) is { } reason)
        {
            throw new LinkException(site, LinkError.SiteDown, $"{site} is not linked: {reason}");
        }
    }

    private Channel AsOpened(Channel channel, string site, StreamOpening opening) => opening.Compressed
        ? CompressedTransport.Over(channel, _compression.GetOrAdd(site, static (_, time) => new CompressionBudget(time), _time))
        : channel;

    void ILinkOwner.OnStream(LinkSession link, StreamHead head, Channel channel)
    {
        if (_relayed.Take(link, head, channel)) return;
        if (_handler is null)
        {
            channel.Abort();
            return;
        }

        var opening = StreamHeads.OpeningOf(head);
        _ = _handler(new InboundStream(link.Peer, opening, AsOpened(channel, link.Peer, opening)));
    }

    /// <summary>Receives the name of a site of which something was heard or noticed. Set before the start.</summary>
    public Action<string>? SiteChanged { get; set; }

    /// <summary>
    /// Takes messages: the site that sent it (proven), the channel, the bytes, valid during the call only. Set before the start.
    /// </summary>
    public MeshMessageHandler? MessageHandler { get; set; }

    /// <summary>Sends one message to a channel of another site's agent (Raft). It may be lost; it is never late or doubled.</summary>
    /// <param name="site">The site.</param>
    /// <param name="channel">Whom it is for there.</param>
    /// <param name="message">At most <see cref="Bounds.FramePayloadSizeMax"/> bytes.</param>
    /// <param name="timeToLive">After which it is not delivered any more.</param>
    /// <exception cref="IOException">It was not sent; a <see cref="LinkException"/> says that the site is not up.</exception>
    public async ValueTask SendMessageAsync(string site, ulong channel, ReadOnlyMemory<byte> message, TimeSpan timeToLive)
    {
        // What may be lost need not wait until the site is heard.
        if (_links.TryGetValue(site, out var link)) _ = _relayed.Best(link).Beats.Ask();
        else await _occasional.ReachAsync(site, timeToLive);
        await LinkTo(site).SendMessageAsync(channel, message, (uint)Math.Clamp(timeToLive.TotalMilliseconds, 1, uint.MaxValue));
    }

    private LinkSession LinkTo(string site)
    {
        if (_links.TryGetValue(site, out var link)) return _relayed.Best(link);
        if (_occasional.KeyOf(site) is null) throw new LinkException(site, LinkError.UnknownSite, $"no site is called {site}");
        return _relayed.Of(site) ?? throw new LinkException(site, LinkError.SiteDown, $"the link to {site} has ended");
    }

    void ILinkOwner.OnMessage(LinkSession link, ulong channel, ReadOnlySpan<byte> message) =>
        MessageHandler?.Invoke(link.Peer, channel, message);

    void ILinkOwner.OnChanged(LinkSession link)
    {
        if (_links.ContainsKey(link.Peer) || _occasional.Heard(link)) Notice(link.Peer);
        else Publish();
    }

    private void OnEnded(LinkSession link, bool wasIdle)
    {
        _occasional.Ended(link, wasIdle);
        if (_links.ContainsKey(link.Peer)) Notice(link.Peer);
        else Publish();
    }

    private void Notice(string site)
    {
        Publish();
        if (_links.TryGetValue(site, out var known) && _relayed.Best(known).Status is var status && _neighbours.Notice(status) is { } news)
        {
            _warn(news);

            // Whoever was cut off hears one of them first.
            if (status.State == SiteState.Up) Ask(static link => !link.IsUp);

            // The line that has failed may be this site's own, and others may look for a way to that site.
            Ask(static link => link.IsUp && link.Beats.IsMetered);
        }

        SiteChanged?.Invoke(site);
    }

    void ILinkOwner.Warn(string message) => _warn(message);

    private void Publish()
    {
        lock (_gate) _sites = Snapshot();
    }

    // The caller holds the lock. Without it, a site that moves between the two lists could be in both or in neither.
    private ImmutableArray<SiteStatus> Snapshot() =>
    [
        _own.ToSite(Sessions.Select(static link => link.Beats.Twin).FirstOrDefault(static twin => twin is not null), _time.GetUtcNow()),
        .. Sessions.OrderBy(link => link.Peer, StringComparer.Ordinal).Select(link => _occasional.Complete(_relayed.Best(link).Status)),
        .. _occasional.Statuses,
    ];

    /// <summary>Stops the heartbeats.</summary>
    public void Dispose() => _timer?.Dispose();
}
