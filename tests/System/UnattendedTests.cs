using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>A site comes up with nobody there, in whatever order its address, its inviter and its backup come.</summary>
public sealed class UnattendedTests() : HostsTest(2)
{
    private string DataOf(int host) => SettingsOf(host)["CHEOPS_DATA"];

    [Fact]
    public async Task Late_addresses_are_told_and_work_once_they_are_there()
    {
        string[] listeners = ["127.0.0.1", "10.77.0.51", "[fd77::51]"];
        (string, string)[] settings =
        [
            ("CHEOPS_SERVICES", string.Join(',', listeners.Select(one => $"shop@{one}:8080=http://127.0.0.1:8081"))),
            ("CHEOPS_SCOPED_LISTENERS_SHOP", "10.77.0.51:8082=Site2"),
            ("CHEOPS_MESH_LISTEN", "10.77.0.51:7422"),
        ];
        await AddressAsync("add", "10.77.0.51/24");
        await Task.WhenAll(StartAsync(1, settings), StartAsync(2));
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        await StopAsync(1);
        await AddressAsync("del", "10.77.0.51/24");

        await StartAsync(1, settings);
        Assert.Equal("Site1", await WhoAsync(1, "here"));
        var status = await CheopsAsync(1, "status", "-o", "wide");
        Assert.Equal(1, status.ExitCode);
        Assert.Contains("CheopsAddressAbsent", await AlertsAsync(1));
        foreach (var setting in (string[])["SERVICES", "SCOPED_LISTENERS", "MESH_LISTEN"])
            Assert.Matches($"10.77.0.51.*CHEOPS_{setting}", status.Output);
        Assert.Contains("fd77::51 of CHEOPS_SERVICES is not an address", _agents[1]!.Log, StringComparison.Ordinal);

        var addresses = await TerminalOf(1).FollowAdviceAsync("CheopsAddressAbsent", "10.77.0.51");
        Assert.Contains("10.77.0.1/24", addresses, StringComparison.Ordinal);
        Assert.DoesNotContain("10.77.0.51", addresses, StringComparison.Ordinal);
        await AddressAsync("add", "10.77.0.51/24");
        await AddressAsync("add", "fd77::51/64");
        await IsWellAsync(1);
        Assert.Equal("Site1", await CurlAsync("10.77.0.51:8080/who"));
        Assert.Equal("Site1", await CurlAsync("[fd77::51]:8080/who"));
        Assert.Equal("Site2", await CurlAsync("10.77.0.51:8082/who"));
        Assert.DoesNotContain("nats-server exited", _agents[1]!.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_status_names_a_late_address_of_the_api_itself()
    {
        var settings = SettingsOf(1, ("CHEOPS_API_LISTEN", "10.78.0.1:7070"));
        _agents[1] = Daemon.Start([Places.Cheops, "agent"], settings, _network.Of(1));
        await Wait.UntilAsync("the service is served", async () => await CurlAsync("127.0.0.1:8080/who") == "Site1");
        string[] status = ["ip", "netns", "exec", _network.Of(1), Places.Cheops, "status"];
        var before = await Commands.RunAsync(status, settings);
        Assert.Contains("10.78.0.1 of CHEOPS_API_LISTEN is not an address", before.Error, StringComparison.Ordinal);
        await AddressAsync("add", "10.78.0.1/32");
        await Wait.UntilAsync("all is well", async () => (await Commands.RunAsync(status, settings)).ExitCode == 0);
    }

    [Fact]
    public async Task An_invitation_is_tried_again_until_the_inviting_agent_answers()
    {
        // With the data of before the invitation, Site1's server refuses it as one does that has not been told yet.
        await StartAsync(1);
        await InviteAsync(1, "Site3");
        var members = Path.Combine(DataOf(1), "members");
        var before = await File.ReadAllBytesAsync(members);
        var line = await InviteAsync(1, "Site2");
        await StopAsync(1);
        var after = await File.ReadAllBytesAsync(members);
        await File.WriteAllBytesAsync(members, before);
        await StartAsync(1);

        await StartAsync(2, ("CHEOPS_JOIN", line));
        await StatusAsync(2, "does not know the invitation");
        await StopAsync(1);
        await File.WriteAllBytesAsync(members, after);
        await StartAsync(1);
        await IsWellAsync(2);
    }

    [Fact]
    public async Task A_reload_tells_what_needs_a_restart_and_takes_a_new_invitation()
    {
        var file = Path.Combine(_directory, "site2.env");
        Write();
        _agents[2] = Daemon.Start([Places.Cheops, "agent", "--env-file", file], new Dictionary<string, string>(), _network.Of(2));
        await Task.WhenAll(StartAsync(1), StatusAsync(2, "All is well"));

        Reload(("CHEOPS_DRIFT", "repair"), ("CHEOPS_HEARTBEAT", "30s"));
        await StatusAsync(2, "a change of CHEOPS_HEARTBEAT, CHEOPS_DRIFT needs a restart");
        var json = await CheopsAsync(2, "status", "-o", "json");
        Assert.Equal(1, json.ExitCode);
        Assert.Matches(@"""restartNeeded"": \[\s*""CHEOPS_HEARTBEAT"",\s*""CHEOPS_DRIFT""\s*\]", json.Output);

        Reload(("CHEOPS_DRIFT", "repair"), ("CHEOPS_TRUSTED_PROXIES", "10.0.0.1"));
        await StatusAsync(2, "a change of CHEOPS_DRIFT, CHEOPS_TRUSTED_PROXIES needs a restart");

        Reload(("CHEOPS_JOIN", await InviteAsync(1, "Site2")));
        await IsWellAsync(2);

        void Write(params (string, string)[] more) => File.WriteAllLines(file, SettingsOf(2, more).Select(one => $"{one.Key}={one.Value}"));

        void Reload(params (string, string)[] more)
        {
            Write(more);
            _agents[2]!.Signal(Daemon.SigHup);
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_restored_site_links_by_its_keys_and_says_when_those_have_been_replaced()
    {
        var backup = Path.Combine(_directory, "site2.backup");
        await Task.WhenAll(StartAsync(1), StartAsync(2));
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        (await CheopsAsync(2, "backup", backup)).Succeeded();
        await RestoreAsync();
        await AllLinkedAsync(2);

        var members = Path.Combine(DataOf(1), "members");
        var known = await File.ReadAllTextAsync(members);
        var renewed = (await CheopsAsync(2, "mesh", "renew", "--new-key")).Succeeded();
        Assert.Contains("Take a new one: cheops backup", renewed.Output, StringComparison.Ordinal);
        await Wait.UntilAsync("Site1 has the new keys", async () => await File.ReadAllTextAsync(members) != known);
        await AllLinkedAsync(2);
        (await CheopsAsync(2, "backup", $"{backup}.new")).Succeeded();
        await RestoreAsync(".new");
        await AllLinkedAsync(2);
        Assert.True(File.Exists(Path.Combine(DataOf(2), "former.keys")));
        await RestoreAsync();
        await StatusAsync(2, "keys that it had replaced");

        (await CheopsAsync(1, "sites", "remove", "Site2", "--force")).Succeeded();
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        (await CheopsAsync(2, "incidents", "dismiss", "--all")).Succeeded();
        await IsWellAsync(2);

        async Task RestoreAsync(string suffix = "")
        {
            await StopAsync(2);
            Directory.Delete(DataOf(2), recursive: true);
            (await CheopsAsync(2, "restore", backup + suffix)).Succeeded();
            await StartAsync(2);
        }
    }

    private async Task AddressAsync(string verb, string address) =>
        (await _network.RunAsync(1, "ip", "address", verb, address, "dev", "eth0")).Succeeded();

    private async Task<string> CurlAsync(string url) => (await _network.RunAsync(1, "curl", "-gs", "-m", "20", $"http://{url}")).Output;

    private async Task IsWellAsync(int host)
    {
        await SeesAsync(host, $"Site{3 - host} up");
        await Wait.UntilAsync("no alert holds", async () => await AlertsAsync(host) is [], more: () => _agents[host]!.Log);
    }

    private Task StatusAsync(int host, string text)
    {
        var last = "";
        return Wait.UntilAsync(
            $"the status says: {text}",
            async () => (last = (await CheopsAsync(host, "status")).Output).Contains(text, StringComparison.Ordinal),
            more: () => $"{last}\n{_agents[1]?.Log}\n{_agents[2]?.Log}");
    }
}
