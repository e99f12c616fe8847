using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>Invitations and removals between sites that honour only some of each other.</summary>
[Trait("Covers", "links")]
public sealed class AdminsTests() : HostsTest(4)
{
    private string FileOf(int host) => Path.Combine(_directory, $"site{host}.env");

    // Settings in a file are read again by a reload.
    private async Task SetAdminsAsync(int host, string admins)
    {
        await File.WriteAllLinesAsync(FileOf(host), SettingsOf(host, ("CHEOPS_ADMINS", admins)).Select(one => $"{one.Key}={one.Value}"));
        if (_agents[host] is { } running) running.Signal(Daemon.SigHup);
        else await RunAsync(host, Places.Cheops, "agent", "--env-file", FileOf(host));
    }

    private async Task RunAsync(int host, params string[] command)
    {
        var agent = _agents[host] = Daemon.Start(command, new Dictionary<string, string>(), _network.Of(host));
        await Wait.UntilAsync($"Site{host} is ready", async () => (await CheopsAsync(host, "health")).ExitCode == 0, more: () => agent.Log);
    }

    private async Task JoinAsync(int host, int inviter) =>
        (await CheopsAsync(host, "join", await InviteAsync(inviter, $"Site{host}"))).Succeeded();

    private Task ReachesAsync(int host, string site) =>
        Wait.UntilAsync($"Site{host} reaches {site}", async () => await WhoAsync(host, site) == site, more: () => _agents[host]!.Log);

    [Fact]
    public async Task Invitations_and_removals_count_where_their_site_is_an_admin_and_both_ends_say_why()
    {
        await Task.WhenAll(SetAdminsAsync(1, "Site1"), SetAdminsAsync(2, "Site1"), StartAsync(3), StartAsync(4));
        await JoinAsync(2, 1);
        await JoinAsync(3, 1);
        await AllLinkedAsync(3);

        var invited = (await CheopsAsync(3, "invite", "Site4")).Succeeded();
        Assert.Contains("Site4 will not be linked with Site1, Site2", invited.Error, StringComparison.Ordinal);
        Assert.Contains("CHEOPS_ADMINS at Site1", (await CheopsAsync(4, "join", invited.Output.Trim())).Output, StringComparison.Ordinal);
        await SaysOfAsync(1, "Site4", "Site3", "CHEOPS_ADMINS");
        Assert.Contains("CHEOPS_ADMINS", await WhoAsync(4, "Site1"), StringComparison.Ordinal);
        Assert.NotEqual("Site4", await WhoAsync(1, "Site4"));

        var removed = await CheopsAsync(3, "sites", "remove", "Site2", "--force");
        Assert.Equal(1, removed.ExitCode);
        Assert.Contains("Site2 stays a member at Site1", removed.Error, StringComparison.Ordinal);
        await SaysOfAsync(1, "Site2", "removal", "Site3", "CHEOPS_ADMINS");
        await SaysOfAsync(2, "Site2", "removal", "Site3", "CHEOPS_ADMINS");

        // A widening links the newcomer, and carries no old removal out.
        await SetAdminsAsync(1, "Site1,Site3");
        await ReachesAsync(4, "Site1");
        await ReachesAsync(1, "Site2");

        (await CheopsAsync(3, "leave")).Succeeded();
        await SeesAsync(1, "Site2 up Site4 up");
    }

    [Fact]
    public async Task A_site_that_stays_against_its_removal_stops_dialing_the_one_that_removed_it()
    {
        await Task.WhenAll(SetAdminsAsync(1, "Site1"), SetAdminsAsync(2, "Site2"));
        await JoinAsync(2, 1);
        (await CheopsAsync(1, "sites", "remove", "Site2", "--force")).Succeeded();
        await SaysOfAsync(2, "Site1", "Site1 accepted a removal of Site2 that this site does not accept");
    }

    [Fact]
    [Trait("Needs", "releases")]
    [Trait("Needs", "nats-servers")]
    public async Task A_released_agent_is_invited_by_an_admin_and_reads_what_todays_has_stored()
    {
        async Task StartReleasedAsync(int host)
        {
            var settings = SettingsOf(host, ("CHEOPS_NATS_SERVER", Releases.NatsServer));
            await File.WriteAllLinesAsync(FileOf(host), settings.Select(one => $"{one.Key}={one.Value}"));
            await RunAsync(host, Releases.Executable(Releases.Second), "agent", "--env-file", FileOf(host));
        }

        await Task.WhenAll(SetAdminsAsync(1, "Site2,Site3"), StartAsync(2), StartReleasedAsync(3), StartAsync(4));
        await JoinAsync(2, 1);
        await JoinAsync(3, 2);
        await AllLinkedAsync(3);

        // It signs nothing, so its invitations count under the defaults only. Those of others reach it.
        await JoinAsync(4, 3);
        await SaysOfAsync(1, "Site4", "its invitation is unsigned");
        await ReachesAsync(2, "Site4");
        (await CheopsAsync(4, "join", await InviteAsync(2, "Site4", "--again"))).Succeeded();
        await AllLinkedAsync(4);
        (await CheopsAsync(4, "leave")).Succeeded();
        await AllLinkedAsync(3);

        await StopAsync(2);
        await StartReleasedAsync(2);
        await AllLinkedAsync(3);
    }
}
