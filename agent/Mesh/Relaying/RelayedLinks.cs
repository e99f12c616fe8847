using System.Collections.Concurrent;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Relaying;

/// <summary>Makes two ends of a stream prove to each other which sites they are, and hides from the site between what passes.</summary>
/// <param name="bytes">The stream; released when they do not.</param>
/// <param name="site">The site that is to be at the other end.</param>
/// <param name="calls">Whether this site made the stream.</param>
/// <param name="cancellation">Ends the attempt.</param>
/// <exception cref="IOException">They did not.</exception>
public delegate ValueTask<ByteTransport> LinkSecurity(ByteTransport bytes, string site, bool calls, CancellationToken cancellation);

/// <summary>What links through other sites need of the mesh.</summary>
internal sealed class RelayedParts
{
    /// <summary>This site.</summary>
    public required string Site { get; init; }

    /// <summary>What this site relays for others; null for nothing.</summary>
    public required RelayLimits? Limits { get; init; }

    /// <summary>The direct link to a site; null for a site that has none.</summary>
    public required Func<string, LinkSession?> Direct { get; init; }

    /// <summary>Who a site is that may be linked, whatever its name; null for one that is not known.</summary>
    public required Func<string, object?> Known { get; init; }

    /// <summary>Makes the end of a link to a site, through another one.</summary>
    public required Func<string, string, ILinkTransport, LinkSession> Connect { get; init; }

    /// <summary>Told of a link that has ended, and whether that was since nothing used it.</summary>
    public required Action<LinkSession, bool> Ended { get; init; }

    /// <summary>The clock.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>Told what a person should know of.</summary>
    public required Action<string> Warn { get; init; }
}

/// <summary>
/// Links to sites that this one does not reach, each through one other site that both reach. A link has sessions of its own beside the
/// direct one, which goes on trying: as soon as that is up, what is new goes directly, and the other link ends when nothing uses it. Where
/// there is to be no direct one (<see cref="OccasionalLinks"/>), a link ends when nothing has used it for as long.
/// </summary>
internal sealed class RelayedLinks(RelayedParts parts)
{
    /// <summary>How long a link through another site is kept when the site is reached again, or nothing uses it.</summary>
    internal const int RelayKeptMs = 10 * Bounds.HeartbeatMs;

    /// <summary>The service under which agents ask for a way to a site (the scope), and tell that site who asks (the client).</summary>
    private const string Service = "cheops.relay";

    // The link that is used now; and those before it, until nothing uses them.
    private readonly ConcurrentDictionary<string, Link> _links = new();
    private readonly ConcurrentDictionary<Link, bool> _former = new();
    private readonly ConcurrentDictionary<string, Search> _searches = new();
    private readonly ConcurrentDictionary<string, bool> _answering = new();
    private readonly Relay? _relay = parts.Limits is { } limits ? new Relay(limits, parts.Time) : null;
    private bool _hasRelayed;

    private sealed class Link(LinkSession session, RelayedTransport transport, bool isCaller)
    {
        public LinkSession Session => session;

        public RelayedTransport Transport => transport;

        public bool IsCaller => isCaller;

        public Heartbeats? Carrier { get; init; }

        // How long it may still take to come up.
        public required int LeftMs { get; set; }

        // For how long nothing has needed it.
        public int SpareMs { get; set; }

        public ulong Traffic { get; set; }
    }

    private sealed class Search
    {
        public int Round { get; set; }

        public int PauseMs { get; set; } = Bounds.RelayPauseMinMs;

        public int LeftMs { get; set; } = Bounds.RelayPauseMinMs;

        public bool IsRunning { get; set; }
    }

    /// <summary>Secures links; null where sites cannot prove who they are: then there are none through others.</summary>
    public LinkSecurity? Security { get; set; }

    /// <summary>What this site relays for others.</summary>
    public (int Links, long Bytes) Relayed => _relay?.Traffic ?? default;

    /// <summary>The link to use: the direct one, unless only the other is up.</summary>
    public LinkSession Best(LinkSession direct) =>
        !direct.IsUp && Of(direct.Peer) is { IsUp: true } other ? other : direct;

    /// <summary>The link to a site through another one; null for none.</summary>
    public LinkSession? Of(string peer) => Current(peer)?.Session;

    // While another one comes up, the one before it serves.
    private Link? Current(string peer)
    {
        var link = _links.GetValueOrDefault(peer);
        return link is { Session.IsUp: true }
            ? link
            : _former.Keys.FirstOrDefault(one => one.Session.Peer == peer && one.Session.IsUp) ?? link;
    }

