using System.Net;
using Cheops.Agent.Membership;

namespace Cheops.Tests.Unit.Membership;

public sealed class OwnAddressesTests
{
    // DEVICE=ADDRESS, with =out where the default route leaves, and =inner for a bridge that leads nowhere.
    [Theory]
    [InlineData("a0=10.0.0.1 wlan0=10.1.0.1=out", false, "10.1.0.1 10.0.0.1")]
    [InlineData("br-0123456789ab=172.18.0.1 docker0=172.17.0.1 kube-ipvs0=10.96.0.1 eth0=10.0.0.1", false, "10.0.0.1")]
    [InlineData("br-ex=10.2.0.1 br1=10.3.0.1=inner eth0=10.0.0.1", false, "10.0.0.1 10.2.0.1")]
    [InlineData("br0=10.0.0.1=inner docker0=172.17.0.1=inner", false, "10.0.0.1")]
    [InlineData("docker0=172.17.0.1=inner", false, "")]
    [InlineData("eth0=2001:db8::1 docker0=172.17.0.1", false, "2001:db8::1")]
    [InlineData("eth0=10.0.0.1 eth1=2001:db8::1=out", false, "2001:db8::1 10.0.0.1")]
    [InlineData("eth0=10.0.0.1=out eth0=2001:db8::1=out", false, "10.0.0.1")]
    [InlineData("eth0=10.0.0.1=out eth0=2001:db8::1=out", true, "10.0.0.1 2001:db8::1")]
    public void The_way_out_comes_first_and_networks_of_guests_are_left_out(string machine, bool withIpv6, string told)
    {
        var all = machine.Split(' ').Select(one => one.Split('='))
            .Select(one => new OwnAddresses.Found(IPAddress.Parse(one[1]), one[0], one[^1] == "out", one[^1] == "inner"));
        Assert.Equal(told, string.Join(' ', OwnAddresses.Choose([.. all], withIpv6)));
    }
}
