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

    public static TheoryData<string> WithAllOperators => [.. Releases.All.Where(Releases.HasAllOperators)];

    public static TheoryData<string> BeforeSealing => [Releases.First, Releases.Second, Releases.Third];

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
        var others = Releases.HasAllOperators(release) ? await CreateWithOtherOperatorsAsync(sites) : [];
        foreach (var leader in new[] { 2, 1 })
        {
            await sites.LeadAsync(leader);
            await ChangeAsync(sites, ofToday, ofRelease, $"led by {leader}");
            await ChangeAtEachSiteAsync(sites, others, $"led by {leader}");
        }

        // The release seals for the new key from now on, and opens what that site seals.
        (await sites.Mesh[1].CheopsAsync("mesh", "renew", "--new-key")).Succeeded();
        await ChangeAsync(sites, ofToday, ofRelease, "renewed");

        // A handover needs all sites. Each version drives one.
        if (others.Count > 0)
        {
            (await sites.Mesh[1].CheopsAsync("replicants", "mode", others["strong-2"], "&~")).Succeeded();
            (await sites.Mesh[2].CheopsAsync("replicants", "mode", others["mergeable-1"], "&&")).Succeeded();
            await ChangeAtEachSiteAsync(sites, others, "handed over");
        }

        var upgraded = sites.Mesh[2];
        upgraded.Agent.Signal(Daemon.SigTerm);
        Assert.Equal(0, await upgraded.Agent.WaitAsync());
        await Task.WhenAll(sites.Mesh[1].SeesAsync("Site2", "down"), sites.Mesh[3].SeesAsync("Site2", "down"));
        var meanwhile = await sites.CreatedAsync(1, "meanwhile");
        foreach (var (key, metaId) in others) Assert.Equal(200, (await sites.PutAsync(1, metaId, key, "meanwhile")).Status);
        upgraded.Program = [Places.Cheops];
        upgraded.Settings.Remove("CHEOPS_NATS_SERVER");
        await upgraded.StartAsync();
        await sites.Mesh.LinkedAsync();

        await ShareAsync(sites);
        (await upgraded.CheopsAsync("mesh", "renew", "--new-key")).Succeeded();
        await ChangeAsync(sites, ofToday, ofRelease, "upgraded");
        await sites.AssertReplicatedAsync("meanwhile", meanwhile, 1, 2, 3);
        foreach (var key in others.Keys) await ComesToAsync(sites, key, "meanwhile");
        await ChangeAtEachSiteAsync(sites, others, "upgraded");
    }

    [Theory]
    [MemberData(nameof(WithAllOperators))]
    public async Task Drift_is_found_and_repaired_in_a_group_with_a_release(string release)
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, site =>
        {
            if (site.Name != "Site2") return;
            site.Program = [Releases.Executable(release)];
            site.Settings["CHEOPS_NATS_SERVER"] = Releases.NatsServer;
        });
        var metaId = await sites.CreatedAsync(1, "tea", "7");

        // 0.2.0 knows its replica's id only once its report is committed there, which may be after the client's response.
        await sites.QuietAsync();
        await sites.AssertReplicatedAsync("tea", metaId, 1, 2, 3);
        foreach (var site in (int[])[3, 2])
        {
            var direct = new Uri(sites.Of(site).Url);
            var path = $"/v1/things/{sites.ThingAt(site, "tea").Id}";
            var changed = await Client.SendAsync(HttpMethod.Put, direct, path, null, """{"key":"tea","value":"9"}""");
            Assert.Equal(200, changed.Status);

            // Only a site with a baseline can know that it is the wrong one.
            var judge = sites.Mesh[site == 3 ? 3 : 1];
            Assert.Equal(1, (await judge.CheopsAsync("replicants", "check")).ExitCode);
            var told = site == 3 || Releases.HasFleets(release) ? $"is wrong at Site{site} in value" : "differs at Site2 in value";
            await Wait.UntilAsync(
                $"Site1 says that it {told}",
                async () => (await sites.Mesh[1].CheopsAsync("status")).Output.Contains(told, StringComparison.Ordinal),
                more: sites.Mesh.Logs);
            (await sites.Mesh[1].CheopsAsync("replicants", "repair", $"/v1/things/{metaId}", "--from", "Site1")).Succeeded();
            await ComesToAsync(sites, "tea", "7");
        }
    }

    [Theory]
    [MemberData(nameof(BeforeSealing))]
    public async Task A_release_does_not_start_with_replicants_that_it_could_not_read(string release)
    {
        await using var sites = await NumbersSites.StartAsync(2, 2);
        await sites.AssertReplicatedAsync("tea", await sites.CreatedAsync(1, "tea"), 1, 2);
        var site = sites.Mesh[1];
        site.Agent.Signal(Daemon.SigTerm);
        Assert.Equal(0, await site.Agent.WaitAsync());

        var ran = await Commands.RunAsync([Releases.Executable(release), "agent"], site.Environment());
        Assert.NotEqual(0, ran.ExitCode);
        Assert.Contains("restore it from a backup", ran.Error, StringComparison.Ordinal);
    }

    // Each version creates one with each operator. The result has their meta-ids by their keys.
    private static async Task<Dictionary<string, string>> CreateWithOtherOperatorsAsync(NumbersSites sites)
    {
        var created = new Dictionary<string, string>();
        (string, string, int)[] all = [("strong", "&&", 1), ("strong", "&&", 2), ("mergeable", "&~", 1), ("mergeable", "&~", 2)];
        foreach (var (kind, sign, site) in all)
        {
            var (key, scope) = ($"{kind}-{site}", sites.Scope.Replace("&", sign, StringComparison.Ordinal));
            var body = $$"""{"key":"{{key}}","value":"0"}""";
            var answer = await Client.PostAsync(sites.Mesh[site].Of(NumbersSites.Service), "/v1/things", body, scope);
            Assert.True(answer.Status == 201, $"{answer.Status}: {answer.Body}\n{sites.Mesh.Logs()}");
            created[key] = NumbersSites.MetaIdOf(answer);
            await ComesToAsync(sites, key, "0");
        }

        return created;
    }

    private static async Task ChangeAtEachSiteAsync(NumbersSites sites, Dictionary<string, string> metaIds, string value)
    {
        foreach (var (key, metaId) in metaIds)
        {
            for (var site = 1; site <= 3; site++)
            {
                var answer = await sites.PutAsync(site, metaId, key, $"{value} at {site}");
                Assert.True(answer.Status == 200, $"{key} at Site{site}: {answer.Status} {answer.Body}\n{sites.Mesh.Logs()}");
                await ComesToAsync(sites, key, $"{value} at {site}");
            }
        }
    }

    private static async Task ComesToAsync(NumbersSites sites, string key, string value)
    {
        await Wait.UntilAsync(
            $"each site has {key} once, with the value '{value}'",
            () => Enumerable.Range(1, 3).All(site => ValuesAt(site).SequenceEqual([value])),
            more: sites.Mesh.Logs);
        await sites.QuietAsync();

        IEnumerable<string> ValuesAt(int site) => sites.Of(site).Things.Where(thing => thing.Key == key).Select(thing => thing.Value);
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
