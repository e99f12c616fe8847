using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>Alerts that need several machines, and whose situation no other test leaves again.</summary>
public sealed class AdviceTests() : HostsTest(3)
{
    [Fact]
    public async Task A_site_that_another_reports_as_down_is_pinged_and_started()
    {
        // Two sites behind NAT keep no link with each other.
        await Task.WhenAll(_network.PutBehindNatAsync(2), _network.PutBehindNatAsync(3));
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        for (var host = 2; host <= 3; host++) (await CheopsAsync(host, "join", await InviteAsync(1, $"Site{host}"))).Succeeded();
        await SeesAsync(1, "Site2 up Site3 up");
        await SeesAsync(2, "Site1 up Site3 idle");

        await StopAsync(3);
        Assert.Matches(
            "fails at +connection: .*Site3", await TerminalOf(2).FollowAdviceAsync("CheopsSiteReportedDown", "Site1 reports that Site3"));
        await StartAsync(3);
        await TerminalOf(2).IsWellAsync();
    }

    [Fact]
    public async Task A_copy_of_a_site_loses_its_data_and_gets_its_own_name()
    {
        await Task.WhenAll(StartAsync(1), StartAsync(2));
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        await StopAsync(2);
        var copy = SettingsOf(3)["CHEOPS_DATA"];
        (await Commands.RunAsync(["cp", "-a", SettingsOf(2)["CHEOPS_DATA"], copy])).Succeeded();
        await StartAsync(2);
        await AllLinkedAsync(2);

        await StartAsync(3, ("CHEOPS_SITE", "Site2"));
        Assert.Matches(@"only\s+the\s+first", await TerminalOf(1).FollowAdviceAsync("CheopsSiteDuplicated"));
        Assert.Matches(@"with\s+this\s+one", await TerminalOf(2).FollowAdviceAsync("CheopsSiteDuplicated"));
        Assert.Matches(@"with\s+the\s+other\s+one", await TerminalOf(3).FollowAdviceAsync("CheopsSiteDuplicated"));

        // Its data keep the name, so another name alone does not do.
        await StopAsync(3);
        (await CheopsAsync(3, "agent")).Failed(2, "belong to Site2");
        Directory.Delete(copy, recursive: true);
        await StartAsync(3);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(host => TerminalOf(host).IsWellAsync()));
    }
}
