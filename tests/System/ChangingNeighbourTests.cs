using System.Text.RegularExpressions;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>An invited site moves or is removed, and the link between the two others stays.</summary>
[Trait("Covers", "links")]
public sealed class ChangingNeighbourTests() : HostsTest(3)
{
    [Theory]
    [InlineData(1, 2, 3)]
    [InlineData(3, 1, 2)]
    public async Task A_response_outlives_a_third_site_that_moves_and_is_removed(int third, int server, int client)
    {
        // The response begins at once, and ends when a file appears.
        var end = Path.Combine(_directory, "end");
        var script = $"""
            import os, socket, time
            listener = socket.create_server(('127.0.0.1', 8082))
            while True:
                with listener.accept()[0] as one:
                    try:
                        if b'/slow' not in one.recv(9999): continue
                    except OSError: continue
                    one.sendall(b'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n')
                    open('{end}.begun', 'w').close()
                    while not os.path.exists('{end}'): one.sendall(b'1\r\n.\r\n'); time.sleep(0.1)
                    one.sendall(b'4\r\ndone\r\n0\r\n\r\n')
            """;
        await using var service = Daemon.Start(["python3", "-c", script], new Dictionary<string, string>(), _network.Of(server));
        var services = ("CHEOPS_SERVICES", "shop@127.0.0.1:8080=http://127.0.0.1:8081,slow@127.0.0.1:8090=http://127.0.0.1:8082");
        await Task.WhenAll(StartAsync(1, services), StartAsync(2, services), StartAsync(3, services));
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        (await CheopsAsync(3, "join", await InviteAsync(1, "Site3"))).Succeeded();
        await AllLinkedAsync(3);
        (await CheopsAsync(third, "mesh", "renew")).Succeeded();
        var response = Commands.RunAsync(
            ["ip", "netns", "exec", _network.Of(client), "curl", "-sS", "-H", $"Scope: Site{server}", "http://127.0.0.1:8090/slow"],
            new Dictionary<string, string>(), 4 * Wait.Long);
        await Wait.UntilAsync("the response has begun", () => File.Exists(end + ".begun"), more: () => service.Log);

        (await _network.RunAsync(third, "ip", "addr", "del", $"{NetworkNamespaces.AddressOf(third)}/24", "dev", "eth0")).Succeeded();
        (await _network.RunAsync(third, "ip", "addr", "add", $"{NetworkNamespaces.AddressOf(101)}/24", "dev", "eth0")).Succeeded();
        foreach (var host in (int[])[server, client])
            await Wait.UntilAsync($"Site{host} finds it again", () => RespondsAsync(host, $"Site{third}"), more: () => _agents[host]!.Log);
        await AllLinkedAsync(3);
        (await CheopsAsync(server, "sites", "remove", $"Site{third}", "--force")).Succeeded();
        await SeesAsync(server, $"Site{client} up");
        await SeesAsync(client, $"Site{server} up");
        await SeesAsync(third, "");

        await File.WriteAllTextAsync(end, "");
        Assert.EndsWith("done", (await response).Succeeded().Output, StringComparison.Ordinal);
        foreach (var host in (int[])[server, client])
        {
            var metrics = await _network.RunAsync(host, "curl", "-s", "http://127.0.0.1:7070/metrics");
            Assert.Matches(new Regex("^cheops_nats_server_starts_total 1$", RegexOptions.Multiline), metrics.Output);
        }
    }
}
