using System.Net.Sockets;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Membership;

/// <summary>
/// How far another site is, without a link: the kernel times the handshake of a connection, however busy either agent is.
/// </summary>
internal static class Distance
{
    /// <summary>How long a site may take to answer when its distance is measured.</summary>
    private const int NearAnswerTimeMaxMs = 1_000;

    /// <summary>The round trip to <c>host:port</c>; null when nobody answers there.</summary>
    public static async Task<TimeSpan?> ToAsync(string address, CancellationToken cancellation)
    {
        if (HostPort.TryParse(address, out var at) is not null) return null;
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        bound.CancelAfter(NearAnswerTimeMaxMs);
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(at.Host, at.Port, bound.Token);
            return TcpRoundTrip.Of(socket);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or ArgumentException)
        {
            return null;
        }
    }
}
