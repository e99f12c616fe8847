using System.Net;
using System.Net.Sockets;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>Two sites whose link passes a relay that delays and counts.</summary>
public sealed class CompressionTests
{
    private static readonly string List =
        $"[{string.Join(',', Enumerable.Range(0, 8000).Select(id => $$"""{"id":"item-{{id}}","state":"in stock","shelf":"north"}"""))}]";

    private long _bytes;

    [Fact]
    public async Task Bodies_take_a_fifth_of_their_size_unless_they_may_hold_credentials()
    {
        await using var shop = new RestService(
            async call => await call.AnswerJsonAsync(200, call.Method == "POST" ? await call.BodyAsync() : List));
        Site[] sites = [new("Site1", Places.NewAddress()), new("Site2", Places.NewAddress())];
        using TcpListener one = RelayTo(sites[0]), two = RelayTo(sites[1]);
        foreach (var site in sites) site.Services.Add(new FrontedService("shop", shop.Url, 18001));
        await using var mesh = await Mesh.StartAsync(sites, late: 2);
        sites[0].Settings["CHEOPS_PEERS"] = $"Site2@{two.LocalEndpoint}";
        sites[1].Settings["CHEOPS_PEERS"] = $"Site1@{one.LocalEndpoint}";
        await File.WriteAllTextAsync(
            sites[1].Settings["CHEOPS_PROFILES"] = Path.Combine(sites[1].Directory, "shop.json"),
            """{"profile":"shop","services":{"shop":{"credentials":["/v1/vault"]}}}""");
        await Task.WhenAll(sites.Select(site => site.StartAsync()));
        await mesh.LinkedAsync();

        var url = sites[0].Of("shop");
        Assert.InRange(await ShareOfAsync(() => Client.GetAsync(url, "/v1/items", "Site2")), 0, 0.2);
        Assert.InRange(await ShareOfAsync(() => Client.PostAsync(url, "/v1/items", List, "Site2")), 0, 0.4);
        Assert.InRange(await ShareOfAsync(() => Client.GetAsync(url, "/v1/items", "Site1 + Site2"), isJoined: true), 0, 0.2);
        Assert.InRange(await ShareOfAsync(() => Client.GetAsync(url, "/v1/secrets", "Site2")), 1, 2);
        Assert.InRange(await ShareOfAsync(() => Client.GetAsync(url, "/v1/vault", "Site2")), 1, 2);
    }

    private async Task<double> ShareOfAsync(Func<Task<Answer>> ask, bool isJoined = false)
    {
        var before = Interlocked.Read(ref _bytes);
        var answer = await ask();
        if (isJoined) Assert.Equal(16_000, answer.Json.GetArrayLength());
        else Assert.Equal((List, $"{List.Length}"), (answer.Body, answer.Fields["Content-Length"]));
        return (double)(Interlocked.Read(ref _bytes) - before) / List.Length;
    }

    private TcpListener RelayTo(Site site)
    {
        var listener = new TcpListener(IPAddress.Parse(site.Address), 0);
        listener.Start();
        _ = RelayAsync(listener, IPEndPoint.Parse(site.MeshAddress));
        return listener;
    }

    // A connection that fails is closed, and the last task ends with the listener.
    private async Task RelayAsync(TcpListener listener, IPEndPoint to)
    {
        using TcpClient near = await listener.AcceptTcpClientAsync(), far = new();
        _ = RelayAsync(listener, to);
        await far.ConnectAsync(to);
        await Task.WhenAny(PassAsync(near.GetStream(), far.GetStream()), PassAsync(far.GetStream(), near.GetStream()));
    }

    private async Task PassAsync(NetworkStream from, NetworkStream to)
    {
        var buffer = new byte[256 * 1024];
        for (int count; (count = await from.ReadAsync(buffer)) > 0;)
        {
            Interlocked.Add(ref _bytes, count);
            await Task.Delay(10);
            await to.WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
