using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;
using Cheops.Tests.System.Tracing;

namespace Cheops.Tests.System.Upgrades;

/// <summary>The executable of each release beside today's, and then replaced by it.</summary>
[Trait("Needs", "releases")]
[Trait("Needs", "nats-servers")]
public sealed class ReleasedAgentTests
{
    public static TheoryData<string> All => [.. Releases.All];

    [Theory]
    [MemberData(nameof(All))]
    public async Task A_released_site_works_with_those_of_today_and_goes_on_when_it_is_upgraded(string release)
    {
        // Site2 dials Site1 and is dialed by Site3. Site1 traces, so its operations have a header that no release knows.
        await using var collector = new TestCollector();
        var (executable, natsServer) = (Releases.Executable(release), Releases.NatsServer);
        await using var sites = await NumbersSites.StartAsync(3, 3, site =>
        {
            if (site.Name == "Site1") collector.SetUp(site);
            if (site.Name != "Site2") return;
            site.Program = [executable];
            site.Settings["CHEOPS_NATS_SERVER"] = natsServer;
        });
        await ShareAsync(sites);
        var (ofToday, ofRelease) = (await sites.CreatedAsync(1, "of-today"), await sites.CreatedAsync(2, "of-release"));
        foreach (var leader in new[] { 2, 1 })
        {
            await sites.LeadAsync(leader);
            await ChangeAsync(sites, ofToday, ofRelease, $"led by {leader}");
        }

        var upgraded = sites.Mesh[2];
        upgraded.Agent.Signal(Daemon.SigTerm);
        Assert.Equal(0, await upgraded.Agent.WaitAsync());
        await Task.WhenAll(sites.Mesh[1].SeesAsync("Site2", "down"), sites.Mesh[3].SeesAsync("Site2", "down"));
        var meanwhile = await sites.CreatedAsync(1, "meanwhile");
        upgraded.Program = [Places.Cheops];
        upgraded.Settings.Remove("CHEOPS_NATS_SERVER");
        await upgraded.StartAsync();
        await sites.Mesh.LinkedAsync();

        await ShareAsync(sites);
        await ChangeAsync(sites, ofToday, ofRelease, "upgraded");
        await sites.AssertReplicatedAsync("meanwhile", meanwhile, 1, 2, 3);
    }

    private static async Task ShareAsync(NumbersSites sites)
    {
        foreach (var (from, to) in new[] { (1, 2), (2, 1), (2, 3), (3, 2) })
        {
            // The last local thing of that site.
            var answer = await Client.GetAsync(sites.Mesh[from].Of(NumbersSites.Service), $"/v1/things/{10 * to}", $"Site{to}");
            Assert.True(answer.Status == 200, $"{answer.Status}: {answer.Body}\n{sites.Mesh.Logs()}");
            Assert.Equal(($"Site{to}", $"local-{(10 * to) - 1}"), (answer.Site, answer.Json.GetProperty("key").GetString()));
        }

        foreach (var scope in new[] { "fastest(Site2)", "Site2 ; fastest(everywhere)" })
        {
            var answer = await Client.GetAsync(sites.Mesh[1].Of(NumbersSites.Service), "/v1/things/20", scope);
            Assert.Equal((200, "Site2"), (answer.Status, answer.Site));
        }
    }

    // Each is changed at a site of the other version than the one that made it.
    private static async Task ChangeAsync(NumbersSites sites, string ofToday, string ofRelease, string value)
    {
        await sites.QuietAsync();
        Assert.Equal(200, (await sites.PutAsync(2, ofToday, "of-today", value)).Status);
        Assert.Equal(200, (await sites.PutAsync(3, ofRelease, "of-release", value)).Status);
        await sites.QuietAsync();
        await sites.AssertReplicatedAsync("of-today", ofToday, 1, 2, 3);
        await sites.AssertReplicatedAsync("of-release", ofRelease, 1, 2, 3);
        Assert.Equal((value, value), (sites.ThingAt(1, "of-today").Value, sites.ThingAt(2, "of-release").Value));
    }
}
