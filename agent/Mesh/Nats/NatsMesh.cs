using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Cheops.Agent.Mesh.Node;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>The mesh over NATS leaf nodes: the supervised server, the links over it, and the node on top.</summary>
public sealed class NatsMesh : IAsyncDisposable
{
    // NATS' own, of a URL that names none.
    private const int DefaultPort = 4222;

    private readonly ConcurrentDictionary<string, PeerLink> _transports = new();
    private readonly Lock _routing = new();
    private readonly string _nameEnd = Guid.NewGuid().ToString("N")[..8];
    private readonly TimeProvider _time;
    private readonly Action<string, bool> _log;
    private volatile MeshOptions _options;
    private volatile NatsServerProcess? _server;
    private bool _started;

    // Invited sites have a server of their own, since nats-server has one trust file for all links that it takes.
    private volatile MeshOptions? _members;
    private volatile NatsServerProcess? _membersServer;
    private ImmutableDictionary<string, NewcomerDoor> _doors = ImmutableDictionary<string, NewcomerDoor>.Empty;

    /// <summary>Prepares the mesh; without peers there is nothing to start.</summary>
    /// <param name="options">What it is told to be.</param>
    /// <param name="time">The clock.</param>
    /// <param name="log">Takes lines for the log; the flag says that a person should read it.</param>
    public NatsMesh(MeshOptions options, TimeProvider time, Action<string, bool> log)
    {
        options = WithBulk(options);
        _options = options;
        _time = time;
        _log = log;
        if (options.Peers.Length > 0 && options.NatsUrl is null) _server = NewServer(options);
        Node = new MeshNode(options, MakeTransport, NewSession, Random.Shared, time, message => log(message, true));
    }

    /// <summary>The node: what the rest of the agent sees.</summary>
    public MeshNode Node { get; }

    /// <summary>What this site proves to those that settings name who it is with; null for nothing.</summary>
    public MeshTls? Tls => _options.Tls;

    /// <summary>Answers newcomers. Set before the first invitation.</summary>
    internal NewcomerHandler? NewcomerHandler { get; set; }

    /// <summary>How often nats-server was started.</summary>
    public int ServerStarts => (_server?.Starts ?? 0) + (_membersServer?.Starts ?? 0);

    /// <summary>The process number of nats-server; null when it does not run.</summary>
    public int? ServerProcessId => _server?.ProcessId;

    /// <summary>Where the servers that the agent runs take links.</summary>
    public IEnumerable<IPEndPoint> Listens => new[] { _server?.Listen, _membersServer?.Listen }.OfType<IPEndPoint>();

    /// <summary>The options with what the files of certificates say of the bulk lane.</summary>
    internal static MeshOptions WithBulk(MeshOptions options) =>
        options with { SharesBulk = options.Tls is { } tls && !File.Exists(MeshTls.BulkPath(tls.Certificate)) };

    private NatsServerProcess NewServer(MeshOptions options) =>
        new(options, _log) { Links = () => Node.DirectLinks, Time = _time, DialingChanged = Route };

    private PeerLink MakeTransport(string peer)
    {
        lock (_routing)
        {
            var sharesBulk = SharesBulk(peer);
            var name = _members?.Peers.FirstOrDefault(one => one.Site == peer) is { } member ? NatsNames.Of(member) : peer;
            var link = _transports[peer] = new PeerLink(sharesBulk, () => MakeLocal(peer, name, sharesBulk), MakeDialed);
            link.Use(DialOf(peer));
            return link;
        }
    }

    private NatsLinkTransport MakeLocal(string peer, string name, bool sharesBulk) =>
        new(_options.Site, peer, sharesBulk, bulk => SignIn(peer, name, bulk), _time)
        {
            Connecting =
                _options.NatsUrl is { } url && !IsMember(peer) ? new OperatorsServerNews(url, peer, line => _log(line, true)).Note : null,
            Dead = () => MakeAnew(peer),
            Listening = ListeningFor(peer),
        };

    // A site whose own port for links is taken must not look well.
    private DialedLink MakeDialed(LeafDial dial) => new(dial, _time)
    {
        ServerName = $"cheops-{_options.Site}-agent-{_nameEnd}",
        News = new DialNews(line => _log(line, true)),
        Ready = ListeningFor(dial.Peer.Site),
    };

    private Task ListeningFor(string peer) => (IsMember(peer) ? _membersServer : _server)?.Listening ?? Task.CompletedTask;

    // Null for a site that dials this one, or that a server here dials.
    private LeafDial? DialOf(string site)
    {
        if (_members is { } members && members.Peers.FirstOrDefault(one => one.Site == site) is { } member)
            return NatsConfiguration.Dials(members, member) ? new(members, member) : null;
        var options = _options;
        return options.Peers.FirstOrDefault(one => one.Site == site) is { } peer && NatsConfiguration.Dials(options, peer)
            && _server?.Dials(peer) == false
            ? new(options, peer)
            : null;
    }

