using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;

namespace Cheops.Tests.Integration.Mesh;

/// <summary>The subscriptions of a leaf connection get lost on the way, as they can in a server before 2.9.22.</summary>
[Trait("Covers", "links")]
[Trait("Tier", "full")]
public sealed class DeadLaneTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-mesh-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    // All at once, since each takes 20 s.
    [Fact]
    public Task A_lane_that_is_connected_and_delivers_nothing_is_made_anew() =>
        Task.WhenAll(MendsAsync("link_", ofDialer: false), MendsAsync("link_", ofDialer: true), MendsAsync("bulk_", ofDialer: false),
            MendsAsync("bulk_", ofDialer: true));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_large_body_makes_a_site_repeat_a_subscription_that_was_lost_once(bool ofDialer)
    {
        var (port, warnings, isLosing) = (NatsMeshTests.FreePort(), new ConcurrentQueue<string>(), true);
        using var between = new TcpListener(IPAddress.Loopback, 0);
        between.Start();
        await using var one = Make("", "Site1", new MeshPeer("Site2", null, 0), new IPEndPoint(IPAddress.Loopback, port), warnings);
        await using var two = Make(
            "", "Site2", new MeshPeer("Site1", "127.0.0.1", ((IPEndPoint)between.LocalEndpoint).Port), null, warnings);
        var lost = new ConcurrentQueue<string>();
        _ = AcceptAsync(between, port, ofDialer, user => user.Contains("bulk_", StringComparison.Ordinal), text =>
        {
            if (isLosing) lost.Enqueue(text);
            return isLosing;
        });
        await one.StartAsync();
        await two.StartAsync();
        var inbox = $"LS+ {NatsNames.Inbox(ofDialer ? "Site2" : "Site1", bulk: true)}";
        await Until(() => lost.Any(text => text.Contains(inbox, StringComparison.Ordinal)), "the subscription is lost");
        isLosing = false;
        await LinkPairs.UpAsync(one.Node);
        await LinkPairs.UpAsync(two.Node);

        Assert.True(await MeshContract.RoundTripAsync(two.Node, "Site1", 300_000));
        Assert.DoesNotContain(warnings, IsOfDeadLane);
    }

    [Fact]
    public Task A_site_that_hears_nothing_repeats_its_subscriptions_without_the_other_sites_help() =>
        Task.WhenAll(LinksAsync("Site1"), LinksAsync("Site2"), LinksAsync("Site1", "Site2"));

    // The first subscriptions of the deaf sites are lost. Site2 dials.
    private async Task LinksAsync(params string[] deaf)
    {
        var (name, port, warnings) = (string.Concat(deaf), NatsMeshTests.FreePort(), new ConcurrentQueue<string>());
        using var between = new TcpListener(IPAddress.Loopback, 0);
        between.Start();
        await using var one = Make(name, "Site1", new MeshPeer("Site2", null, 0), new IPEndPoint(IPAddress.Loopback, port), warnings);
        await using var two = Make(
            name, "Site2", new MeshPeer("Site1", "127.0.0.1", ((IPEndPoint)between.LocalEndpoint).Port), null, warnings);
        string[] inboxes = [.. deaf.Select(site => $"LS+ {NatsNames.Inbox(site, bulk: false)}")];
        var lost = new ConcurrentDictionary<string, bool>();
        _ = AcceptAsync(between, port, ofDialer: null, _ => true, text =>
            inboxes.Any(inbox => text.Contains(inbox, StringComparison.Ordinal) && lost.TryAdd(inbox, true)));
        await one.StartAsync();
        await two.StartAsync();

        await Until(() => lost.Count == inboxes.Length, $"{name}: the subscriptions are lost");
        await LinkPairs.UpAsync(one.Node);
        await LinkPairs.UpAsync(two.Node);
        Assert.True(await MeshContract.RoundTripAsync(two.Node, "Site1", 300_000));
        Assert.DoesNotContain(warnings, IsOfDeadLane);
    }

    // The site whose messages reach nobody restarts its server.
    private async Task MendsAsync(string lane, bool ofDialer)
    {
        var (name, port, warnings) = ($"{lane}{ofDialer}", NatsMeshTests.FreePort(), new ConcurrentQueue<string>());
        using var between = new TcpListener(IPAddress.Loopback, 0);
        between.Start();
        await using var one = Make(name, "Site1", new MeshPeer("Site2", null, 0), new IPEndPoint(IPAddress.Loopback, port), warnings);
        await using var two = Make(
            name, "Site2", new MeshPeer("Site1", "127.0.0.1", ((IPEndPoint)between.LocalEndpoint).Port), null, warnings);
        var (sender, receiverName) = ofDialer ? (one, "Site2") : (two, "Site1");
        _ = AcceptAsync(
            between, port, ofDialer, user => user.Contains(lane, StringComparison.Ordinal) && !warnings.Any(IsOfDeadLane), _ => true);
        await one.StartAsync();
        await two.StartAsync();
        await UntilAsync(() => sender.Node.SitesNow.Any(site => !site.IsSelf && site.HeardAt is not null), "the other site is heard");
        var starts = sender.ServerStarts;
        await UntilAsync(() => sender.ServerStarts > starts, "the server is restarted");

        // Up may be what was seen before the restart.
        var restarted = DateTimeOffset.UtcNow;
        await UntilAsync(() => IsUpSince(one, restarted) && IsUpSince(two, restarted), "the link comes back");
        Assert.True(await MeshContract.RoundTripAsync(two.Node, "Site1", 300_000));
        Assert.StartsWith($"messages from {receiverName} arrive", Assert.Single(warnings, IsOfDeadLane), StringComparison.Ordinal);
        Assert.Equal(starts + 1, sender.ServerStarts);

        Task UntilAsync(Func<bool> holds, string what) => Until(holds, $"{name}: {what}", () => string.Join('\n', warnings));
    }

    // A count of starts would not do: a server also starts twice if another test takes its port first.
    private static bool IsOfDeadLane(string warning) => warning.Contains("messages to it are lost", StringComparison.Ordinal);

    private static bool IsUpSince(NatsMesh mesh, DateTimeOffset since) =>
        mesh.Node.SitesNow.Any(site => site is { IsSelf: false, State: SiteState.Up } && site.HeardAt > since);

    private NatsMesh Make(string name, string site, MeshPeer peer, IPEndPoint? listen, ConcurrentQueue<string> warnings)
    {
        var options = new MeshOptions { Site = site, Peers = [peer], Listen = listen, Directory = Path.Combine(_directory, name + site) };
        var mesh = new NatsMesh(options, TimeProvider.System, (line, serious) =>
        {
            if (serious) warnings.Enqueue(line);
        });
        mesh.Node.StreamHandler = MeshContract.EchoAsync;
        return mesh;
    }

    // Until the listener is disposed of. Null spoils the subscriptions of both servers.
    private static async Task AcceptAsync(
        TcpListener between, int port, bool? ofDialer, Func<string, bool> loses, Func<string, bool> spoils)
    {
        while (true) _ = PassAsync(await between.AcceptTcpClientAsync(), port, ofDialer, loses, spoils);
    }

    // The server that dials names its lane in its first message.
    private static async Task PassAsync(TcpClient dialing, int port, bool? ofDialer, Func<string, bool> loses, Func<string, bool> spoils)
    {
        using var from = dialing;
        using var to = new TcpClient();
        await to.ConnectAsync(IPAddress.Loopback, port);
        bool? isLosing = null;
        await Task.WhenAny(
            CopyAsync(from, to, text => (isLosing ??= loses(text)) && ofDialer is not false && spoils(text)),
            CopyAsync(to, from, text => isLosing is true && ofDialer is not true && spoils(text)));
    }

    // Latin-1 keeps every byte as it is.
    private static async Task CopyAsync(TcpClient from, TcpClient to, Func<string, bool> spoils)
    {
        var buffer = new byte[64 * 1024];
        while (await from.GetStream().ReadAsync(buffer) is > 0 and var size)
        {
            var text = Encoding.Latin1.GetString(buffer, 0, size);
            await to.GetStream().WriteAsync(
                Encoding.Latin1.GetBytes(spoils(text) ? text.Replace("LS+ ", "LS+ lost.", StringComparison.Ordinal) : text));
        }
    }
}
