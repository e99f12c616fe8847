using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>
/// Two sites on two hosts (network namespaces, root needed), linked by nats leaf nodes with mutual TLS:
/// silent cuts, a narrow line, and an agent that is killed.
/// </summary>
[Trait("Needs", "root")]
[Trait("Covers", "links")]
public sealed class MeshTests : IAsyncLifetime
{
    private readonly string _directory = Places.NewDirectory();
    private readonly List<Daemon> _services = [];
    private readonly Daemon[] _agents = new Daemon[2];
    private NetworkNamespaces _network = null!;
    private MeshCertificates _certificates = null!;

    public async Task InitializeAsync()
    {
        _network = await NetworkNamespaces.MakeAsync(2);
        _certificates = await MeshCertificates.IssueAsync(
            _directory, ("Site1", NetworkNamespaces.AddressOf(1)), ("Site2", NetworkNamespaces.AddressOf(2)));
        await File.WriteAllTextAsync(
            Path.Combine(_directory, "service.py"),
            """
            import http.server, sys
            class Handler(http.server.BaseHTTPRequestHandler):
                protocol_version = 'HTTP/1.1'
                disable_nagle_algorithm = True
                def do_GET(self):
                    size = int(self.path.rsplit('/', 1)[1])
                    self.send_response(200)
                    self.send_header('Content-Length', str(size))
                    self.end_headers()
                    piece = b'x' * 65536
                    while size > 0:
                        self.wfile.write(piece[:size])
                        size -= min(size, len(piece))
                def log_message(self, *arguments):
                    pass
            http.server.ThreadingHTTPServer((sys.argv[1], 8080), Handler).serve_forever()
            """);
        for (var host = 1; host <= 2; host++)
        {
            var address = NetworkNamespaces.AddressOf(host);
            _services.Add(Daemon.Start(
                ["python3", Path.Combine(_directory, "service.py"), address], new Dictionary<string, string>(), _network.Of(host)));
            _agents[host - 1] = StartAgent(host);
        }

        await UntilAsync("Up", "up");

        // On a busy machine the agents may be linked before there is anything to forward to.
        for (var host = 1; host <= 2; host++) await ServesAsync(host);
    }

    private Task ServesAsync(int host) => Wait.UntilAsync(
        $"the service at Site{host} answers",
        async () => (await _network.RunAsync(
            host, "curl", "-s", "--max-time", "2", $"http://{NetworkNamespaces.AddressOf(host)}:8080/1")).ExitCode == 0,
        more: () => _services[host - 1].Log);

    private Daemon StartAgent(int host)
    {
        var (address, other) = (NetworkNamespaces.AddressOf(host), 3 - host);
        var settings = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = $"Site{host}",
            ["CHEOPS_SERVICES"] = $"shop@{address}:18080=http://{address}:8080",
            ["CHEOPS_PEERS"] = $"Site{other}@{NetworkNamespaces.AddressOf(other)}:7422",
            ["CHEOPS_MESH_LISTEN"] = $"{address}:7422",
            ["CHEOPS_API_LISTEN"] = $"{address}:7070",
            ["CHEOPS_DATA"] = Path.Combine(_directory, $"data{host}"),
        };
        _certificates.SetUp($"Site{host}", settings);
        return Daemon.Start([Places.Cheops, "agent"], settings, _network.Of(host));
    }

    private async Task<string> StateAsync(int at)
    {
        var ran = await _network.RunAsync(
            at, "curl", "-s", "--max-time", "2", $"http://{NetworkNamespaces.AddressOf(at)}:7070/_cheops/v1/sites");
        if (ran.ExitCode != 0) return "";
        using var document = JsonDocument.Parse(ran.Output);
        return document.RootElement.GetProperty("sites").EnumerateArray()
            .Single(site => site.GetProperty("name").GetString() == $"Site{3 - at}").GetProperty("state").GetString()!;
    }

    private Task UntilAsync(string what, string state) => Wait.UntilAsync(
        $"{what}: both sites see each other {state}",
        async () => await StateAsync(1) == state && await StateAsync(2) == state,
        more: () => _agents[0].Log + _agents[1].Log);

    private async Task<int> GetAsync(int size)
    {
        var url = $"http://{NetworkNamespaces.AddressOf(1)}:18080/{size}";
        var ran = await _network.RunAsync(
            1, "curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "120", "-H", "Scope: Site2", url);
        return ran.ExitCode == 0 && int.TryParse(ran.Output, out var status) ? status : 0;
    }

    [Fact]
    public async Task A_silent_cut_is_noticed_at_both_ends_refused_at_once_and_healed()
    {
        Assert.Equal(200, await GetAsync(100_000));
        for (var round = 0; round < 2; round++)
        {
            await _network.SetLinkAsync(1, up: false);
            await UntilAsync("after the cut", "down");
            Assert.Equal(503, await GetAsync(10));
            await _network.SetLinkAsync(1, up: true);
            await UntilAsync("after the heal", "up");
            var status = await GetAsync(1_000_000);
            Assert.True(status == 200, $"{status}\n{_agents[0].Log}{_agents[1].Log}");
        }
    }

    [Fact]
    public async Task A_line_of_128_kbit_with_a_queue_of_a_second_carries_large_medium_and_small_responses_at_once()
    {
        for (var host = 1; host <= 2; host++)
            (await _network.RunAsync(host, "tc qdisc add dev eth0 root tbf rate 128kbit burst 2kb latency 1s".Split(' '))).Succeeded();
        var load = Task.WhenAll(Enumerable.Repeat(20_000, 5).Append(120_000).Select(size => GetAsync(size)));
        var statuses = new List<int>();
        for (var small = 0; small < 10; small++) statuses.Add(await GetAsync(100));
        statuses.AddRange(await load);
        Assert.True(statuses.All(status => status == 200), $"{string.Join(' ', statuses)}\n{_agents[0].Log}{_agents[1].Log}");
    }

    [Fact]
    public async Task An_agent_that_is_killed_leaves_no_server_behind_and_comes_back()
    {
        var pids = await ServersAsync();
        Assert.NotEmpty(pids);
        _agents[1].Signal(Daemon.SigKill);
        await _agents[1].WaitAsync();
        await Wait.UntilAsync("its nats-server ends with it", async () => (await ServersAsync()).Count == 0);
        await Wait.UntilAsync("the other site knows", async () => await StateAsync(1) == "down", more: () => _agents[0].Log);
        Assert.Equal(503, await GetAsync(10));
        await _agents[1].DisposeAsync();
        _agents[1] = StartAgent(2);
        await UntilAsync("after the start", "up");
        Assert.Equal(200, await GetAsync(100_000));
    }

    // The servers in host 2's namespace that run on this test's configuration.
    private async Task<List<string>> ServersAsync()
    {
        var pids = await Commands.RunAsync(["ip", "netns", "pids", _network.Of(2)]);
        return
        [
            .. pids.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(
                pid => CommandLineOf(pid).Contains(_directory, StringComparison.Ordinal)
                    && CommandLineOf(pid).Contains("nats-server.conf", StringComparison.Ordinal)),
        ];
    }

    private static string CommandLineOf(string pid)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/cmdline");
        }
        catch (IOException)
        {
            return "";
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var agent in _agents) await agent.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
        await _network.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }
}
