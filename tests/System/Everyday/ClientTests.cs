using System.Text.Json;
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
            var kinds = await Inferred.KindsAsync(await sites.DirectAsync(1, "GET", "/api/schema/", null, ("Accept", type)));
            Assert.Equal("/api/products/{id}/", kinds.GetProperty("products").GetProperty("item").GetString());
        }

        await sites.Mesh[2].EndAsync();
        var list = $"{sites.Agent(1)}api/products/";
        var ran = await sites.RunAsync(Places.Cheops, "run", "--scope", "everywhere", "--", "curl", "-su", "admin:admin", list);
        Assert.StartsWith("Warning: Site2 is missing", ran.Succeeded().Error, StringComparison.Ordinal);

        async Task<string?> LinkAsync(string path, string name) =>
            (await sites.SendAsync(1, null, "GET", path)).Json.GetProperty(name).GetString();
    }
}

/// <summary>Gitea's OpenAPI document.</summary>
[Collection(WithGitea.Name)]
[Trait("Needs", "everyday")]
public sealed class GiteaDocumentTests(GiteaServers servers)
{
    [Fact]
    public async Task ItsProfileHasThePathsAndIdsThatGiteaUses()
    {
        await using var sites = await servers.SitesAsync("gitea", null);
        var kinds = await Inferred.KindsAsync(await sites.DirectAsync(1, "GET", "/swagger.v1.json"));
        Assert.Equal(("/api/v1/repos/{owner}/{id}", "name"), Of("repos"));
        Assert.Equal(("/api/v1/repos/{owner}/{repo}/issues/{id}", "number"), Of("issues"));
        Assert.Equal(("/api/v1/admin/users/{id}", "login"), Of("users"));

        (string?, string?) Of(string kind) =>
            (kinds.GetProperty(kind).GetProperty("item").GetString(), kinds.GetProperty(kind).GetProperty("id").GetString());
    }
}

internal static class Inferred
{
    /// <summary>The resources of the profile that <c>profile infer</c> makes of a document, once <c>profile check</c> accepts it.</summary>
    public static async Task<JsonElement> KindsAsync(Answer document)
    {
        var inferred = await Commands.RunAsync([Places.Cheops, "profile", "infer", "-", "-s", "x"], input: document.Body);
        var profile = inferred.Succeeded().Output;
        (await Commands.RunAsync([Places.Cheops, "profile", "check", "/dev/stdin"], input: profile)).Succeeded();
        return JsonDocument.Parse(profile).RootElement.GetProperty("services").GetProperty("x").GetProperty("resources");
    }
}
