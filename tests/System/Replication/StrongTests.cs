using System.Globalization;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary>A counter under <c>&amp;&amp;</c>, at services that choose their own ids and know no entity tags.</summary>
public sealed class StrongTests
{
    private const string Strong = "Site1 && Site2";

    [Fact]
    [Trait("Tier", "first")]
    public async Task NoIncrementUnderIfMatchIsLostAndTagsOutliveTheAgents()
    {
        await using var sites = await NumbersSites.StartAsync(3, 2);
        var id = await CreateAsync(sites);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(async site =>
        {
            for (var done = 0; done < 10;)
            {
                var written = await IncrementAsync(sites, (site % 3) + 1, id, await ReadAsync(sites, site, id));
                Assert.True(written.Status is 200 or 412, written.Body);
                if (written.Status == 200) done++;
            }
        }));
        await sites.QuietAsync();
        Assert.Equal(("30", "30"), (sites.ThingAt(1, "counter").Value, sites.ThingAt(2, "counter").Value));

        var before = await ReadAsync(sites, 1, id);
        await Task.WhenAll(sites.Mesh.Sites.Select(site => site.KillAsync()));
        await Task.WhenAll(sites.Mesh.Sites.Select(site => site.StartAsync()));
        await sites.Mesh.LinkedAsync();
        Assert.Equal(200, (await IncrementAsync(sites, 2, id, before)).Status);
        (await IncrementAsync(sites, 1, id, before)).Problem(412, "replicate", true);
    }

    [Theory]
    [Trait("Needs", "releases")]
    [Trait("Needs", "nats-servers")]
    [InlineData(Releases.First)]
    [InlineData(Releases.Second)]
    public async Task AReleasedSiteGetsNoReplicaAndServesAsWitness(string release)
    {
        await using var sites = await NumbersSites.StartAsync(3, 2, site =>
        {
            if (site.Name != "Site3") return;
            site.Program = [Releases.Executable(release)];
            site.Settings["CHEOPS_NATS_SERVER"] = Releases.NatsServer;
        });
        var refused = await Client.PostAsync(sites.Mesh[1].Of(NumbersSites.Service), "/v1/things", Body(0), "Site1 && Site3");
        Assert.Contains("upgrade-first", refused.Problem(503, "replicate", false).ToString(), StringComparison.Ordinal);
        sites.AssertNowhere("counter");

        var id = await CreateAsync(sites);
        var added = await sites.Mesh[1].CheopsAsync("replicants", "add-site", $"/v1/things/{id}", "Site3");
        Assert.Contains("whose agent is too old", added.Error, StringComparison.Ordinal);
        var read = await ReadAsync(sites, 1, id);
        await sites.Mesh[1].KillAsync();
        await sites.Mesh[2].SeesAsync("Site1", "down");
        Assert.Equal(200, (await IncrementAsync(sites, 2, id, read)).Status);
        Assert.Equal(1, ValueOf(await ReadAsync(sites, 2, id)));
    }

    private static string Body(int value) => $$"""{"key":"counter","value":"{{value}}"}""";

    private static int ValueOf(Answer read) => int.Parse(read.Json.GetProperty("value").GetString()!, CultureInfo.InvariantCulture);

    private static async Task<string> CreateAsync(NumbersSites sites) =>
        NumbersSites.MetaIdOf(await Client.PostAsync(sites.Mesh[1].Of(NumbersSites.Service), "/v1/things", Body(0), Strong));

    private static async Task<Answer> ReadAsync(NumbersSites sites, int site, string id)
    {
        var read = await Client.GetAsync(sites.Mesh[site].Of(NumbersSites.Service), $"/v1/things/{id}", Strong);
        Assert.True(read.Status == 200, $"{read.Body}\n{sites.Mesh.Logs()}");
        return read;
    }

    private static Task<Answer> IncrementAsync(NumbersSites sites, int site, string id, Answer read) => Client.SendAsync(
        HttpMethod.Put, sites.Mesh[site].Of(NumbersSites.Service), $"/v1/things/{id}", Strong, Body(ValueOf(read) + 1),
        ("If-Match", read.Fields["ETag"]));
}
