using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Cheops.Agent.Settings;
using Cheops.Agent.Transport;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Interception;

/// <summary>Where a listener stands, and for what.</summary>
/// <param name="Address">Where it listens.</param>
/// <param name="Service">The service in front of which it stands.</param>
public sealed record ListenerOptions(IPEndPoint Address, string Service)
{
    /// <summary>Most connections at one listener.</summary>
    internal const int ListenerConnectionsMax = 16_384;

    /// <summary>The scope of requests that bring none; null for none.</summary>
    public Scope? Scope { get; init; }

    /// <summary>TLS towards clients, asked for at every handshake so that certificates can be replaced; null for plain.</summary>
    public Func<SslServerAuthenticationOptions>? Tls { get; init; }

    /// <summary>Whether clients may speak HTTP/2.</summary>
    public bool TakesHttp2 { get; init; } = true;

    /// <summary>Gives the proxies that are believed what they say of clients.</summary>
    public Func<TrustedProxies> Proxies { get; init; } = static () => TrustedProxies.Loopback;

    /// <summary>Most connections, with those that still shake hands and the streams of HTTP/2.</summary>
    public int ConnectionsMax { get; init; } = ListenerConnectionsMax;

    /// <summary>Tells where an accepted connection was meant to go that was redirected here; null for one that was not.</summary>
    public Func<Socket, IPEndPoint?> Redirected { get; init; } = static _ => null;

    /// <summary>Tells for which service a redirected connection was meant; null for the listener's own.</summary>
    public Func<IPEndPoint, ListenerService?> Meant { get; init; } = static _ => null;
}

/// <summary>A service whose connections a listener takes.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Context">What its connections share.</param>
public sealed record ListenerService(string Name, ServerContext Context);

/// <summary>Accepts connections in front of one service and serves each.</summary>
/// <remarks>
/// An absent address is bound with <c>IP_FREEBIND</c>, so a port that is in use still fails the start. A listener to which rules send
/// several services' connections serves each as the service that it was meant to reach.
/// </remarks>
public sealed class Listener : IAsyncDisposable, IStreamSlots
{
    /// <summary>How long a TLS handshake of a client may take.</summary>
    internal const int HandshakeTimeMaxMs = 10_000;

    /// <summary>How long a listener waits before it tries again when the system has no connection to give.</summary>
    private const int AcceptPauseMs = 100;

    private readonly ListenerOptions _options;
    private readonly ServerContext _context;
    private readonly ListenerService _own;
    private readonly TcpAcceptor _acceptor;
    private readonly ConcurrentDictionary<ServerConnection, Task> _connections = new();
    private readonly ConcurrentDictionary<ReactorSocket, Task> _handshakes = new();
    private readonly Action<string> _warn;
    private Task _accepting = Task.CompletedTask;
    private int _open;
    private bool _isFull;
    private volatile bool _stopping;

    /// <summary>Binds.</summary>
    /// <param name="options">Where.</param>
    /// <param name="context">What the connections share.</param>
    /// <param name="warn">Told when connections cannot be accepted.</param>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public Listener(ListenerOptions options, ServerContext context, Action<string> warn)
    {
        _options = options;
        _context = context;
        _own = new ListenerService(options.Service, context);
        _warn = warn;
        _acceptor = TcpAcceptor.Listen(options.Address);
        if (_acceptor.LacksIpv4)
            warn($"{options.Service}: {options.Address} serves only IPv6, since another program has the port for IPv4");
    }

    /// <summary>The address listened on.</summary>
    public IPEndPoint Address => _acceptor.Address;

    /// <summary>The service in front of which it stands.</summary>
    public string Service => _options.Service;

    /// <summary>Begins to accept.</summary>
    public void Start() => _accepting = AcceptAsync();

    private async Task AcceptAsync()
    {
        while (true)
        {
            try
            {
                var socket = await _acceptor.AcceptAsync();
                if (socket is null) return;
                if (IsFull()) Refuse(socket);
                else Serve(socket);
            }
            catch (IOException e)
            {
                // No descriptors or no memory: it passes when connections end, and trying at once would only burn the CPU.
                _warn($"{_options.Service}: {e.Message}");
                await Task.Delay(TimeSpan.FromMilliseconds(AcceptPauseMs), _context.Time);
            }
        }
    }

    // One line each time that it becomes full: whoever floods it must not flood the log as well.
    private bool IsFull()
    {
        var open = Volatile.Read(ref _open);
        if (open >= _options.ConnectionsMax && !_isFull)
        {
            _isFull = true;
            _warn($"{_options.Service}: {open} connections are open, so new ones are reset");
        }

        if (open < _options.ConnectionsMax - _options.ConnectionsMax / 16) _isFull = false;
        return open >= _options.ConnectionsMax;
    }

    bool IStreamSlots.TryTake()
    {
        if (IsFull()) return false;
        Interlocked.Increment(ref _open);
        return true;
    }

    void IStreamSlots.GiveBack() => Interlocked.Decrement(ref _open);

    private void Refuse(Socket socket)
    {
        _context.Counters.ConnectionRefused();
        SocketCalls.Reset(socket);
    }

