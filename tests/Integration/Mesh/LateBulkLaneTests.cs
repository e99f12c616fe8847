using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Support;

namespace Cheops.Tests.Integration.Mesh;

/// <summary>Each lane is a connection of its own: one may stand before the other.</summary>
[Trait("Covers", "links")]
public sealed class LateBulkLaneTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-mesh-").FullName;
    private readonly TaskCompletionSource _bulkMayPass = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_large_body_waits_for_a_bulk_lane_that_comes_after_its_site_is_up()
    {
        var port = NatsMeshTests.FreePort();
        using var between = new TcpListener(IPAddress.Loopback, 0);
        between.Start();
        await using var one = Make("Site1", new MeshPeer("Site2", null, 0), new IPEndPoint(IPAddress.Loopback, port));
        await using var two = Make("Site2", new MeshPeer("Site1", "127.0.0.1", ((IPEndPoint)between.LocalEndpoint).Port), null);
        _ = AcceptAsync(between, port);
        await one.StartAsync();
        await two.StartAsync();
        await LinkPairs.UpAsync(one.Node);
        await LinkPairs.UpAsync(two.Node);

        var echoed = MeshContract.RoundTripAsync(one.Node, "Site2", 300_000);
        await echoed.EndsWithinAsync(TimeSpan.FromMilliseconds(100), TimeProvider.System);
        _bulkMayPass.SetResult();
        Assert.True(await echoed);
    }

    private NatsMesh Make(string site, MeshPeer peer, IPEndPoint? listen)
    {
        var mesh = new NatsMesh(
            new MeshOptions { Site = site, Peers = [peer], Listen = listen, Directory = Path.Combine(_directory, site) },
            TimeProvider.System, (_, _) => { });
        mesh.Node.StreamHandler = MeshContract.EchoAsync;
        return mesh;
    }

    // Until the listener is disposed of.
    private async Task AcceptAsync(TcpListener between, int port)
    {
        while (true) _ = PassAsync(await between.AcceptTcpClientAsync(), port);
    }

    // Who dials names its lane in its first message.
    private async Task PassAsync(TcpClient dialing, int port)
    {
        using var from = dialing;
        using var to = new TcpClient();
        await to.ConnectAsync(IPAddress.Loopback, port);
        var back = to.GetStream().CopyToAsync(from.GetStream());
        var first = new byte[4096];
        var size = await from.GetStream().ReadAsync(first);
        if (first.AsSpan(0, size).IndexOf("bulk_"u8) >= 0 && await Task.WhenAny(_bulkMayPass.Task, back) == back) return;
        await to.GetStream().WriteAsync(first.AsMemory(0, size));
        await Task.WhenAny(back, from.GetStream().CopyToAsync(to.GetStream()));
    }
}
