using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;

namespace Cheops.Tests.Unit.Mesh;

public sealed class PeerAddressesTests
{
    private static readonly MeshOptions Options = new()
    {
        Site = "Site2",
        Peers = [new MeshPeer("Site1", "site1.example", 7422), new MeshPeer("Site0", "10.0.0.9", 7422)],
        Tls = new MeshTls("a.crt", "a.key", "ca.crt"),
        Directory = "",
    };

    private string[]? _answer = ["10.0.0.1", "fd00::1"];

    private Task<IPAddress[]> LookUp(string name, CancellationToken cancellation)
    {
        Assert.Equal("site1.example", name);
        return _answer is null
            ? Task.FromException<IPAddress[]>(new SocketException())
            : Task.FromResult(_answer.Select(IPAddress.Parse).ToArray());
    }

    [Fact]
    public async Task A_peer_with_a_host_name_is_dialed_by_its_addresses_and_followed_when_it_moves()
    {
        var addresses = new PeerAddresses(LookUp);
        string Configuration() => NatsConfiguration.Generate(addresses.In(Options), new NatsAccess(1, ""));
        Assert.Contains("\"nats-leaf://site1.example:7422\"", Configuration(), StringComparison.Ordinal);
        Assert.False(NatsConfiguration.NeedsNoLookup(addresses.In(Options)));
        Assert.True(await addresses.RefreshAsync(Options));
        Assert.Contains("urls: [\"nats-leaf://10.0.0.1:7422\", \"nats-leaf://[fd00::1]:7422\"", Configuration(), StringComparison.Ordinal);
        Assert.Contains(", \"nats-leaf://site1.cheops.internal.:0\"]", Configuration(), StringComparison.Ordinal);
        Assert.True(NatsConfiguration.NeedsNoLookup(addresses.In(Options)));
        Assert.DoesNotContain("site1.example", Configuration(), StringComparison.Ordinal);

        // Links are not interrupted for another order, for a part of the same, or when no name server answers.
        foreach (var same in (string[]?[])[["fd00::1", "10.0.0.1"], ["10.0.0.1"], ["10.0.0.7", "10.0.0.1"], null, []])
        {
            _answer = same;
            Assert.False(await addresses.RefreshAsync(Options));
        }

        _answer = ["10.0.0.2"];
        Assert.True(await addresses.RefreshAsync(Options));
        Assert.Contains("10.0.0.2:7422", Configuration(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_that_forgot_a_name_is_restarted_only_when_the_site_shows_it_and_not_again_at_once()
    {
        var shown = "site9.cheops.internal";
        var names = new ForgottenNames((_, name) => Task.FromResult(name == shown));
        Task<bool> RefusedAsync(TimeSpan now)
        {
            names.Note("Site1", IPEndPoint.Parse("10.0.0.1:7422"));
            return names.NeedRestartAsync(now);
        }

        Assert.False(await RefusedAsync(TimeSpan.Zero));
        shown = "site1.cheops.internal";
        Assert.False(await names.NeedRestartAsync(TimeSpan.Zero));
        Assert.True(await RefusedAsync(TimeSpan.Zero));
        Assert.False(await RefusedAsync(ForgottenNames.Pause / 2));
        Assert.True(await RefusedAsync(ForgottenNames.Pause));
    }
}
