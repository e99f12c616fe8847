using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday;

/// <summary>An operator's day with one application: <c>check</c>, <c>repair</c> and <c>add-site</c> at Site1.</summary>
public abstract class RepairTests(EverydayServers servers) : IAsyncLifetime
{
    private protected const string Both = "Site1 & Site2";

    private protected EverydaySites Sites { get; private set; } = null!;

    protected string Name { get; } = "r" + Guid.NewGuid().ToString("N")[..10];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Sites.DisposeAsync();

    protected async Task StartAsync(string service, string? profiles) => Sites = await servers.SitesAsync(service, profiles, setUp: site =>
    {
        if (servers.Credential is not [var (name, value)]) return;
        var file = site.Settings["CHEOPS_SERVICE_CREDENTIAL"] = Path.Combine(site.Directory, "credential");
        File.WriteAllText(file, $"{name}: {value}\n");
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    });

    /// <summary>Creates something at both sites, and waits until the replicas are seen to be the same.</summary>
    private protected async Task<Answer> ShareAsync(string method, string path, object body)
    {
        var made = await Sites.SendAsync(1, Both, method, path, JsonSerializer.Serialize(body));
        Assert.True(made.Status < 300, $"{made.Status}: {made.Body}");
        var last = "";
        await Wait.UntilAsync(
            "the sites are the same",
            async () => (last = (await ReplicantsAsync("check")).Output).Contains("all in sync", StringComparison.Ordinal),
            TimeSpan.FromSeconds(20),
            () => last);
        return made;
    }

    private protected async Task<Answer> DirectAsync(int site, string method, string path, object? body = null)
    {
        var answer = await Sites.DirectAsync(site, method, path, body is null ? null : JsonSerializer.Serialize(body));
        Assert.True(answer.Status < 300, $"{method} {path}: {answer.Status}: {answer.Body}");
        return answer;
    }

    private protected Task<Ran> ReplicantsAsync(params string[] arguments) => Sites.Mesh[1].CheopsAsync(["replicants", .. arguments]);

    protected async Task IsRepairedAsync(string field, params string[] repair)
    {
        var found = (await ReplicantsAsync("check")).Output;
        Assert.True(found.Contains("differs", StringComparison.Ordinal) && found.Contains(field, StringComparison.Ordinal), found);
        (await ReplicantsAsync(["repair", .. repair])).Succeeded();
        (await ReplicantsAsync("check")).Succeeded();
    }
}

[Collection(WithStock.Name)]
[Trait("Needs", "everyday")]
public sealed class StockRepairTests(StockServers servers) : RepairTests(servers)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AProductIsRepairedCopiedAndForgotten(bool hasProfile)
    {
        await StartAsync("stock", hasProfile ? EverydayServers.ExampleProfile("stock") : null);
        await DirectAsync(2, "POST", "/api/suppliers/", new { name = $"{Name}-own" });
        var supplier = (await ShareAsync("POST", "/api/suppliers/", new { name = Name, city = "Nantes" })).Json.GetProperty("id");
        var product = await ShareAsync("POST", "/api/products/", hasProfile ? new { name = Name, supplier } : new { name = Name });

        var page = await Sites.SendAsync(1, "everywhere", "GET", "/api/products/");
        Assert.Equal(JsonValueKind.Null, page.Json.GetProperty("previous").ValueKind);

        // The application deletes no collection, so nothing in it is deleted.
        Assert.Equal(405, (await Sites.SendAsync(1, null, "DELETE", "/api/products/")).Status);
        await DirectAsync(2, "PATCH", await PathAsync(2, "products", Name), new { price = 9 });
        await IsRepairedAsync("price", $"/api/products/{product.Json.GetProperty("id")}");

        await DirectAsync(1, "POST", "/api/products/", new { name = $"{Name}-old", price = 3 });
        (await ReplicantsAsync("add-site", await PathAsync(1, "products", $"{Name}-old"), "Site2")).Succeeded();
        Assert.Equal(3, (await DirectAsync(2, "GET", await PathAsync(2, "products", $"{Name}-old"))).Json.GetProperty("price").GetInt32());

        foreach (var site in (int[])[1, 2]) await DirectAsync(site, "DELETE", await PathAsync(site, "products", Name));
        Assert.Contains("1 replicant forgotten", (await ReplicantsAsync("check")).Succeeded().Output, StringComparison.Ordinal);
    }

    private async Task<string> PathAsync(int site, string kind, string name)
    {
        for (var page = 1; ; page++)
        {
            foreach (var one in (await DirectAsync(site, "GET", $"/api/{kind}/?page={page}")).Json.GetProperty("results").EnumerateArray())
            {
                if (one.GetProperty("name").GetString() == name) return $"/api/{kind}/{one.GetProperty("id")}/";
            }
        }
    }
}

