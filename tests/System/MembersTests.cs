using System.Text.Json;
using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System;

/// <summary>Sites on hosts of their own that come to know each other by invitations alone.</summary>
[Trait("Covers", "links")]
public sealed class MembersTests() : HostsTest(4)
{
    [Fact]
    public async Task Two_commands_link_two_machines_and_each_further_one_joins_by_any()
    {
        await Task.WhenAll(StartAsync(1), StartAsync(2));
        var joined = (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        Assert.Contains("Site2 has joined. Requests can now name other sites", joined.Output, StringComparison.Ordinal);
        Assert.Matches("Site1 +up", joined.Output);
        Assert.Equal("Site2", await WhoAsync(1, "Site2"));
        Assert.Equal("Site1", await WhoAsync(2, "Site1"));

        // By the second, before its agent was started; and by the first, with the line in the settings.
        (await CheopsAsync(3, "join", await InviteAsync(2, "Site3"))).Succeeded();
        await StartAsync(3);
        var image = ("CHEOPS_JOIN", await InviteAsync(1, "Site4"));
        await StartAsync(4, image);
        await AllLinkedAsync(4);
        Assert.Equal("Site3", await WhoAsync(4, "Site3"));

        // All that lasts has been kept; the used line does no harm.
        for (var host = 1; host <= 4; host++) await StopAsync(host);
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3), StartAsync(4, image));
        await SeesAsync(2, "Site1 up Site3 up Site4 up");
        await SeesAsync(4, "Site1 up Site2 up Site3 up");
        foreach (var file in Directory.EnumerateFiles(Path.Combine(_directory, "data2"), "*", SearchOption.AllDirectories)
            .Where(file => file.Contains("members", StringComparison.Ordinal)))
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public async Task Join_says_that_there_is_no_link_when_the_port_for_links_is_taken()
    {
        await using var holder = Daemon.Start(
            ["python3", "-m", "http.server", "7422", "--directory", _directory], new Dictionary<string, string>(), _network.Of(2));
        await Wait.UntilAsync(
            "the port is taken", async () => (await _network.RunAsync(2, "curl", "-s", "http://127.0.0.1:7422/")).ExitCode == 0);
        await Task.WhenAll(StartAsync(1), StartAsync(2));
        var joined = await CheopsAsync(2, "join", await InviteAsync(1, "Site2"));
        Assert.Contains("Site2 has joined. There is no link to Site1 yet", joined.Output, StringComparison.Ordinal);
        Assert.Contains("address already in use", _agents[2]!.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_status_says_why_the_line_in_the_settings_has_not_joined()
    {
        await StartAsync(1);
        var line = await InviteAsync(1, "Site2");
        (await CheopsAsync(1, "invites", "withdraw", "Site2")).Succeeded();
        await StartAsync(2, ("CHEOPS_JOIN", line));
        Ran status = null!;
        await Wait.UntilAsync(
            "the status tells of the join",
            async () => (status = await CheopsAsync(2, "status")).Output.Contains("withdrawn", StringComparison.Ordinal),
            more: () => status.Output);
        Assert.Equal(1, status.ExitCode);
        Assert.Contains("CheopsJoinFailed", await AlertsAsync(2));

        Assert.Contains("cheops join 'cheops1-", await TerminalOf(2).FollowAdviceAsync("CheopsJoinFailed"), StringComparison.Ordinal);
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        await TerminalOf(2).IsWellAsync();
    }

    [Fact]
    public async Task An_operator_with_a_server_of_their_own_is_told_what_an_invitation_needs()
    {
        await Task.WhenAll(StartAsync(1, ("CHEOPS_NATS_URL", "nats://cheops:password@127.0.0.1:4222")), StartAsync(2));
        var invited = (await CheopsAsync(1, "invite", "Site2")).Succeeded();
        Assert.Matches("CHEOPS_NATS_URL needs no change.* at 10.77.0.1:7422", invited.Error);
        (await CheopsAsync(2, "join", invited.Output.Trim())).Succeeded();
        await SeesAsync(1, "Site2 up");
    }

    [Fact]
    public async Task A_line_is_good_once_for_its_name_and_time_and_each_mistake_is_told()
    {
        await Task.WhenAll(StartAsync(1), StartAsync(2));
        var line = await InviteAsync(1, "Site2");
        await FailsAsync(2, line[..^9], "incomplete or damaged");
        await FailsAsync(3, line, "Site2", "Site3");
        (await CheopsAsync(1, "invites", "withdraw", "Site2")).Succeeded();
        await FailsAsync(2, line, "withdrawn");

        line = await InviteAsync(1, "Site2", "--for", "1s");
        await Wait.UntilAsync(
            "the invitation expires", async () => (await CheopsAsync(1, "invites")).Output.Contains("expired", StringComparison.Ordinal));
        await FailsAsync(2, line, "expired");

        line = await InviteAsync(1, "Site2");
        await _network.SetLinkAsync(1, up: false);
        (await CheopsAsync(2, "join", line)).Failed(1, "Site1", $"{NetworkNamespaces.AddressOf(1)}:7422");
        await _network.SetLinkAsync(1, up: true);
        (await CheopsAsync(2, "join", line)).Succeeded();
        Assert.Contains("joined already", (await CheopsAsync(2, "join", line)).Succeeded().Output, StringComparison.Ordinal);

        // Another machine with the same name and line.
        await StopAsync(2);
        await StartAsync(2, ("CHEOPS_DATA", Path.Combine(_directory, "other")));
        await FailsAsync(2, line, "was used at");
        Assert.Contains("already exists", (await CheopsAsync(1, "invite", "Site2")).Error, StringComparison.Ordinal);
    }

    private async Task<string> NumbersAsync(int host, string scope, params string[] more) =>
        (await _network.RunAsync(
            host, ["curl", "-s", "-m", "20", "-H", $"Scope: numbers: {scope}", "http://127.0.0.1:8082/v1/things", .. more])).Output;

    private async Task<string> ThroughAsync(int host, string other)
    {
        using var document = JsonDocument.Parse((await CheopsAsync(host, "sites", "-o", "json")).Succeeded().Output);
        var site = document.RootElement.GetProperty("sites").EnumerateArray().Single(one => one.GetProperty("name").GetString() == other);
        return site.GetProperty("state").GetString() == "up" && site.TryGetProperty("through", out var through) ? through.GetString()! : "";
    }

    [Fact]
    public async Task Two_sites_behind_NAT_work_through_a_third_and_when_it_dies_through_a_fourth()
    {
        var profile = Path.Combine(_directory, "numbers.json");
        await File.WriteAllTextAsync(profile, NumbersSites.Profile);
        await using var two = new NumbersService("127.0.0.1", 8083, () => _network.NewSocket(2));
        await using var three = new NumbersService("127.0.0.1", 8083, () => _network.NewSocket(3));
        var numbers = new[]
        {
            ("CHEOPS_SERVICES", "shop@127.0.0.1:8080=http://127.0.0.1:8081,numbers@127.0.0.1:8082=http://127.0.0.1:8083"),
            ("CHEOPS_PROFILES", profile),
        };
        await Task.WhenAll(_network.PutBehindNatAsync(2), _network.PutBehindNatAsync(3));
        await Task.WhenAll(StartAsync(1), StartAsync(2, numbers), StartAsync(3, numbers), StartAsync(4));
        foreach (var host in new[] { 2, 3 }) (await CheopsAsync(host, "join", await InviteAsync(1, $"Site{host}"))).Succeeded();

        // Who is behind NAT invites by a site that others reach.
        var invited = await CheopsAsync(2, "invite", "Site4");
        await Wait.UntilAsync(
            "Site2 has Site1 take the newcomer", async () => (invited = await CheopsAsync(2, "invite", "Site4")).Error.Contains(
            "Site4 joins through Site1", StringComparison.Ordinal), more: () => invited.All + _agents[2]!.Log);
        (await CheopsAsync(4, "join", invited.Output.Trim())).Succeeded();
        await SeesAsync(2, "Site1 up Site4 up Site3 idle");
        await SeesAsync(3, "Site1 up Site4 up Site2 idle");

        Assert.Equal(
            ["Site1 by ", "Site2 by Site1", "Site3 by Site1", "Site4 by Site2"],
            (await CheopsAsync(3, "sites", "-o", "json")).Json().GetProperty("sites").EnumerateArray()
                .Select(one => $"{one.GetProperty("name")} by {(one.TryGetProperty("invitedBy", out var by) ? by : "")}")
                .Order(StringComparer.Ordinal));

        // Share, replicate, list.
        await Wait.UntilAsync("Site2 reaches Site3", async () => await WhoAsync(2, "Site3") == "Site3", more: () => _agents[2]!.Log);
        Assert.Equal("Site2", await WhoAsync(3, "Site2"));
        var middle = await ThroughAsync(2, "Site3");
        Assert.Contains(middle, new[] { "Site1", "Site4" });
        Assert.Matches($"Site2 +up .*through {middle}", (await CheopsAsync(3, "sites")).Output);
        var made = await NumbersAsync(2, "Site2 & Site3", "-d", """{"key":"both","value":"1"}""");
        Assert.True(made.Contains("both", StringComparison.Ordinal), made + _agents[2]!.Log);
        await Wait.UntilAsync("both have it", () => Task.FromResult(two.ValuesOf("both").Count + three.ValuesOf("both").Count == 2));
        two.MakeLocal(1);
        Assert.Contains("local-0", await NumbersAsync(3, "Site2 % Site3"), StringComparison.Ordinal);

        // It dies under load.
        var isOver = false;
        var load = Task.Run(async () =>
        {
            while (!Volatile.Read(ref isOver)) await NumbersAsync(2, "Site3");
        });
        _agents[middle[^1] - '0']!.Signal(Daemon.SigKill);
        var next = middle == "Site1" ? "Site4" : "Site1";
        await Wait.UntilAsync($"{next} takes the place of {middle}",
            async () => await ThroughAsync(2, "Site3") == next && await ThroughAsync(3, "Site2") == next,
            more: () => _agents[2]!.Log + _agents[3]!.Log);
        Volatile.Write(ref isOver, true);
        await load;
        Assert.Equal("Site3", await WhoAsync(2, "Site3"));
        made = await NumbersAsync(3, "Site2 & Site3", "-d", """{"key":"then","value":"1"}""");
        Assert.True(made.Contains("then", StringComparison.Ordinal), made + _agents[3]!.Log);
    }

    [Fact]
    public async Task Who_was_removed_stays_out_and_is_told_beside_a_site_that_settings_name()
    {
        var certificates = await MeshCertificates.IssueAsync(
            _directory, ("Site1", NetworkNamespaces.AddressOf(1)), ("Site4", NetworkNamespaces.AddressOf(4)));
        var named = (int site, int peer) =>
        {
            var settings = new Dictionary<string, string>
            {
                ["CHEOPS_MESH_LISTEN"] = $"{NetworkNamespaces.AddressOf(site)}:7422",
                ["CHEOPS_PEERS"] = $"Site{peer}@{NetworkNamespaces.AddressOf(peer)}:7422",
            };
            certificates.SetUp($"Site{site}", settings);
            return settings.Select(pair => (pair.Key, pair.Value)).ToArray();
        };
        await Task.WhenAll(StartAsync(1, named(1, 4)), StartAsync(4, named(4, 1)), StartAsync(2), StartAsync(3));
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        (await CheopsAsync(3, "join", await InviteAsync(2, "Site3"))).Succeeded();
        await SeesAsync(1, "Site2 up Site3 up Site4 up");
        await SeesAsync(4, "Site1 up");
        Assert.Equal("Site4", await WhoAsync(1, "Site4"));

        // Removed while it is away; when it comes back nobody links it, and it hears why.
        await StopAsync(3);
        await SeesAsync(1, "Site2 up Site3 down Site4 up");
        await SeesAsync(2, "Site1 up Site3 down");
        await StopAsync(2);
        await SeesAsync(1, "Site2 down Site3 down Site4 up");
        (await CheopsAsync(1, "sites", "remove", "Site3")).Succeeded();
        await StartAsync(2);
        await SeesAsync(2, "Site1 up");
        await StartAsync(3);
        await SeesAsync(3, "");
        Assert.Contains("removed from the mesh by Site1", _agents[3]!.Log, StringComparison.Ordinal);
        await SeesAsync(1, "Site2 up Site4 up");

        // The name is free, and another invitation lets it in; who leaves is gone everywhere.
        (await CheopsAsync(3, "join", await InviteAsync(2, "Site3"))).Succeeded();
        await SeesAsync(1, "Site2 up Site3 up Site4 up");
        (await CheopsAsync(2, "leave")).Succeeded();
        await SeesAsync(2, "");
        await SeesAsync(1, "Site3 up Site4 up");
        await SeesAsync(3, "Site1 up");
    }

    [Fact]
    public async Task A_site_links_only_with_those_that_its_operator_has_listed_and_both_sides_say_why()
    {
        // Settings in a file are read again by a reload.
        var file = Path.Combine(_directory, "site1.env");
        Task ListAsync(string admit) =>
            File.WriteAllLinesAsync(file, SettingsOf(1, ("CHEOPS_ADMIT", admit)).Select(setting => $"{setting.Key}={setting.Value}"));
        await ListAsync("listed");
        _agents[1] = Daemon.Start([Places.Cheops, "agent", "--env-file", file], new Dictionary<string, string>(), _network.Of(1));
        await Task.WhenAll(StartAsync(2), StartAsync(3));
        await Wait.UntilAsync("Site1 is ready", async () => (await CheopsAsync(1, "health")).ExitCode == 0, more: () => _agents[1]!.Log);
        (await CheopsAsync(1, "invite", "Site2")).Failed(2, "CHEOPS_ADMIT", "Site2");
        await ListAsync("listed:Site2");
        _agents[1]!.Signal(Daemon.SigHup);
        await Wait.UntilAsync(
            "Site1 lists Site2", async () => (await CheopsAsync(1, "invite", "Site2")).ExitCode == 0, more: () => _agents[1]!.Log);
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();

        // Whom another member invites is known, and not linked.
        await CheopsAsync(3, "join", await InviteAsync(2, "Site3"));
        await SaysOfAsync(1, "Site3", "CHEOPS_ADMIT", "Site3");
        await SaysOfAsync(3, "Site1", "CHEOPS_ADMIT", "Site1", "Site3");
        await SeesAsync(2, "Site1 up Site3 up");
        Assert.NotEqual("Site1", await WhoAsync(3, "Site1"));

        await ListAsync("listed:Site2,Site3");
        _agents[1]!.Signal(Daemon.SigHup);
        await SeesAsync(1, "Site2 up Site3 up");
        await Wait.UntilAsync("Site3 reaches Site1", async () => await WhoAsync(3, "Site1") == "Site1", more: () => _agents[3]!.Log);

        // Who is struck off loses its link.
        await ListAsync("listed:Site3");
        _agents[1]!.Signal(Daemon.SigHup);
        await SaysOfAsync(2, "Site1", "CHEOPS_ADMIT", "Site1", "Site2");
        await SeesAsync(1, "Site2 down Site3 up");
    }

    [Fact]
    public async Task A_site_that_has_struck_off_all_others_by_mistake_links_again_once_that_is_corrected()
    {
        var file = Path.Combine(_directory, "site2.env");
        Task ListAsync(string admit) =>
            File.WriteAllLinesAsync(file, SettingsOf(2, ("CHEOPS_ADMIT", admit)).Select(setting => $"{setting.Key}={setting.Value}"));
        await ListAsync("invited");
        _agents[2] = Daemon.Start([Places.Cheops, "agent", "--env-file", file], new Dictionary<string, string>(), _network.Of(2));
        await StartAsync(1);
        await Wait.UntilAsync("Site2 is ready", async () => (await CheopsAsync(2, "health")).ExitCode == 0, more: () => _agents[2]!.Log);
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        await SeesAsync(1, "Site2 up");

        await ListAsync("listed:Site9");
        _agents[2]!.Signal(Daemon.SigHup);
        await SaysOfAsync(1, "Site2", "CHEOPS_ADMIT", "Site2", "Site1");
        await SeesAsync(1, "Site2 down");
        await ListAsync("invited");
        _agents[2]!.Signal(Daemon.SigHup);
        await SeesAsync(1, "Site2 up");
    }

    [Fact]
    public async Task A_copy_of_a_site_that_runs_beside_it_is_told_at_both()
    {
        await Task.WhenAll(StartAsync(1), StartAsync(2));
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        await SeesAsync(2, "Site1 up");

        // Put into an empty directory, as after the loss of a disk: nobody else runs with it, and nothing is told.
        var members = Path.Combine(_directory, "data2", "members");
        var backup = await File.ReadAllBytesAsync(members);
        await StopAsync(2);
        Directory.Delete(Path.Combine(_directory, "data2"), recursive: true);
        foreach (var data in new[] { "data2", "data4" })
        {
            Directory.CreateDirectory(
                Path.Combine(_directory, data), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            await File.WriteAllBytesAsync(Path.Combine(_directory, data, "members"), backup);
        }

        await StartAsync(2);
        await SeesAsync(1, "Site2 up");
        await Wait.UntilAsync("it has told of itself anew", async () => !(await File.ReadAllBytesAsync(members)).SequenceEqual(backup));
        await SeesAsync(2, "Site1 up");
        Assert.DoesNotContain("machine", _agents[2]!.Log, StringComparison.Ordinal);

        await StartAsync(4, ("CHEOPS_SITE", "Site2"));
        foreach (var agent in new[] { _agents[2]!, _agents[4]! })
            await Wait.UntilAsync(
                "it is told", () => Task.FromResult(agent.Log.Contains("two machines run as Site2", StringComparison.Ordinal)),
                more: () => $"{_agents[1]!.Log}\n----\n{_agents[2]!.Log}\n----\n{_agents[4]!.Log}");

        // The first one keeps its links, and the copy gets none.
        await SaysOfAsync(4, "Site1", "it is linked with another machine");
        for (var until = DateTime.UtcNow.AddSeconds(3); DateTime.UtcNow < until;)
            Assert.Equal(("Site2", "Site1"), (await WhoAsync(1, "Site2"), await WhoAsync(2, "Site1")));
        await SeesAsync(2, "Site1 up");
    }
}
