using System.Net;
using System.Net.Sockets;

namespace Cheops.Agent.Redirection;

/// <summary>Finds out without privileges whether a site's rules are in place: one of them turns a datagram to another address.</summary>
/// <remarks>
/// Both loopback addresses are bound before it is sent, so it cannot leave the machine, and where it arrives is the result at once.
/// Each probe has new ports, because the kernel applies such rules only to the first packet of a flow.
/// </remarks>
internal static class RedirectProbe
{
    /// <summary>How long a datagram is waited for. It is there when the send returns, unless the machine is very busy.</summary>
    private const int ArrivalTimeMaxUs = 100_000;

    private const int Attempts = 3;

    /// <summary>Why the rules do not count as working; empty when they do.</summary>
    public static string FindFailure(string site)
    {
        var (asked, turned) = (Ruleset.ProbeAddressOf(site), Ruleset.ProbeTarget);
        var failure = "";
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            try
            {
                if (IsTurned(asked, turned) is { } isTurned) return isTurned ? "" : "the rules of 'cheops redirect install' are gone";
                failure = "the probe is dropped";
            }
            catch (SocketException e)
            {
                failure = e.Message;
            }
        }

        return $"the rules cannot be probed by UDP to {asked} and {turned} ({failure}); the firewall must accept that on lo";
    }

    // Null when it arrives nowhere.
    private static bool? IsTurned(IPAddress asked, IPAddress turned)
    {
        using var withRules = Bind(turned, 0);
        using var without = Bind(asked, ((IPEndPoint)withRules.LocalEndPoint!).Port);
        using var sender = Bind(turned, 0);
        sender.SendTo([0], without.LocalEndPoint!);
        List<Socket> readable = [withRules, without];
        Socket.Select(readable, null, null, ArrivalTimeMaxUs);
        return readable.Count == 0 ? null : !readable.Contains(without);
    }

    private static Socket Bind(IPAddress address, int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            socket.Bind(new IPEndPoint(address, port));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }
}