[Collection(WithGitea.Name)]
[Trait("Needs", "everyday")]
public sealed class GiteaRepairTests(GiteaServers servers) : RepairTests(servers)
{
    [Theory]
    [InlineData("gitea")]
    [InlineData(null)]
    public async Task AnIssueOfAPrivateRepositoryIsRepaired(string? profile)
    {
        await StartAsync("gitea", profile);
        var issues = $"/api/v1/repos/boss/{Name}/issues";
        foreach (var site in (int[])[1, 2]) await DirectAsync(site, "POST", "/api/v1/user/repos", new { name = Name, @private = true });
        await DirectAsync(2, "POST", issues, new { title = "own" });
        await ShareAsync("POST", issues, new { title = "shared" });
        await DirectAsync(2, "PATCH", $"{issues}/2", new { title = "changed", state = "closed" });
        var listed = (await ReplicantsAsync("-o", "json")).Json().GetProperty("replicants")[0];
        await IsRepairedAsync("title", listed.GetProperty("path").GetString()!);
        Assert.Equal("open", (await DirectAsync(2, "GET", $"{issues}/2")).Json.GetProperty("state").GetString());
        Assert.Equal("own", (await DirectAsync(2, "GET", $"{issues}/1")).Json.GetProperty("title").GetString());
    }
}

[Collection(WithAlertmanager.Name)]
[Trait("Needs", "everyday")]
public sealed class AlertmanagerRepairTests(AlertmanagerServers servers) : RepairTests(servers)
{
    [Fact]
    public async Task ASilenceThatWasExpiredAtOneSiteIsRecreatedThere()
    {
        await StartAsync("alertmanager", "alertmanager");
        var matchers = new[] { new { name = "job", value = Name, isRegex = false } };
        var silence = new { matchers, startsAt = "2020-01-01T00:00:00Z", endsAt = "2099-01-01T00:00:00Z", createdBy = "a", comment = "b" };
        var path = $"/api/v2/silence/{(await ShareAsync("POST", "/api/v2/silences", silence)).Json.GetProperty("silenceID")}";
        await DirectAsync(2, "DELETE", $"/api/v2/silence/{Assert.Single(await ActiveAsync())}");
        Assert.Contains("--recreate", (await ReplicantsAsync("repair", path)).Error, StringComparison.Ordinal);
        await IsRepairedAsync("endsAt", path, "--recreate");
        Assert.Single(await ActiveAsync());
    }

    private async Task<IEnumerable<string?>> ActiveAsync() =>
        from one in (await DirectAsync(2, "GET", $"/api/v2/silences?filter=job%3D{Name}")).Json.EnumerateArray()
        where one.GetProperty("status").GetProperty("state").GetString() == "active"
        select one.GetProperty("id").GetString();
}

[Collection(WithCouch.Name)]
[Trait("Needs", "everyday")]
public sealed class CouchRepairTests(CouchServers servers) : RepairTests(servers)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ADocumentIsRepairedAndCopiedWithEachSitesOwnRevision(bool hasProfile)
    {
        await StartAsync("couch", hasProfile ? EverydayServers.ExampleProfile("couch") : null);
        foreach (var site in (int[])[1, 2]) await DirectAsync(site, "PUT", $"/{Name}");
        var made = await ShareAsync("PUT", $"/{Name}/tea", new { price = 7 });
        await DirectAsync(2, "PUT", $"/{Name}/tea", new { _rev = made.Json.GetProperty("rev"), price = 7, sale = true });
        await IsRepairedAsync("sale", $"/{Name}/tea");

        // A POST with an id changes that document.
        var tea = (await DirectAsync(1, "GET", $"/{Name}/tea")).Body;
        var posted = await Sites.SendAsync(1, null, "POST", $"/{Name}", tea);
        var told = posted.Fields.GetValueOrDefault(hasProfile ? "Cheops-Replicas" : "Warning");
        Assert.Contains(hasProfile ? "Site2=" : "has replicants", told, StringComparison.Ordinal);

        await DirectAsync(1, "PUT", $"/{Name}/old", new { id = 5, etag = "mine" });
        (await ReplicantsAsync("add-site", $"/{Name}/old", "Site2")).Succeeded();
        var copy = (await DirectAsync(2, "GET", $"/{Name}/old")).Json;
        Assert.Equal((5, "mine"), (copy.GetProperty("id").GetInt32(), copy.GetProperty("etag").GetString()));
    }

    [Fact]
    public async Task AViewIsJoinedAndTheDeletionOfADatabaseReachesItsReplicas()
    {
        await StartAsync("couch", EverydayServers.ExampleProfile("couch"));
        foreach (var site in (int[])[1, 2])
        {
            await DirectAsync(site, "PUT", $"/{Name}");
            await DirectAsync(site, "PUT", $"/{Name}/own{site}", new { v = site });
        }

        await ShareAsync("PUT", $"/{Name}/tea", new { v = 7 });
        await ShareAsync("PUT", $"/{Name}/_design/d", new { views = new { v = new { map = "function (d) { emit(d.v, 1) }" } } });
        var rows = (await Sites.SendAsync(1, "everywhere", "GET", $"/{Name}/_design/d/_view/v")).Json.GetProperty("rows");
        Assert.Equal(["own1", "own2", "tea"], rows.EnumerateArray().Select(row => row.GetProperty("id").GetString()).Order());

        Assert.Equal(200, (await Sites.SendAsync(1, null, "DELETE", $"/{Name}")).Status);
        await Wait.UntilAsync("the replica is gone", async () => (await Sites.DirectAsync(2, "GET", $"/{Name}/tea")).Status == 404);
        await DirectAsync(2, "GET", $"/{Name}/own2");
    }
}