    private void Route()
    {
        lock (_routing)
        {
            foreach (var (site, link) in _transports) link.Use(DialOf(site));
        }
    }

    // No server ends a single leaf connection on request.
    private void MakeAnew(string peer)
    {
        var server = IsMember(peer) ? _membersServer : _server;
        var remedy = server is null ? "restart the server of CHEOPS_NATS_URL" : "restarting nats-server";
        _log($"messages from {peer} arrive, but messages to it are lost (a fault of nats-server before 2.9.22): {remedy}", true);
        server?.Restart();
    }

    private bool SharesBulk(string peer) =>
        !IsMember(peer) && _options.SharesBulk
        && NatsConfiguration.Dials(_options, _options.Peers.First(candidate => candidate.Site == peer));

    private bool IsMember(string peer) => _members is { } members && members.Peers.Any(one => one.Site == peer);

    private NatsSignIn SignIn(string peer, string name, bool bulk) =>
        (IsMember(peer) ? _membersServer : _server)?.Access is { } access
            ? new NatsSignIn($"nats://127.0.0.1:{access.Port}", NatsAccess.User(name, bulk), access.Password)
            : OperatorsSignIn(_options.NatsUrl ?? throw new InvalidOperationException("the server has not been started"), peer, bulk);

    /// <summary>An operator's server has the same accounts; its users are named as ours, with the password of the URL.</summary>
    internal static NatsSignIn OperatorsSignIn(Uri url, string peer, bool bulk) =>
        new($"{url.Scheme}://{url.Host}:{PortOf(url)}", NatsAccess.User(peer, bulk), PasswordOf(url));

    private static int PortOf(Uri url) => url.Port < 0 ? DefaultPort : url.Port;

    private static string PasswordOf(Uri url) =>
        url.UserInfo.Contains(':', StringComparison.Ordinal) ? Uri.UnescapeDataString(url.UserInfo.Split(':', 2)[1]) : "";

    // Drawn from the kernel: the cryptographic library would be loaded for this alone, 4 MB at a site without a mesh.
    private static uint NewSession() => BitConverter.ToUInt32(Guid.NewGuid().ToByteArray()) | 1;

    /// <summary>Starts the server, if there is one to start, and the links.</summary>
    /// <exception cref="IOException">The server cannot be started, or the options would open the mesh to strangers.</exception>
    public async Task StartAsync()
    {
        if (_options.Peers.Length == 0) return;
        if (_server is { } server) await StartServerAsync(server, _options);
        StartNode();
    }

    private async Task StartServerAsync(NatsServerProcess server, MeshOptions options)
    {
        if (NatsConfiguration.Mistake(options) is { } mistake) throw new IOException(mistake);
        if (options.SharesBulk)
            _log($"no {MeshTls.BulkPath(options.Tls!.Certificate)}: large transfers share one connection with other traffic", false);
        await server.StartAsync();
    }

    private void StartNode()
    {
        if (!_started) Node.Start();
        _started = true;
    }

    /// <summary>
    /// Takes over other peers, and certificates that were replaced in place. Links that stay are interrupted only where
    /// <see cref="RunningPeers"/> needs a restart. One call at a time, after the start.
    /// </summary>
    /// <param name="peers">All peers.</param>
    /// <exception cref="IOException">
    /// The server refuses its new configuration, or it would open the mesh to strangers; all stays as it was.
    /// </exception>
    public async Task ReloadAsync(ImmutableArray<MeshPeer> peers)
    {
        var before = _options;
        var after = before with { Peers = peers };
        if (peers.ToHashSet().SetEquals(before.Peers))
        {
            if (_server is { } server) await server.ReloadAsync();
            return;
        }

        if (after.NatsUrl is null) await ReconfigureAsync(after);
        _options = after;
        StartNode();

        // One that is dialed now and was not, or was and is not, has other links: it leaves and joins again.
        await SetPeersAsync(peers.Where(peer => !before.Peers.Any(one =>
            one.Site == peer.Site && NatsConfiguration.Dials(before, one) != NatsConfiguration.Dials(after, peer))));
        await SetPeersAsync(peers);
        Route();
    }

    private Task SetPeersAsync(IEnumerable<MeshPeer> peers) => SetAllPeersAsync(peers.Concat(_members?.Peers ?? []));

    private async Task SetAllPeersAsync(IEnumerable<MeshPeer> peers)
    {
        var names = peers.Select(peer => peer.Site).ToHashSet();
        Node.SetPeers(names);
        foreach (var peer in _transports.Keys.Where(peer => !names.Contains(peer)))
        {
            if (_transports.TryRemove(peer, out var transport)) await transport.DisposeAsync();
        }
    }

    /// <summary>
    /// What the server of the invited sites says of their port: null for nothing yet, empty when it listens, else why it does not.
    /// </summary>
    public string? MembersPort => _membersServer?.LeafPort;

