using System.Net.Sockets;

namespace Cheops.Agent.Transport;

/// <summary>The round trip of a connection as the kernel has timed it, however busy either end is.</summary>
internal static class TcpRoundTrip
{
    // TCP_INFO, and where struct tcp_info has tcpi_rtt, in microseconds (linux/tcp.h).
    private const int TcpInfo = 11;
    private const int RoundTripAt = 68;

    /// <summary>Null where the kernel does not tell.</summary>
    public static TimeSpan? Of(Socket socket)
    {
        var info = new byte[RoundTripAt + sizeof(uint)];
        return socket.GetRawSocketOption((int)ProtocolType.Tcp, TcpInfo, info) == info.Length
            ? TimeSpan.FromMicroseconds(BitConverter.ToUInt32(info, RoundTripAt))
            : null;
    }
}