    private void Serve(Socket socket)
    {
        Interlocked.Increment(ref _open);
        try
        {
            var meant = _options.Redirected(socket);
            var service = (meant is null ? null : _options.Meant(meant)) ?? _own;
            var transport = new ReactorSocket(socket);
            if (_options.Tls is null) Run(service, new BufferedChannel(transport), "http", meant);
            else ServeTls(service, transport, _options.Tls(), meant);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            // Gone before it was taken.
            Interlocked.Decrement(ref _open);
            socket.Dispose();
        }
    }

    private void ServeTls(ListenerService service, ReactorSocket socket, SslServerAuthenticationOptions tls, IPEndPoint? meant)
    {
        var shaking = ServeTlsAsync(service, socket, tls, meant);
        _handshakes[socket] = shaking;
        _ = ForgetAsync(socket, shaking);

        // Whoever ends the handshakes may have looked before this one was known.
        if (_stopping && !shaking.IsCompleted) socket.Abort();
    }

    private async Task ServeTlsAsync(ListenerService service, ReactorSocket socket, SslServerAuthenticationOptions tls, IPEndPoint? meant)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(HandshakeTimeMaxMs), _context.Time);
        try
        {
            if (await IsPlainAsync(socket, limit.Token))
            {
                service.Context.Counters.HandshakeFailed();
                var refusing = service with { Context = service.Context with { Handler = new TlsRequired() } };
                Run(refusing, new BufferedChannel(socket), "http", meant);
                return;
            }

            var transport = await TlsTransport.ServeAsync(socket, tls, limit.Token);
            Run(service, new BufferedChannel(transport), "https", meant, transport.IsHttp2);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException or InvalidOperationException)
        {
            // A client that cannot shake hands is told by TLS itself.
            Interlocked.Decrement(ref _open);
            service.Context.Counters.HandshakeFailed();
            socket.Dispose();
        }
    }

    // A method begins with a letter, as HTTP/2's preface does, and a record of TLS never does.
    private static async ValueTask<bool> IsPlainAsync(ReactorSocket socket, CancellationToken cancellation)
    {
        await using var abort = cancellation.UnsafeRegister(static socket => ((ReactorSocket)socket!).Abort(), socket);
        return await socket.PeekAsync() is >= 'A' and <= 'Z';
    }

    private sealed class TlsRequired : IExchangeHandler
    {
        public ValueTask HandleAsync(Exchange exchange) => exchange.RespondAsync(Problems.PlainAtTlsPort());
    }

    private void Run(ListenerService service, BufferedChannel channel, string scheme, IPEndPoint? meant, bool isHttp2 = false)
    {
        var client = channel.RemoteEndPoint as IPEndPoint;
        var address = client?.Address is { IsIPv4MappedToIPv6: true } mapped ? mapped.MapToIPv4() : client?.Address;
        var proxies = _options.Proxies();
        var origin = new ExchangeOrigin
        {
            Service = service.Name,
            Scheme = scheme,
            Scope = _options.Scope,
            ClientAddress = address?.ToString() ?? "",
            ClientPort = client?.Port ?? 0,
            Reached = meant ?? channel.LocalEndPoint as IPEndPoint,
            CertificateUser = channel.PeerUser,
            Proxies = address is not null && proxies.Contains(address) ? proxies : null,
        };
        var connection = new ServerConnection(channel, origin, service.Context)
        {
            Streams = _options.TakesHttp2 ? this : null,
            SpeaksHttp2 = isHttp2,
        };

        // Known before it runs, and forgotten when it has ended, which may be at once.
        _connections[connection] = Task.CompletedTask;
        _connections.TryUpdate(connection, ServeAsync(connection), Task.CompletedTask);
    }

    private async Task ServeAsync(ServerConnection connection)
    {
        await connection.RunAsync();
        Interlocked.Decrement(ref _open);
        _connections.TryRemove(connection, out _);
    }

    private async Task ForgetAsync(ReactorSocket socket, Task shaking)
    {
        await shaking;
        _handshakes.TryRemove(socket, out _);
    }

    /// <summary>
    /// Takes no more connections, and ends those that wait for a request or still shake hands. The context says that it drains.
    /// </summary>
    public void StopAccepting()
    {
        EndHandshakes();
        foreach (var connection in _connections.Keys) connection.Drain();
    }

    private void EndHandshakes()
    {
        _stopping = true;
        _acceptor.Dispose();
        foreach (var (socket, shaking) in _handshakes)
        {
            if (!shaking.IsCompleted) socket.Abort();
        }
    }

    /// <summary>Completes when all connections have ended.</summary>
    public async Task DrainedAsync()
    {
        await _accepting;
        await Task.WhenAll(_handshakes.Values);
        await Task.WhenAll(_connections.Values);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        EndHandshakes();
        await _accepting;

        // A handshake that was just done is a connection now.
        await Task.WhenAll(_handshakes.Values);
        foreach (var connection in _connections.Keys) connection.Abort();
        await DrainedAsync();
    }
}
