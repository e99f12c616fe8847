using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System;

/// <summary>What <see cref="Slack"/> does for a service or an agent that gets no processor time.</summary>
public sealed class SlackTests
{
    // Past the product's limits: the silence of a link, the lateness of a request, and two pings of nats-server.
    private const int SilentS = 11;

    [Fact]
    public async Task TheHarnessGivesASlowSiteMoreTimeThanTheProductDoes()
    {
        await using var sites = await NumbersSites.StartAsync(2, 2);
        await sites.CreatedAsync(1, "first");
        sites.Of(2).Behaviour = async (call, execute) =>
        {
            await Task.Delay(2 * Proto.Bounds.ReplicaWaitMaxMs);
            var (status, body) = execute();
            await call.AnswerJsonAsync(status, body);
        };
        Assert.Equal("Site1=applied; Site2=applied", (await sites.CreateAsync(1, "second")).Fields["Cheops-Replicas"]);
    }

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
