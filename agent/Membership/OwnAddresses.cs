using System.Collections.Immutable;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>Where this machine is reached by others.</summary>
internal static class OwnAddresses
{
    /// <summary>The addresses at which a listener is reached, those that the operator gave first.</summary>
    /// <param name="listen">Where it listens.</param>
    /// <param name="given">What the operator gave, each <c>host:port</c>.</param>
    public static ImmutableArray<string> Of(IPEndPoint listen, IEnumerable<string> given)
    {
        var any = listen.Address.Equals(IPAddress.Any) || listen.Address.Equals(IPAddress.IPv6Any);
        var own = any ? OfMachine(listen.AddressFamily == AddressFamily.InterNetworkV6) : [listen.Address];
        return [.. given.Concat(own.Select(address => HostPort.Print(address.ToString(), listen.Port))).Distinct().Take(Bounds.SiteAddressesMax)];
    }

    // Also where the line is cut just now: the address is still this machine's. First where a gateway is: that is the way to other sites. Bridges of containers and virtual machines are the same at each host.
    private static IEnumerable<IPAddress> OfMachine(bool withIpv6) =>
        from one in NetworkInterface.GetAllNetworkInterfaces()
        where one.NetworkInterfaceType != NetworkInterfaceType.Loopback
        let properties = one.GetIPProperties()
        let hasGateway = properties.GatewayAddresses.Count > 0
        where hasGateway || !Directory.Exists($"/sys/class/net/{one.Name}/bridge")
        orderby hasGateway descending, one.Name
        from address in properties.UnicastAddresses.Select(unicast => unicast.Address)
        where !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal && (address.AddressFamily == AddressFamily.InterNetwork || withIpv6)
        select address;
}