    /// <summary>Whether there is a link to a site, or one is coming.</summary>
    public bool Has(string peer) => Current(peer) is not null;

    /// <summary>Whether there is a link that somebody may use from now on: it does not end before it is seen that he does.</summary>
    public bool Use(string peer)
    {
        if (Current(peer) is not { Session.IsUp: true } link) return false;
        lock (link)
        {
            // The caller ends it, and may have done so when this end has seen nothing for almost as long.
            if (link.SpareMs >= RelayKeptMs - (link.IsCaller ? 0 : 2 * Bounds.HeartbeatMs)) return false;
            if (link.IsCaller) link.SpareMs = 0;
            return true;
        }
    }

    /// <summary>All links through other sites.</summary>
    public IEnumerable<LinkSession> Sessions => All.Select(link => link.Session);

    private IEnumerable<Link> All => _links.Values.Concat(_former.Keys);

    /// <summary>Ends the links to sites that are no peers any more.</summary>
    public void Forget(IEnumerable<string> peers)
    {
        foreach (var peer in peers)
        {
            _searches.TryRemove(peer, out _);
            foreach (var link in All.Where(one => one.Session.Peer == peer)) End(link, "the site is no longer in the mesh");
        }
    }

    /// <summary>Sends heartbeats out of turn.</summary>
    public void Beat()
    {
        foreach (var link in All) link.Session.Beats.Beat();
    }

    /// <summary>Looks which links are needed, and which are not any more. Called every <see cref="Bounds.LinkTickMs"/>.</summary>
    public void Tick(IEnumerable<LinkSession> direct, IMesh mesh)
    {
        foreach (var link in All) Tick(link);
        if (Security is null) return;
        foreach (var peer in direct)
        {
            if (!RelayChoice.Calls(parts.Site, peer.Peer)) continue;
            if (peer.IsUp || (_links.TryGetValue(peer.Peer, out var link) && link.Session.IsUp)) _searches.TryRemove(peer.Peer, out _);
            else if (link is null) Look(peer.Peer, mesh);
        }
    }

    // The caller ends what is not needed, so that both ends do not do it at different times; what does not come up, or falls silent, ends
    // at both.
    private void Tick(Link link)
    {
        link.Session.Tick(isNeeded: true);
        link.LeftMs = link.Session.IsUp ? 0 : link.LeftMs - Bounds.LinkTickMs;
        var isOver = false;
        lock (link)
        {
            link.SpareMs = IsSpare(link) ? link.SpareMs + Bounds.LinkTickMs : 0;

            // What the other end has sent last may still be under way.
            isOver = link.IsCaller && link.SpareMs >= RelayKeptMs
                && link.SpareMs - RelayKeptMs + Bounds.HeartbeatMs >= 2 * link.Session.Status.Delay.TotalMilliseconds;
        }

        if (link.LeftMs < 0) End(link, $"no heartbeat through {link.Session.Through}");
        else if (isOver) End(link, "it was idle");
    }

    private bool IsSpare(Link link)
    {
        var (before, now) = (link.Traffic, link.Session.Traffic);
        link.Traffic = now;
        return link.Session.StreamCount == 0
            && (parts.Direct(link.Session.Peer) is { } direct && !_former.ContainsKey(link) ? direct.IsUp : before == now);
    }

    private void Look(string peer, IMesh mesh)
    {
        var search = _searches.GetOrAdd(peer, _ => new Search());
        if (search.IsRunning || (search.LeftMs -= Bounds.LinkTickMs) > 0) return;
        string[] sites = [.. RelayChoice.Next(peer, mesh.Sites, search.Round)];
        search.LeftMs = sites.Length == 0 ? Bounds.HeartbeatMs : search.PauseMs;
        if (sites.Length == 0) return;
        search.PauseMs = RelayChoice.Pauses.After(search.PauseMs);
        search.Round++;
        search.IsRunning = true;
        _ = CallAsync(peer, search, sites);
    }

    private async Task CallAsync(string peer, Search search, string[] sites)
    {
        foreach (var through in sites)
        {
            if (await TryAsync(peer, through)) break;
        }

        search.IsRunning = false;
    }

