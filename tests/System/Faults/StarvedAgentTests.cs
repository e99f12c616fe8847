using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System.Faults;

/// <summary>What <see cref="Slack"/> does for an agent that gets no processor time.</summary>
public sealed class StarvedAgentTests
{
    // Past the product's limits: the silence of a link, the lateness of a request, and two pings of nats-server.
    private const int SilentS = 11;

    [Fact]
    public async Task WithSlackASilentSiteStaysUpAndGetsTheRequestThatWaited()
    {
        await using var sites = await NumbersSites.StartAsync(2, 2, site => site.Surroundings[Slack.Variable] = "60000");
        sites.Mesh[2].Agent.Signal(Daemon.SigStop);
        var waiting = Client.GetAsync(sites.Mesh[1].Of(NumbersSites.Service), "/v1/things/1", "Site2");
        await Wait.UntilAsync($"Site2 is silent for {SilentS} s", async () =>
        {
            var seen = (await sites.Mesh[1].SitesAsync())["Site2"];
            Assert.Equal("up", seen.GetProperty("state").GetString());
            return seen.GetProperty("heardSecondsAgo").GetDouble() > SilentS;
        });
        sites.Mesh[2].Agent.Signal(Daemon.SigCont);

        var response = await waiting;
        Assert.Equal((200, "Site2"), (response.Status, response.Site));
    }
}
