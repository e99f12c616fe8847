using System.Net;
using System.Net.Sockets;

namespace Cheops.Agent.Transport;

/// <summary>Asks the kernel whether an address is one of this machine's. Nothing is sent.</summary>
internal static class LocalAddress
{
    /// <summary>Whether nothing can listen there now. An IPv6 address is absent until duplicate address detection has ended.</summary>
    public static bool IsAbsent(IPAddress address)
    {
        if (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)) return false;
        if (address.IsIPv4MappedToIPv6) address = address.MapToIPv4();
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, 0));
            return false;
        }
        catch (SocketException e)
        {
            // Any other error, such as a lack of descriptors, says nothing of the address.
            return e.SocketErrorCode == SocketError.AddressNotAvailable;
        }
    }
}
