using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>
/// <c>cheops redirect</c> in network namespaces: host 1 has a service and an agent, host 2 a client. Neither the service
/// nor any client knows of the agent.
/// </summary>
[Trait("Needs", "root")]
public sealed class RedirectTests : IAsyncLifetime
{
    private const string AgentUser = "65533";

    private readonly string _directory = Places.NewDirectory();
    private readonly Dictionary<string, string> _environment;
    private NetworkNamespaces _network = null!;
    private Daemon _service = null!;
    private Daemon _agent = null!;

    public RedirectTests() => _environment = new Dictionary<string, string>
    {
        ["CHEOPS_SITE"] = "Site-1",
        ["CHEOPS_SERVICES"] = "shop@10.77.0.1:18080=http://10.77.0.1:8080,items@127.0.0.1:18081=http://10.77.0.1:8081",
        ["CHEOPS_API_LISTEN"] = "127.0.0.1:7070",
        ["CHEOPS_DATA"] = Path.Combine(_directory, "data"),
    };

    public async Task InitializeAsync()
    {
        // The agent runs as another user, who must reach its directory.
        File.SetUnixFileMode(_directory, (UnixFileMode)0b111_111_111);
        _network = await NetworkNamespaces.MakeAsync(2);
        await File.WriteAllTextAsync(
            Path.Combine(_directory, "service.py"),
            """
            import http.server, threading
            class Handler(http.server.BaseHTTPRequestHandler):
                def do_GET(self):
                    self.send_response(200)
                    self.end_headers()
                    if self.server.server_port == 8081:
                        self.wfile.write(b'items ')
                    self.wfile.write(b'via ' + (self.headers.get('Via') or 'nobody').encode())
                def log_message(self, *arguments):
                    pass
            threading.Thread(target=http.server.ThreadingHTTPServer(('10.77.0.1', 8081), Handler).serve_forever, daemon=True).start()
            http.server.ThreadingHTTPServer(('10.77.0.1', 8080), Handler).serve_forever()
            """);
        _service = Daemon.Start(["python3", Path.Combine(_directory, "service.py")], new Dictionary<string, string>(), _network.Of(1));

        // An agent that starts first reports the service as down until its next probe, and 'status' then exits with 1.
        await Wait.UntilAsync("the service listens", async () => await AskAsync(1) == "via nobody", more: () => _service.Log);
        _agent = StartAgent();
        await Wait.UntilAsync("the agent serves", async () => (await AskAsync(1, "10.77.0.1:18080")) == "via 1.1 Site-1 (shop)", more: () =>
            _agent.Log + _service.Log);
        Assert.Equal("via nobody", await AskAsync(1));
        Assert.Equal("via nobody", await AskAsync(2));
    }

