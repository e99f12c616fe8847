using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Takes the steps by which <c>nats-server</c> dials another site, to see which one fails. It subscribes to nothing.</summary>
/// <param name="tls">What the site is dialed with; null where links have no certificates.</param>
/// <param name="signsIn">Whether the site is to take this one's certificate. One that dials this site need not.</param>
internal sealed class LeafProbe(SslClientAuthenticationOptions? tls, bool signsIn)
{
    private const int ReadMax = 64 * 1024;

    // TCP_MAXSEG (linux/tcp.h), and the size that every path carries (RFC 9293 3.7.1). The SYN tells it, so it holds in both directions.
    private const int MaxSegment = 2, SmallSegment = 536;

    // Fills two packets, and fits into the server's line of 4,096 bytes.
    private const int Padding = 3000;

    // DEFAULT_ROUTE_DIAL and DEFAULT_LEAFNODE_INFO_WAIT of nats-server.
    private static readonly TimeSpan ServerWaits = TimeSpan.FromSeconds(1);

    /// <summary>Tries addresses, each <c>host:port</c>.</summary>
    /// <returns>Null when one of them works; else the failure of the one that came furthest.</returns>
    public async Task<PingFailure?> TryAsync(IEnumerable<string> addresses) => Furthest(await Task.WhenAll(addresses.Select(TryHostAsync)));

    private static PingFailure? Furthest(PingFailure?[] all)
    {
        if (Array.Exists(all, one => one is null)) return null;
        var sorted = all.OrderBy(one => -(int)one!.Step).ToArray();
        return sorted[0]! with { Detail = string.Join(". ", sorted.Select(one => one!.Detail)) };
    }

    private async Task<PingFailure?> TryHostAsync(string address)
    {
        HostPort.TryParse(address, out var at);
        using var end = new CancellationTokenSource(2 * Bounds.PingStepTimeMaxMs);
        IPAddress[] found;
        try
        {
            found = await Dns.GetHostAddressesAsync(at.Host, end.Token).WaitAsync(end.Token);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or ArgumentException)
        {
            return new(PingStep.Name, $"{at.Host} has no address: {(end.IsCancellationRequested ? "no name server responds" : e.Message)}");
        }

        if (found.Length == 0) return new(PingStep.Name, $"{at.Host} has no address");
        return Furthest(await Task.WhenAll(found.Take(Bounds.SiteAddressesMax).Select(one => TrySizesAsync(new IPEndPoint(one, at.Port)))));
    }

    // A stall may be chance, so the size is blamed only when it decides twice.
    private async Task<PingFailure?> TrySizesAsync(IPEndPoint at)
    {
        var failure = await DialAsync(at, isSmall: false, isFirst: true);
        if (failure is not { IsStall: true } || await DialAsync(at, isSmall: true) is { IsStall: true } or { Step: PingStep.Connection })
            return failure;
        failure = await DialAsync(at, isSmall: false);
        return failure is { IsStall: true }
            ? new(PingStep.PacketSize, $"packets of {SmallSegment} bytes reach {at}, but full-size ones are lost: {PingFailure.MtuRemedy}")
            : failure;
    }

    private async Task<PingFailure?> DialAsync(IPEndPoint at, bool isSmall, bool isFirst = false)
    {
        using var end = new CancellationTokenSource(Bounds.PingStepTimeMaxMs);
        var silence = "does not respond: the machine is off or has another address, or a firewall drops TCP to that port";
        try
        {
            using var socket = new Socket(at.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            if (isSmall) socket.SetRawSocketOption((int)ProtocolType.Tcp, MaxSegment, BitConverter.GetBytes(SmallSegment));
            await using var stream = await OffloadingStream.ConnectAsync(socket, at.Address.ToString(), at.Port, end.Token);
            var roundTrip = TcpRoundTrip.Of(socket) ?? TimeSpan.Zero;
            if (roundTrip > ServerWaits)
                return new(PingStep.Connection, $"{at} responds after {roundTrip.TotalMilliseconds:0} ms, but nats-server waits only 1 s");

            // Beside a stalled handshake, nats-server 2.10 may greet nobody until that has timed out.
            var step = TimeSpan.FromMilliseconds(Bounds.PingStepTimeMaxMs) + (8 * roundTrip);
            end.CancelAfter(isFirst ? step : step + TimeSpan.FromSeconds(Bounds.NatsPatienceS));
            silence = "accepts the connection but sends nothing: it is not a mesh port, or its nats-server hangs";
            var info = await ReadUntilAsync(stream, "\n", end.Token);
            if (!info.StartsWith("INFO ", StringComparison.Ordinal) || !info.Contains("\"leafnode_urls\"", StringComparison.Ordinal))
                return new(PingStep.Connection, $"{at} is not a mesh port");
            if (info.Contains("\"tls_required\":true", StringComparison.Ordinal) != tls is not null)
                return new(PingStep.Tls, $"only {(tls is null ? $"{at}" : "this site")} has certificates: set CHEOPS_MESH_CERT at both");
            end.CancelAfter(step);
            return tls is null ? null : await ShakeHandsAsync(at, stream, tls, end.Token);
        }
        catch (OperationCanceledException)
        {
            return new(PingStep.Connection, $"{at} {silence}");
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            var isClosed = e is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            return new(PingStep.Connection, isClosed ? $"nothing listens at {at}: is the agent running there?" : $"{at}: {e.Message}");
        }
    }

    private async Task<PingFailure?> ShakeHandsAsync(
        IPEndPoint at, Stream stream, SslClientAuthenticationOptions options, CancellationToken cancellation)
    {
        await using var secured = new SslStream(stream, leaveInnerStreamOpen: true);
        try
        {
            await secured.AuthenticateAsClientAsync(options, cancellation);
            if (!signsIn) return null;

            // TLS 1.3 tells that a certificate is refused only after the handshake.
            var hello = $"CONNECT {{{new string(' ', Padding)}\"name\":\"cheops-asks-{Guid.NewGuid():N}\"}}\r\nPING\r\n";
            await secured.WriteAsync(Encoding.ASCII.GetBytes(hello), cancellation);
            return (await ReadUntilAsync(secured, "PONG\r\n", cancellation)).Contains("-ERR '", StringComparison.Ordinal)
                ? new(PingStep.Agent, $"{at} accepts the certificate, but not this site. See CHEOPS_PEERS, 'cheops sites' and its log")
                : null;
        }
        catch (OperationCanceledException)
        {
            return new(PingStep.Tls, $"{at} does not finish the handshake") { IsStall = true };
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            var what = TlsOptions.IsOwnRefusal(e)
                ? $"shows no valid certificate for {options.TargetHost}"
                : "aborts the handshake, and may be refusing this site's certificate";
            return new(PingStep.Tls, $"{at} {what} ({e.GetBaseException().Message}). Run 'cheops check' and check the clock at both sites");
        }
    }

    private static async Task<string> ReadUntilAsync(Stream stream, string last, CancellationToken cancellation)
    {
        var buffer = new byte[4096];
        var text = "";
        while (!text.Contains(last, StringComparison.Ordinal) && !text.Contains("-ERR '", StringComparison.Ordinal))
        {
            var read = await stream.ReadAsync(buffer, cancellation);
            if (read == 0 || text.Length > ReadMax) throw new IOException(read == 0 ? "the connection was closed" : "overlong response");
            text += Encoding.ASCII.GetString(buffer, 0, read);
        }

        return text;
    }
}
