using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;

namespace Cheops.Tests.Integration.Mesh;

/// <summary>What the server of one site offers to those who dial it, and what they want of it.</summary>
[Trait("Covers", "links")]
public sealed class DialedSiteTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("cheops-mesh-").FullName;
    private readonly IPEndPoint _address = new(IPAddress.Loopback, NatsMeshTests.FreePort());
    private readonly ConcurrentQueue<string> _told = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private NatsMesh Make(string site, MeshPeer peer, IPEndPoint? listen, MeshTls tls) => new(
        new MeshOptions { Site = site, Peers = [peer], Listen = listen, Tls = tls, Directory = Path.Combine(_folder, site) },
        TimeProvider.System,
        (line, _) => _told.Enqueue($"{site}: {line}"));

    private Task ToldAsync(string site, string text) => Until(
        () => _told.Any(line => line.StartsWith(site, StringComparison.Ordinal) && line.Contains(text, StringComparison.Ordinal)), text);

    [Fact]
    public async Task It_offers_no_compression_and_shows_its_name()
    {
        var tls = new TestAuthority(_folder, "ca").Issue("Site1", true);
        await using var one = Make("Site1", new MeshPeer("Site2", null, 0), _address, tls);
        await one.StartAsync();
        await ToldAsync("Site1", "Listening for leafnode connections");
        using var client = new TcpClient();
        await client.ConnectAsync(_address);
        using var reader = new StreamReader(client.GetStream());
        Assert.DoesNotContain("\"compression\":\"s2", await reader.ReadLineAsync(), StringComparison.Ordinal);
        Assert.True(await ForgottenNames.ShowsAsync(_address, "site1.cheops.internal"));
        Assert.False(await ForgottenNames.ShowsAsync(_address, "site2.cheops.internal"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task One_that_showed_a_certificate_with_another_name_is_linked_when_it_has_its_own()
    {
        var authority = new TestAuthority(_folder, "ca");
        var peer = new MeshPeer("Site2", null, 0);
        await using var two = Make("Site2", new MeshPeer("Site1", "127.0.0.1", _address.Port), null, authority.Issue("Site2", true));
        await using (var wrong = Make("Site1", peer, _address, authority.Issue("Site9", true)))
        {
            await wrong.StartAsync();
            await two.StartAsync();
            await ToldAsync("Site2", "valid for site9.cheops.internal, not site1.cheops.internal");
        }

        await using var one = Make("Site1", peer, _address, authority.Issue("Site1", true));
        await one.StartAsync();
        await Until(() => two.Node.Sites.All(site => site.State == SiteState.Up), "they are linked");
    }
}
