using System.Diagnostics;
using System.Text.Json;

namespace Cheops.Tests.System.Harness;

/// <summary>Sites on hosts of their own (network namespaces, root needed), each with a service that says where it is.</summary>
/// <param name="hosts">How many hosts there are.</param>
[Trait("Needs", "root")]
public abstract class HostsTest(int hosts) : IAsyncLifetime
{
    private protected readonly string _directory = Places.NewDirectory();
    private readonly List<Daemon> _services = [];
    private protected readonly Daemon?[] _agents = new Daemon?[hosts + 1];
    private readonly List<string> _logs = [];
    private protected NetworkNamespaces _network = null!;

    public async Task InitializeAsync()
    {
        _network = await NetworkNamespaces.MakeAsync(hosts);
        for (var host = 1; host <= hosts; host++)
        {
            var served = Directory.CreateDirectory(Path.Combine(_directory, $"www{host}")).FullName;
            await File.WriteAllTextAsync(Path.Combine(served, "who"), $"Site{host}");
            _services.Add(Daemon.Start(["python3", "-m", "http.server", "8081", "--bind", "127.0.0.1", "--directory", served],
                new Dictionary<string, string>(), _network.Of(host)));
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var agent in _agents)
        {
            if (agent is not null) await agent.DisposeAsync();
        }

        foreach (var service in _services) await service.DisposeAsync();
        await _network.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private protected Dictionary<string, string> SettingsOf(int host, params (string Name, string Value)[] more)
    {
        var settings = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = $"Site{host}",
            ["CHEOPS_SERVICES"] = "shop@127.0.0.1:8080=http://127.0.0.1:8081",
            ["CHEOPS_DATA"] = Path.Combine(_directory, $"data{host}"),
        };
        foreach (var (name, value) in more) settings[name] = value;
        return settings;
    }

    private protected async Task StartAsync(int host, params (string Name, string Value)[] more)
    {
        var agent = _agents[host] = Daemon.Start([Places.Cheops, "agent"], SettingsOf(host, more), _network.Of(host));
        await Wait.UntilAsync($"Site{host} is ready", async () => (await CheopsAsync(host, "health")).ExitCode == 0, more: () => agent.Log);
    }

    private protected async Task StopAsync(int host)
    {
        var agent = _agents[host]!;
        agent.Signal(Daemon.SigTerm);
        await agent.WaitAsync();
        _logs.Add($"==== Site{host}, before\n{agent.Log}");
        await agent.DisposeAsync();
        _agents[host] = null;
    }

    private protected Task<Ran> CheopsAsync(int host, params string[] arguments) =>
        Commands.RunAsync(["ip", "netns", "exec", _network.Of(host), Places.Cheops, .. arguments], SettingsOf(host), 2 * Wait.Long);

    private protected async Task<string> InviteAsync(int host, string site, params string[] more) =>
        (await CheopsAsync(host, ["invite", site, .. more])).Succeeded().Output.TrimEnd('\n');

    private protected async Task FailsAsync(int host, string line, params string[] why) =>
        (await CheopsAsync(host, "join", line)).Failed(2, why);

    private protected async Task<string[]> AlertsAsync(int host) => (await CheopsAsync(host, "status", "-o", "json")).Alerts();

    private protected Terminal TerminalOf(int host) => new(_agents[host]!, SettingsOf(host), _network.Of(host));

    private protected Task SeesAsync(int host, string others)
    {
        var last = "";
        return Wait.UntilAsync(
            $"Site{host} sees '{others}'",
            async () =>
            {
                var ran = await CheopsAsync(host, "sites", "-o", "json");
                if (ran.ExitCode != 0) return false;
                using var document = JsonDocument.Parse(ran.Output);
                last = string.Join(' ', document.RootElement.GetProperty("sites").EnumerateArray()
                    .Where(site => !site.GetProperty("self").GetBoolean()).Select(site => $"{site.GetProperty("name")} {StateOf(site)}"));
                return last == others;
            },
            more: () => $"{last}\n{AllLogs}");
    }

    private protected Task SaysOfAsync(int host, string site, params string[] reason) => Wait.UntilAsync(
        $"Site{host} says of {site}: {string.Join(", ", reason)}",
        async () => (await CheopsAsync(host, "sites")).Output.Split('\n')
            .Any(line => line.StartsWith(site + " ", StringComparison.Ordinal)
                && reason.All(word => line[site.Length..].Contains(word, StringComparison.Ordinal))),
        more: () => _agents[host]!.Log);

    private string AllLogs =>
        $"{string.Join('\n', _logs)}\n{string.Join('\n', _agents.Select((agent, number) => $"==== Site{number}\n{agent?.Log}"))}";

    /// <summary>
    /// Waits until the first hosts all have direct links with each other, and requests go through. A site restarts its server for each
    /// certificate that comes late, and the others show it as up for a moment longer. So each link has to be heard after the last one came.
    /// </summary>
    private protected async Task AllLinkedAsync(int count)
    {
        var all = Enumerable.Range(1, count).ToArray();
        foreach (var host in all)
            await SeesAsync(host, string.Join(' ', all.Where(other =>
                other != host).Select(other => $"Site{other}").Order(StringComparer.Ordinal).Select(name => $"{name} up")));
        var linked = Stopwatch.StartNew();
        foreach (var host in all)
        {
            await Wait.UntilAsync(
                $"Site{host} hears all others again",
                async () =>
                {
                    var since = linked.Elapsed.TotalSeconds;
                    using var document = JsonDocument.Parse((await CheopsAsync(host, "sites", "-o", "json")).Succeeded().Output);
                    return document.RootElement.GetProperty("sites").EnumerateArray().Where(site => !site.GetProperty("self").GetBoolean())
                        .All(site => StateOf(site) == "up" && site.GetProperty("heardSecondsAgo").GetDouble() < since);
                },
                more: () => AllLogs);
        }
    }

    // A newcomer may be up through another site first. Its own link is still to come then, and restarts the nats-server that dials it.
    private static string StateOf(JsonElement site) =>
        site.GetProperty("state").ValueEquals("up") && site.TryGetProperty("through", out var through)
            ? $"through {through}"
            : site.GetProperty("state").ToString();

    private protected async Task<string> WhoAsync(int host, string scope) => (await AskWhoAsync(host, scope)).Succeeded().Output;

    /// <summary>Whether a site responds, at a time when its link may drop in the middle of the response.</summary>
    private protected async Task<bool> RespondsAsync(int host, string site) =>
        await AskWhoAsync(host, site) is { ExitCode: 0 } ran && ran.Output == site;

    private Task<Ran> AskWhoAsync(int host, string scope) =>
        _network.RunAsync(host, "curl", "-s", "-m", "20", "-H", $"Scope: shop: {scope}", "http://127.0.0.1:8080/who");
}
