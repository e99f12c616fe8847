using System.Text.Json;
using Cheops.Tests.System.Everyday.Conformance;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday;

/// <summary>Django REST Framework, whose links know nothing of a prefix, and its OpenAPI document.</summary>
[Collection(WithStock.Name)]
[Trait("Needs", "everyday")]
public sealed class StockClientTests(StockServers servers)
{
    [Fact]
    public async Task ClientsKeepTheirScopeAndSeeWarnings()
    {
        await using var sites = await servers.SitesAsync(
            "stock", null, setUp: site => site.Settings["CHEOPS_SCOPED_LISTENERS"] = $"{site.Address}:18001=Site2");
        for (var i = 0; i < 4; i++) await sites.DirectAsync(2, "POST", "/api/suppliers/", $$"""{"name":"{{Guid.NewGuid():N}}"}""");

        var prefixed = $"http://{sites.Agent(1).Authority}/@Site2/api/suppliers/";
        Assert.Equal("/@Site2/api/suppliers/", (await sites.SendAsync(1, null, "GET", "/@Site2/api/suppliers")).Fields["Location"]);
        Assert.Equal(prefixed + "?page=2", await LinkAsync("/@Site2/api/suppliers/", "next"));
        Assert.Equal(prefixed, await LinkAsync("/@Site2/api/suppliers/?page=2", "previous"));

        var listener = new Uri($"http://{sites.Mesh[1].Address}:18001");
        var scoped = await Client.GetAsync(listener, "/api/suppliers/", null, servers.Credential);
        Assert.Equal(("Site2", $"{listener}api/suppliers/?page=2"), (scoped.Site, scoped.Json.GetProperty("next").GetString()));

        foreach (var type in (string[])["application/vnd.oai.openapi", "application/vnd.oai.openapi+json"])
        {
            var kinds = await Inferred.KindsAsync((await sites.DirectAsync(1, "GET", "/api/schema/", null, ("Accept", type))).Body);
            Assert.Equal("/api/products/{id}/", kinds.GetProperty("products").GetProperty("item").GetString());
        }

        await sites.Mesh[2].EndAsync();
        var list = $"{sites.Agent(1)}api/products/";
        var ran = await sites.RunAsync(Places.Cheops, "run", "--scope", "everywhere", "--", "curl", "-su", "admin:admin", list);
        Assert.StartsWith("Warning: this list omits Site2", ran.Succeeded().Error, StringComparison.Ordinal);

        async Task<string?> LinkAsync(string path, string name) =>
            (await sites.SendAsync(1, null, "GET", path)).Json.GetProperty(name).GetString();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AFormatSuffixReachesAllReplicas(bool hasProfile)
    {
        await using var sites = await servers.SitesAsync("stock", hasProfile ? EverydayServers.ExampleProfile("stock") : null);
        var name = $"{Guid.NewGuid():N}";
        var made = await sites.SendAsync(1, "Site1 & Site2", "POST", "/api/suppliers/", $$"""{"name":"{{name}}"}""");
        var item = $"/api/suppliers/{made.Json.Text("id")}";
        await Wait.UntilAsync("Site2 has it", async () => (await sites.SendAsync(2, "Site2", "GET", $"{item}/")).Status == 200);

        var changed = await sites.SendAsync(2, null, "PATCH", $"{item}.json", """{"city":"Kiel"}""");
        Assert.True(changed.Status == 200, $"{changed.Status} {changed.Body}\n{sites.Mesh.Logs()}");
        await Wait.UntilAsync("Site1 has the change", async () =>
            (await sites.SendAsync(1, null, "GET", $"{item}.json")).Json.Text("city") == "Kiel");
    }
}

/// <summary>Gitea without its built-in profile: its OpenAPI document, and replicants from before the profile.</summary>
[Collection(WithGitea.Name)]
[Trait("Needs", "everyday")]
public sealed class GiteaDocumentTests(GiteaServers servers)
{
    [Fact]
    public async Task AnIssueFromBeforeTheProfileIsStillChangedAtAllSitesAndNoOtherWithIt()
    {
        await using var sites = await servers.SitesAsync("gitea", null);
        var name = $"t{Guid.NewGuid():N}";
        var issues = $"/api/v1/repos/boss/{name}/issues";
        foreach (var site in (int[])[1, 2])
        {
            // The ids of issues are ahead of their numbers then.
            await sites.DirectAsync(site, "POST", "/api/v1/user/repos", $$"""{"name":"{{name}}-other"}""");
            await sites.DirectAsync(site, "POST", $"/api/v1/repos/boss/{name}-other/issues", """{"title":"other"}""");
        }

        await sites.SendAsync(1, "Site1 & Site2", "POST", "/api/v1/user/repos", $$"""{"name":"{{name}}"}""");
        await Wait.UntilAsync("Site2 has the repository", async () => (await sites.DirectAsync(2, "GET", issues)).Status == 200);
        await sites.DirectAsync(2, "POST", issues, """{"title":"own"}""");
        Assert.Equal(201, (await sites.SendAsync(1, "Site1 & Site2", "POST", issues, """{"title":"shared"}""")).Status);
        await Wait.UntilAsync("Site2 has it", async () => (await sites.DirectAsync(2, "GET", $"{issues}/2")).Status == 200);
        await sites.DirectAsync(1, "POST", issues, """{"title":"own"}""");
        foreach (var site in (int[])[1, 2])
        {
            await sites.Mesh[site].EndAsync();
            sites.Mesh[site].Settings["CHEOPS_PROFILES"] = "gitea";
            await sites.Mesh[site].StartAsync();
        }

        await sites.Mesh.LinkedAsync();
        Assert.Equal("2", (await sites.SendAsync(1, null, "GET", $"{issues}/2")).Json.Text("number"));
        Assert.Equal(201, (await sites.SendAsync(1, null, "PATCH", $"{issues}/2", """{"title":"renamed"}""")).Status);
        Assert.Equal(201, (await sites.SendAsync(1, null, "PATCH", $"{issues}/1", """{"state":"closed"}""")).Status);
        await Wait.UntilAsync("it is closed at Site2", async () =>
            (await sites.DirectAsync(2, "GET", $"{issues}/2")).Json is var issue && issue.Text("state") == "closed"
            && issue.Text("title") == "shared");
        Assert.Equal("open", (await sites.DirectAsync(2, "GET", $"{issues}/1")).Json.Text("state"));

        Assert.Equal(204, (await sites.SendAsync(1, null, "DELETE", $"/api/v1/repos/boss/{name}")).Status);
        await Wait.UntilAsync("it is deleted at Site2", async () => (await sites.DirectAsync(2, "GET", issues)).Status == 404);
    }