    /// <summary>What is wrong with the server here that links a site, for a person; null for nothing.</summary>
    public string? TroubleOf(string peer) => (_options.Peers.Any(one => one.Site == peer) ? _server : _membersServer) switch
    {
        { LeafPort: { Length: > 0 } problem } => $"nats-server does not run at this site: {problem}",
        { ProcessId: null } => "nats-server does not run at this site. The agent's log says why",
        _ => null,
    };

    /// <summary>Takes over the invited sites, and who may enter. Not at once with <see cref="ReloadAsync"/>; after the start.</summary>
    /// <param name="members">The invited sites, none of which is among the other peers; null when there is no membership any more.</param>
    /// <exception cref="IOException">The server cannot be started, or refuses its configuration; all stays as it was.</exception>
    public async Task SetMembersAsync(MeshOptions? members)
    {
        var before = _members;
        if (members is null)
        {
            if (before is null) return;
            _members = null;
            await SetPeersAsync(_options.Peers);
            await SetDoorsAsync([]);
            _membersServer?.Dispose();
            _membersServer = null;
            return;
        }

        members = members with { Heartbeat = _options.Heartbeat };

        // Before its user is gone: it would try to sign in again.
        await SetDoorsAsync([.. _doors.Keys.Where(id => members.Doors.Any(door => door.Id == id))]);
        if (_membersServer is { } running)
        {
            await running.ReconfigureAsync(members);
        }
        else
        {
            var server = NewServer(members);
            try
            {
                await server.StartAsync();
            }
            catch (IOException)
            {
                server.Dispose();
                throw;
            }

            _membersServer = server;
        }

        _members = members;
        StartNode();

        // Who has the name of one that was removed is another site, with links of its own. Who is not taken any more also loses a link
        // through others.
        await SetAllPeersAsync(_options.Peers.Concat(members.Peers.Where(
            peer => before?.Peers.FirstOrDefault(one => one.Site == peer.Site) is not { } known
                || NatsConfiguration.IsSame(peer.Member, known.Member))));
        await SetPeersAsync(_options.Peers);
        Route();
        await SetDoorsAsync([.. members.Doors.Select(door => door.Id)]);
    }

    private async Task SetDoorsAsync(ImmutableArray<string> doors)
    {
        foreach (var (id, door) in _doors.Where(one => !doors.Contains(one.Key)))
        {
            _doors = _doors.Remove(id);
            await door.DisposeAsync();
        }

        foreach (var id in doors.Where(id => !_doors.ContainsKey(id)))
            _doors = _doors.Add(id, new NewcomerDoor(id, () => SignInAsDoorkeeper(id), NewcomerHandler!));
    }

    private NatsSignIn SignInAsDoorkeeper(string door)
    {
        var access = _membersServer?.Access ?? throw new IOException("nats-server has stopped");
        return new NatsSignIn($"nats://127.0.0.1:{access.Port}", NatsAccess.Doorkeeper(door), access.Password);
    }

    private async Task ReconfigureAsync(MeshOptions options)
    {
        if (NatsConfiguration.Mistake(options) is { } mistake) throw new IOException(mistake);
        if (options.Peers.IsEmpty)
        {
            _server?.Dispose();
            _server = null;
        }
        else if (_server is { } running)
        {
            await running.ReconfigureAsync(options);
        }
        else
        {
            var server = NewServer(options);
            _server = server;
            await StartServerAsync(server, options);
        }
    }

    /// <summary>The configuration that the operator's own server (CHEOPS_NATS_URL) needs for this site's mesh.</summary>
    /// <param name="options">What the mesh is told to be.</param>
    /// <param name="text">The configuration; or, when there can be none, why.</param>
    public static bool TryConfigure(MeshOptions options, out string text)
    {
        const string Wanted = "Set it to the address at which your server listens for the agent, with a password: "
            + "CHEOPS_NATS_URL=nats://cheops:PASSWORD@127.0.0.1:4222";
        text = options switch
        {
            { Peers.IsEmpty: true } => "CHEOPS_PEERS names no other site: no NATS server is needed",
            { NatsUrl: null } => $"CHEOPS_NATS_URL is not set. {Wanted}",
            { NatsUrl.Scheme: not "nats" } =>
                "this command writes no TLS settings for the agent. Run it with a nats:// URL, then add a tls block to its output",
            _ when PasswordOf(options.NatsUrl).Length == 0 => $"CHEOPS_NATS_URL has no password. {Wanted}",
            _ => NatsConfiguration.Mistake(options) ?? "",
        };
        if (text.Length > 0) return false;
        var access = new NatsAccess(PortOf(options.NatsUrl!), PasswordOf(options.NatsUrl!)) { Host = options.NatsUrl!.Host };
        text = NatsConfiguration.Generate(
            WithBulk(options), access, "Written by cheops mesh config, for the server that CHEOPS_NATS_URL names.");
        return true;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Node.Dispose();
        await SetDoorsAsync([]);
        foreach (var transport in _transports.Values) await transport.DisposeAsync();
        _server?.Dispose();
        _membersServer?.Dispose();
    }
}