[Collection(WithDav.Name)]
[Trait("Needs", "everyday")]
public sealed class DavRepairTests(DavServers servers) : RepairTests(servers)
{
    [Fact]
    public async Task AnEventIsRepairedByItsBytesAndNeverTakesTheOneOfAnotherSite()
    {
        await StartAsync("dav", null);
        foreach (var site in (int[])[1, 2]) await DirectAsync(site, "MKCALENDAR", $"/ann/{Name}/");
        Assert.EndsWith("201", await PutAsync(Sites.Agent(1), "shared", "tea"), StringComparison.Ordinal);
        await Wait.UntilAsync("the sites are the same", async () => (await ReplicantsAsync("check")).ExitCode == 0);
        Assert.Contains("known by name only", (await ReplicantsAsync()).Output, StringComparison.Ordinal);
        await PutAsync(Sites.Direct(2), "shared", "coffee");
        var shared = $"/ann/{Name}/shared.ics";
        await IsRepairedAsync("its content", shared);
        Assert.Contains("SUMMARY:tea", (await DirectAsync(2, "GET", shared)).Body, StringComparison.Ordinal);
        await DirectAsync(2, "DELETE", shared);
        (await ReplicantsAsync("repair", shared)).Succeeded();
        Assert.Contains("SUMMARY:tea", (await DirectAsync(2, "GET", shared)).Body, StringComparison.Ordinal);

        foreach (var site in (int[])[1, 2]) await PutAsync(Sites.Direct(site), "own", $"of {site}");
        Assert.Contains("needs another name", await PutAsync(Sites.Agent(1), "own", "new"), StringComparison.Ordinal);
        var replaced = await ReplicantsAsync("add-site", $"/ann/{Name}/own.ics", "Site2", "--replace");
        Assert.Contains("needs another name", replaced.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("own.ics", (await ReplicantsAsync()).Output, StringComparison.Ordinal);

        Assert.Equal(201, (await Sites.SendAsync(1, Both, "MKCALENDAR", $"/ann/{Name}-both/")).Status);
        var moved = await Sites.SendAsync(1, null, "MOVE", $"/ann/{Name}/own.ics", null, ("Destination", $"/ann/{Name}-both/own.ics"));
        Assert.Equal(422, moved.Status);
    }

    // The response's body and status.
    private async Task<string> PutAsync(Uri server, string id, string summary)
    {
        var body = string.Join(
            "\r\n", "BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:cheops", "BEGIN:VEVENT", $"UID:{id}", "DTSTAMP:20300101T000000Z",
            "DTSTART:20300101T100000Z", $"SUMMARY:{summary}", "END:VEVENT", "END:VCALENDAR", "");
        var put = await Sites.RunAsync(
            "curl", "-s", "-u", "ann:any", "-X", "PUT", "-H", $"Scope: {Both}", "-H", "Content-Type: text/calendar", "-w", "%{http_code}",
            "--data-binary", body, $"http://{server.Authority}/ann/{Name}/{id}.ics");
        return put.Succeeded().Output;
    }
}