    [Fact]
    public async Task ItsProfileHasThePathsAndIdsThatGiteaUses()
    {
        await using var sites = await servers.SitesAsync("gitea", null);
        var kinds = await Inferred.KindsAsync((await sites.DirectAsync(1, "GET", "/swagger.v1.json")).Body);
        Assert.Equal(("/api/v1/repos/{owner}/{id}", "name"), Of("repos"));
        Assert.Equal(("/api/v1/repos/{owner}/{repo}/issues/{id}", "number"), Of("issues"));
        Assert.Equal(("/api/v1/admin/users/{id}", "login"), Of("users"));

        (string?, string?) Of(string kind) =>
            (kinds.GetProperty(kind).GetProperty("item").GetString(), kinds.GetProperty(kind).GetProperty("id").GetString());
    }
}

/// <summary>Alertmanager's OpenAPI document. The server does not serve it, but has it in its executable.</summary>
[Trait("Needs", "everyday")]
public sealed class AlertmanagerDocumentTests
{
    [Fact]
    public async Task ItsProfileHasWhatTheBuiltInOneSaysOfSilences()
    {
        var inferred = (await Inferred.KindsAsync(DocumentIn(await File.ReadAllBytesAsync("/usr/bin/prometheus-alertmanager"))))
            .GetProperty("silences");
        var builtIn = JsonElement.Parse((await Commands.RunAsync([Places.Cheops, "profile", "show", "alertmanager"])).Succeeded().Output)
            .GetProperty("services").GetProperty("alertmanager").GetProperty("resources").GetProperty("silences");

        foreach (var member in (string[])["collection", "item", "id", "newId", "idShape"])
            Assert.Equal(builtIn.Text(member), inferred.Text(member));
        Assert.Equal(builtIn.GetProperty("about").Text("item"), inferred.GetProperty("about").Text("item"));
    }

    private static string DocumentIn(ReadOnlySpan<byte> executable)
    {
        var start = executable[..executable.IndexOf("\n  \"swagger\": \"2.0\""u8)].LastIndexOf("{\n"u8);
        var reader = new Utf8JsonReader(executable[start..]);
        return JsonElement.ParseValue(ref reader).GetRawText();
    }
}

internal static class Inferred
{
    /// <summary>The resources of the profile that <c>profile infer</c> makes of a document, once <c>profile check</c> accepts it.</summary>
    public static async Task<JsonElement> KindsAsync(string document)
    {
        var inferred = await Commands.RunAsync([Places.Cheops, "profile", "infer", "-", "-s", "x"], input: document);
        var profile = inferred.Succeeded().Output;
        (await Commands.RunAsync([Places.Cheops, "profile", "check", "/dev/stdin"], input: profile)).Succeeded();
        return JsonElement.Parse(profile).GetProperty("services").GetProperty("x").GetProperty("resources");
    }
}
