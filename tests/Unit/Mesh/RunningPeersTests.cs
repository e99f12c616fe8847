using System.Net;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;

namespace Cheops.Tests.Unit.Mesh;

public sealed class RunningPeersTests
{
    private static readonly MeshPeer Dialed = new("A", "a.example", 7422), Dialing = new("Z", null, 0);

    private static readonly MeshOptions Unresolved =
        new() { Site = "M", Peers = [Dialed, Dialing], Tls = new MeshTls("a.crt", "a.key", "ca.crt"), Directory = "" };

    private static readonly MeshOptions Options = At("10.0.0.1");

    private readonly RunningPeers _running = new(Options);

    private static MeshOptions At(string address) =>
        Unresolved with { Addresses = Unresolved.Addresses.Add("a.example", [IPAddress.Parse(address)]) };

    [Fact]
    public void A_host_name_that_moves_is_left_to_the_agent_and_the_remotes_stay_as_they_were()
    {
        Assert.True(_running.Dials(Dialed, Options));
        Assert.False(_running.HasIdleRemote(Options));
        var moved = At("10.0.0.2");
        Assert.False(_running.Dials(Dialed, moved));
        Assert.True(_running.HasIdleRemote(moved));
        Assert.False(_running.LacksAddress(moved));
        Assert.True(new RunningPeers(Unresolved).LacksAddress(moved));
        var access = new NatsAccess(1, "");
        Assert.Equal(NatsConfiguration.Generate(Options, access), NatsConfiguration.Generate(moved, access, started: Options));
    }

    [Fact]
    public void A_peer_that_returns_in_the_other_direction_takes_a_restart()
    {
        var without = Options with { Peers = [Dialing] };
        Assert.False(_running.NeedRestart(Options, without));
        var running = _running.After(Options, without);
        Assert.False(running.NeedRestart(without, Options));
        Assert.True(running.NeedRestart(without, Options with { Peers = [Dialed with { Host = null }, Dialing] }));
    }

    [Fact]
    public void New_keys_of_this_site_end_all_connections_that_the_former_ones_let_in() =>
        Assert.True(_running.NeedRestart(Options, Options with { Key = "new" }));

    [Fact]
    public void Only_the_key_and_a_bar_decide_in_which_account_an_invited_site_is_heard()
    {
        var link = new MemberLink(new string('a', 64), "10.0.0.1:7422", null);
        string Of(MemberLink one) => NatsNames.Of(Dialing with { Member = one });
        Assert.Equal(Of(link), Of(link with { Addresses = "", Tls = Options.Tls }));
        Assert.NotEqual(Of(link), Of(link with { IsTaken = false }));
        Assert.NotEqual(Of(link), Of(link with { Key = new string('b', 64) }));
    }
}
