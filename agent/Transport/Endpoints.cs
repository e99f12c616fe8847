using System.Net;
using System.Net.Sockets;

namespace Cheops.Agent.Transport;

/// <summary>Dials TCP.</summary>
internal static class TcpDialer
{
    /// <summary>Connects to the first address of <paramref name="host"/> that answers.</summary>
    /// <exception cref="IOException">None did.</exception>
    /// <exception cref="OperationCanceledException">The time was up.</exception>
    public static async ValueTask<ReactorSocket> ConnectAsync(string host, int port, CancellationToken cancellation)
    {
        SocketError last;
        try
        {
            IPAddress[] addresses = IPAddress.TryParse(host, out var given) ? [given] : await Dns.GetHostAddressesAsync(host, cancellation);
            last = SocketError.HostNotFound;
            foreach (var address in addresses)
            {
                try
                {
                    return await ReactorSocket.DialAsync(new IPEndPoint(address, port), cancellation);
                }
                catch (SocketException e)
                {
                    last = e.SocketErrorCode;
                }
            }
        }
        catch (SocketException e)
        {
            last = e.SocketErrorCode;
        }

        throw new IOException($"cannot connect to {host}:{port}: {Describe(last)}");
    }

    private static string Describe(SocketError error) => error switch
    {
        SocketError.ConnectionRefused => "the connection was refused (nothing listens there)",
        SocketError.HostNotFound or SocketError.NoData => "the name is not known",
        SocketError.HostUnreachable or SocketError.NetworkUnreachable => "there is no route to the host",
        SocketError.TimedOut => "the connection timed out",
        _ => error.ToString(),
    };
}

/// <summary>Accepts TCP connections.</summary>
internal sealed class TcpAcceptor : IDisposable
{
    /// <summary>Pending connections that the kernel keeps for a listener.</summary>
    private const int ListenBacklog = 1024;

    private const int LevelIp = 0, FreeBind = 15; // SOL_IP and IP_FREEBIND, which holds for IPv6 sockets too and needs no privilege

    private readonly Socket _socket;
    private volatile bool _isClosed;

    private TcpAcceptor(Socket socket, bool lacksIpv4)
    {
        _socket = socket;
        LacksIpv4 = lacksIpv4;
        Address = (IPEndPoint)socket.LocalEndPoint!;
    }

    /// <summary>The address that is listened on, with the port that was given or chosen; known after the end, too.</summary>
    public IPEndPoint Address { get; }

    /// <summary>Whether the address stands for all of this machine, and those of IPv4 are another program's.</summary>
    public bool LacksIpv4 { get; }

    /// <summary>
    /// Binds and listens. <c>[::]</c> is for both address families, as servers have it, or for IPv6 alone where IPv4 is taken.
    /// </summary>
    /// <remarks>An address that the machine does not have yet is bound too: connections arrive from the moment that it has it.</remarks>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static TcpAcceptor Listen(IPEndPoint address)
    {
        if (!address.Address.Equals(IPAddress.IPv6Any)) return Listen(address, forBoth: false, lacksIpv4: false);
        try
        {
            return Listen(address, forBoth: true, lacksIpv4: false);
        }
        catch (IOException e) when (e.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse })
        {
            return Listen(address, forBoth: false, lacksIpv4: true);
        }
    }

    private static TcpAcceptor Listen(IPEndPoint address, bool forBoth, bool lacksIpv4)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (forBoth) socket.DualMode = true;
            if (LocalAddress.IsAbsent(address.Address)) socket.SetRawSocketOption(LevelIp, FreeBind, BitConverter.GetBytes(1));

            // Bind sets SO_REUSEADDR by itself, so a restart does not wait for the connections of the process before.
            // ReuseAddress would set SO_REUSEPORT too: two processes would share the address, and neither would know.
            socket.Bind(address);
            socket.Listen(ListenBacklog);
            return new TcpAcceptor(socket, lacksIpv4);
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new IOException($"cannot listen on {address}: {e.Message}", e);
        }
    }

    /// <summary>Takes the next connection; null when the acceptor was disposed of.</summary>
    /// <exception cref="IOException">A connection could not be taken; a later call may succeed.</exception>
    public async ValueTask<Socket?> AcceptAsync()
    {
        try
        {
            return await _socket.AcceptAsync();
        }
        catch (Exception e) when (_isClosed && e is (ObjectDisposedException or SocketException))
        {
            return null;
        }
        catch (SocketException e)
        {
            throw new IOException($"a connection could not be accepted: {e.SocketErrorCode}", e);
        }
    }

    /// <summary>Stops listening: from now on connections are refused, and the address can be bound again.</summary>
    public void Dispose()
    {
        _isClosed = true;
        try
        {
            // A child process holds a copy of every descriptor between fork and exec, and a close alone would leave that copy listening.
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The socket has stopped listening already.
        }

        _socket.Dispose();
    }
}