    /// <summary>Makes a link to a site through another one. Both ends have proven then who they are; it is up when more is heard.</summary>
    /// <returns>Whether it is made.</returns>
    public async Task<bool> TryAsync(string peer, string through)
    {
        try
        {
            if (parts.Direct(through) is not { } link) return false;
            await MakeAsync(peer, through, BytesOf(link.OpenStream(new StreamHead { Service = Service, Scope = peer })), calls: true);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private async Task MakeAsync(string peer, string through, ByteTransport bytes, bool calls)
    {
        var most = TimeSpan.FromMilliseconds(Bounds.RelayAnswerTimeMaxMs) + (parts.Direct(through)?.Status.SetupTimeTo(peer) ?? default);
        using var bound = new CancellationTokenSource(most, parts.Time);
        var known = parts.Known(peer);
        try
        {
            bytes = await Security!(bytes, peer, calls, bound.Token);
        }
        catch (OperationCanceledException e)
        {
            throw new IOException($"{peer} does not respond through {through}", e);
        }

        Link? made = null;
        var transport = new RelayedTransport(bytes, () => End(made!, $"{through} no longer relays it"));
        made = new Link(parts.Connect(peer, through, transport), transport, calls)
        {
            Carrier = parts.Direct(through)?.Beats,
            LeftMs = (int)most.TotalMilliseconds,
        };
        made.Carrier?.AddCarriers(1);

        // Two sites may call each other at once: each link serves whoever uses it.
        while (!_links.TryAdd(peer, made))
        {
            if (!_links.TryGetValue(peer, out var before) || !_links.TryUpdate(peer, made, before)) continue;
            _former[before] = true;
            break;
        }

        made.Session.Start();

        // Meanwhile it may have been removed, and another site have its name.
        if (!Equals(parts.Known(peer), known)) End(made, "the site is no longer in the mesh");
    }

    private void End(Link link, string why)
    {
        var isCurrent = _links.TryRemove(KeyValuePair.Create(link.Session.Peer, link));
        if (!_former.TryRemove(link, out _) && !isCurrent) return;

        // Another way is looked for at once.
        if (isCurrent && link.Session.IsUp && parts.Direct(link.Session.Peer) is not null)
            _searches[link.Session.Peer] = new Search { LeftMs = 0 };
        link.Session.End(why);
        link.Transport.Abort();
        link.Carrier?.AddCarriers(-1);
        parts.Ended(link.Session, link.SpareMs >= RelayKeptMs - (2 * Bounds.HeartbeatMs));
    }

    // ---- asked by others --------------------------------------------------------------------------------------------------

    /// <summary>Takes a stream that is for a link between others, or for one to this site; false for any other.</summary>
    public bool Take(LinkSession from, StreamHead head, Channel channel)
    {
        if (head.Service != Service) return false;

        // Never through more than one site: whoever is between knows both ends by their direct links.
        var bytes = BytesOf(channel);
        if (from.Through.Length > 0) bytes.Dispose();
        else if (head.Scope == parts.Site) _ = AnswerAsync(head.ClientAddress, from.Peer, bytes);
        else _ = RelayAsync(from.Peer, head.Scope, bytes);
        return true;
    }

    private async Task AnswerAsync(string peer, string through, ByteTransport bytes)
    {
        // One at a time of each site: what is claimed here is not proven yet.
        if (Security is null || parts.Known(peer) is null || !_answering.TryAdd(peer, true))
        {
            bytes.Dispose();
            return;
        }

        try
        {
            await MakeAsync(peer, through, bytes, calls: false);
        }
        catch (IOException)
        {
            // The other end learns of it.
        }

        _answering.TryRemove(peer, out _);
    }

    private async Task RelayAsync(string from, string to, ByteTransport bytes)
    {
        ByteTransport? onwards = null;
        try
        {
            if (_relay is not null && parts.Direct(to) is { } link)
                onwards = BytesOf(link.OpenStream(new StreamHead { Service = Service, Scope = to, ClientAddress = from }));
        }
        catch (IOException)
        {
            // It is not there.
        }

        if (onwards is null || !_relay!.TryBegin())
        {
            onwards?.Dispose();
            bytes.Dispose();
            return;
        }

        if (!_hasRelayed)
            parts.Warn($"{from} and {to} are linked through this site: it relays up to {parts.Limits!.MegabytesPerSecond} MB/s for others "
                + $"(CHEOPS_RELAY)");
        _hasRelayed = true;
        Heartbeats?[] carriers = [parts.Direct(from)?.Beats, parts.Direct(to)?.Beats];
        foreach (var carrier in carriers) carrier?.AddCarriers(1);
        await _relay.RunAsync(bytes, onwards);
        foreach (var carrier in carriers) carrier?.AddCarriers(-1);
    }

    private static ByteTransport BytesOf(Channel channel) => ((BufferedChannel)channel).Transport;
}