    public async Task DisposeAsync()
    {
        await _agent.DisposeAsync();
        await _service.DisposeAsync();
        await _network.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private Daemon StartAgent() =>
        Daemon.Start(["setpriv", "--reuid", AgentUser, "--clear-groups", Places.Cheops, "agent"], _environment, _network.Of(1));

    private async Task<string> AskAsync(int host, string address = "10.77.0.1:8080") =>
        (await _network.RunAsync(host, "curl", "-s", "--max-time", "10", $"http://{address}/")).Output;

    private Task<Ran> CheopsAsync(params string[] arguments) =>
        Commands.RunAsync(["ip", "netns", "exec", _network.Of(1), Places.Cheops, .. arguments], _environment);

    private async Task<string> RulesAsync() => (await _network.RunAsync(1, "nft", "list", "ruleset")).Succeeded().Output;

    [Fact]
    public async Task What_is_sent_to_the_service_comes_to_the_agent_until_it_is_removed()
    {
        Assert.Equal("nothing is redirected for Site-1\n", (await CheopsAsync("redirect", "show")).Succeeded().Output);
        var installed = (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        Assert.Equal("shop: 10.77.0.1:8080 -> 10.77.0.1:18080\nitems: 10.77.0.1:8081 -> 127.0.0.1:18081\n", installed.Output);

        // From this host, from another, and by the agent itself, whose own connections pass.
        Assert.Equal("via 1.1 Site-1 (shop)", await AskAsync(1));
        Assert.Equal("via 1.1 Site-1 (shop)", await AskAsync(2));

        // Again: the same rules, once.
        var rules = await RulesAsync();
        (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        Assert.Equal(WithoutCounters(rules), WithoutCounters(await RulesAsync()));
        Assert.Equal("via 1.1 Site-1 (shop)", await AskAsync(2));
        Assert.Matches("counter packets [1-9]", (await CheopsAsync("redirect", "show")).Succeeded().Output);

        (await CheopsAsync("redirect", "remove")).Succeeded();
        Assert.Equal("", await RulesAsync());
        Assert.Equal("via nobody", await AskAsync(1));
        (await CheopsAsync("redirect", "remove")).Succeeded();
    }

    [Fact]
    public async Task The_agent_alerts_while_rules_that_are_wanted_are_gone()
    {
        (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        (await CheopsAsync("status")).Succeeded();
        (await _network.RunAsync(1, "nft", "flush", "ruleset")).Succeeded();
        await IsLostAsync();
        await Wait.UntilAsync("the log has it", () => _agent.Log.Contains("event=CheopsRedirectionLost", StringComparison.Ordinal));

        // Another site's table does not pass for this one's, and a restart forgets nothing.
        _environment["CHEOPS_SITE"] = "Site-2";
        (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        _environment["CHEOPS_SITE"] = "Site-1";
        _agent.Signal(Daemon.SigKill);
        await _agent.WaitAsync();
        await _agent.DisposeAsync();
        _agent = StartAgent();
        await Wait.UntilAsync("the agent serves", async () => (await CheopsAsync("health")).ExitCode == 0, more: () => _agent.Log);
        await IsLostAsync();

        (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        (await CheopsAsync("status")).Succeeded();
        (await CheopsAsync("redirect", "remove")).Succeeded();
        (await CheopsAsync("status")).Succeeded();

        async Task IsLostAsync()
        {
            var status = await CheopsAsync("status");
            Assert.Equal(1, status.ExitCode);
            Assert.Contains("CheopsRedirectionLost", (await CheopsAsync("status", "-o", "json")).Alerts());
            Assert.Contains("cheops replicants check", status.Output, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_advised_unit_brings_lost_rules_back()
    {
        // The advice also has the replicas checked, which takes another site.
        var settings = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site-2",
            ["CHEOPS_SERVICES"] = "shop@127.0.0.1:18080=http://10.77.0.1:8080",
            ["CHEOPS_DATA"] = Path.Combine(_directory, "other"),
        };
        await using var other = Daemon.Start([Places.Cheops, "agent"], settings, _network.Of(2));
        await Wait.UntilAsync("the other agent serves", async () => (await AtOtherAsync("health")).ExitCode == 0, more: () => other.Log);
        (await AtOtherAsync("join", (await CheopsAsync("invite", "Site-2")).Succeeded().Output.TrimEnd('\n'))).Succeeded();
        await Wait.UntilAsync(
            "it is up",
            async () => (await CheopsAsync("status")).Output.Contains("2 of 2 sites up", StringComparison.Ordinal),
            more: () => _agent.Log + other.Log);
        var file = Path.Combine(_directory, "cheops.env");
        await File.WriteAllLinesAsync(file, _environment.Select(static one => $"{one.Key}={one.Value}"));
        var terminal = new Terminal(_agent, _environment, _network.Of(1)) { SettingsFile = file, User = AgentUser };

        (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        (await _network.RunAsync(1, "nft", "flush", "ruleset")).Succeeded();
        Assert.Matches("(?s)-> 10.77.0.1:18080.*0 checked", await terminal.FollowAdviceAsync("CheopsRedirectionLost"));
        Assert.Equal("via 1.1 Site-1 (shop)", await AskAsync(2));
        await terminal.IsWellAsync();

        Task<Ran> AtOtherAsync(params string[] arguments) =>
            Commands.RunAsync(["ip", "netns", "exec", _network.Of(2), Places.Cheops, .. arguments], settings);
    }

    [Fact]
    public async Task An_instance_that_listens_at_all_addresses_gets_a_warning_while_redirection_is_wanted()
    {
        const string Warning = "the instance of wide listens at all addresses";
        string[] server = ["python3", "-m", "http.server", "--bind", "0.0.0.0", "--directory", _directory, "8090"];
        await using var wide = Daemon.Start(server, new Dictionary<string, string>(), _network.Of(1));
        _environment["CHEOPS_SERVICES"] += ",wide@127.0.0.1:18090=http://127.0.0.1:8090";
        _agent.Signal(Daemon.SigKill);
        await _agent.WaitAsync();
        await _agent.DisposeAsync();
        _agent = StartAgent();
        await Wait.UntilAsync(
            "both serve", async () => (await AskAsync(1, "127.0.0.1:18090")).Contains("service.py", StringComparison.Ordinal));
        Assert.DoesNotContain(Warning, (await CheopsAsync("status")).Output, StringComparison.Ordinal);

        var installed = (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        foreach (var told in new[] { installed.Error, (await CheopsAsync("check")).Error, (await CheopsAsync("status")).Output })
        {
            Assert.Contains(Warning, told, StringComparison.Ordinal);
            Assert.DoesNotContain("the instance of shop", told, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_connection_from_before_the_rules_gets_a_warning_until_it_ends(int host)
    {
        const string Warning = "the instance of shop has connections that began without the rules (1)";
        const string Client = "import socket, sys, time; s = socket.create_connection(('10.77.0.1', 8080)); "
            + "print('open', file=sys.stderr, flush=True); time.sleep(600)";
        await using (var client = Daemon.Start(["python3", "-c", Client], new Dictionary<string, string>(), _network.Of(host)))
        {
            await Wait.UntilAsync("the client is connected", () => client.Log.Contains("open", StringComparison.Ordinal));
            var installed = (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
            Assert.Contains(Warning, installed.Error, StringComparison.Ordinal);
            Assert.Contains(Warning, (await CheopsAsync("status")).Output, StringComparison.Ordinal);
        }

        await Wait.UntilAsync(
            "the warning ends", async () => !(await CheopsAsync("status")).Output.Contains("bypass the agent", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Other_hosts_reach_a_listener_on_loopback_and_nothing_else_there()
    {
        (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        Assert.Equal("items via 1.1 Site-1 (items)", await AskAsync(1, "10.77.0.1:8081"));
        Assert.Equal("items via 1.1 Site-1 (items)", await AskAsync(2, "10.77.0.1:8081"));

        // A neighbour that sends to host 1 what is meant for loopback addresses.
        (await _network.RunAsync(2, "sh", "-c", "echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet && ip addr del 127.0.0.1/8 dev lo && "
            + "ip route add 127.0.0.1 via 10.77.0.1 src 10.77.0.2")).Succeeded();
        Assert.Equal(28, (await _network.RunAsync(2, "curl", "-s", "--max-time", "1", "http://127.0.0.1:7070/healthz")).ExitCode);

        // The kernel's setting is on as long as a site's rules need it.
        _environment["CHEOPS_SITE"] = "Site-2";
        (await CheopsAsync("redirect", "install", "--except-user", AgentUser)).Succeeded();
        _environment["CHEOPS_SITE"] = "Site-1";
        (await CheopsAsync("redirect", "remove")).Succeeded();
        Assert.Equal("1\n", await RouteLocalAsync());
        _environment["CHEOPS_SITE"] = "Site-2";
        (await CheopsAsync("redirect", "remove")).Succeeded();
        Assert.Equal("0\n", await RouteLocalAsync());
        Assert.Equal("", await RulesAsync());
    }

    private async Task<string> RouteLocalAsync() =>
        (await _network.RunAsync(1, "cat", "/proc/sys/net/ipv4/conf/all/route_localnet")).Succeeded().Output;

    [Fact]
    public async Task Rules_may_send_several_services_to_one_listener_which_tells_them_apart()
    {
        const string rules = """
            table inet own {
              chain prerouting {
                type nat hook prerouting priority -100
                tcp dport { 8080, 8081 } redirect to :18080
              }
            }

            """;
        (await Commands.RunAsync(["ip", "netns", "exec", _network.Of(1), "nft", "-f", "-"], input: rules)).Succeeded();
        Assert.Equal("via 1.1 Site-1 (shop)", await AskAsync(2));
        Assert.Equal("items via 1.1 Site-1 (items)", await AskAsync(2, "10.77.0.1:8081"));
        Assert.Equal("via 1.1 Site-1 (shop)", await AskAsync(2, "10.77.0.1:18080"));
    }

    private static string WithoutCounters(string rules) =>
        global::System.Text.RegularExpressions.Regex.Replace(rules, "packets [0-9]+ bytes [0-9]+", "");

    [Fact]
    public async Task Held_rules_go_when_the_command_ends_and_others_stay()
    {
        (await _network.RunAsync(1, "nft", "add table inet other")).Succeeded();
        await using (var hold = Daemon.Start(
            [Places.Cheops, "redirect", "install", "--except-user", AgentUser, "--hold"], _environment, _network.Of(1)))
        {
            await Wait.UntilAsync(
                "the rules are in place", () => hold.Log.Contains("10.77.0.1:18080", StringComparison.Ordinal), more: () => hold.Log);
            Assert.Equal("via 1.1 Site-1 (shop)", await AskAsync(2));
            hold.Signal(Daemon.SigTerm);
            Assert.Equal(0, await hold.WaitAsync());
        }

        Assert.Equal("via nobody", await AskAsync(2));
        Assert.Equal("table inet other {\n}\n", await RulesAsync());
    }

    [Fact]
    public async Task Without_the_right_nothing_is_changed_and_it_is_said()
    {
        var ran = await Commands.RunAsync(
            ["ip", "netns", "exec", _network.Of(1), "setpriv", "--reuid", AgentUser, "--clear-groups", Places.Cheops, "redirect", "install",
                "--except-user", AgentUser],
            _environment);
        Assert.Equal(1, ran.ExitCode);
        Assert.Contains("must run as root", ran.Error, StringComparison.Ordinal);
        Assert.Equal("", await RulesAsync());
    }
}
