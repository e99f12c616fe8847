using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Mesh.Protocol;

namespace Cheops.Tests.Integration.Mesh;

/// <summary>A subscription of the agent gets lost at its own server, as it can during a reload of one before 2.9.17.</summary>
[Trait("Covers", "links")]
public sealed class LostSubscriptionTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-mesh-").FullName;
    private int _subscribed;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task It_is_made_again_and_the_server_goes_on()
    {
        var options = new MeshOptions
        {
            Site = "Site1",
            Peers = [new MeshPeer("Site2", null, 0)],
            Listen = new IPEndPoint(IPAddress.Loopback, NatsMeshTests.FreePort()),
            Directory = _directory,
        };
        using var server = new NatsServerProcess(options, (_, _) => { });
        await server.StartAsync();
        using var between = new TcpListener(IPAddress.Loopback, 0);
        between.Start();
        _ = AcceptAsync(between, server);
        NatsSignIn SignIn(int port, bool bulk) => new($"nats://127.0.0.1:{port}", NatsAccess.User("Site2", bulk), server.Access!.Password);
        await using var one = new NatsLinkTransport(
            "Site1", "Site2", false, bulk => SignIn(((IPEndPoint)between.LocalEndpoint).Port, bulk), TimeProvider.System);
        await using var two = new NatsLinkTransport(
            "Site2", "Site1", false, bulk => SignIn(server.Access!.Port, bulk), TimeProvider.System);
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        one.Start((lane, message) => _ = message.Span.SequenceEqual("hello"u8) && received.TrySetResult(), _ => { });
        two.Start((_, _) => { }, _ => { });

        for (var i = 0; !received.Task.IsCompleted; i++)
        {
            Assert.True(i < Wait.MaxMs / 100, "the subscription is not made again");
            await Task.Delay(100);
            try
            {
                await two.SendAsync(LinkLane.Control, "hello"u8.ToArray(), 0, CancellationToken.None);
            }
            catch (NotSentException)
            {
                // It is not connected yet.
            }
        }

        // Longer than the next check takes to come: it finds all, and the connection stays.
        await Task.Delay(TimeSpan.FromSeconds(3));
        Assert.Equal((2, 1), (_subscribed, server.Starts));
    }

    // Until the listener is disposed of.
    private async Task AcceptAsync(TcpListener between, NatsServerProcess server)
    {
        while (true) _ = PassAsync(await between.AcceptTcpClientAsync(), server.Access!.Port);
    }

    private async Task PassAsync(TcpClient agent, int port)
    {
        using var from = agent;
        using var to = new TcpClient();
        await to.ConnectAsync(IPAddress.Loopback, port);
        await Task.WhenAny(to.GetStream().CopyToAsync(from.GetStream()), SpoilAsync(from.GetStream(), to.GetStream()));
    }

    // The first subscription to the site's inbox is for another subject.
    private async Task SpoilAsync(NetworkStream from, NetworkStream to)
    {
        var buffer = new byte[64 * 1024];
        while (await from.ReadAsync(buffer) is > 0 and var size)
        {
            var at = buffer.AsSpan(0, size).IndexOf("SUB to.Site1"u8);
            if (at >= 0 && Interlocked.Increment(ref _subscribed) == 1) buffer[at + "SUB ".Length] = (byte)'n';
            await to.WriteAsync(buffer.AsMemory(0, size));
        }
    }
}
