using static Cheops.Tests.Unit.Replication.RestorableShops;

namespace Cheops.Tests.Unit.Replication.Copies;

/// <summary>A change reaches the resource that its client means, and a replica stays one while it exists.</summary>
[InSimulatedTime]
public sealed class SameResourceTests
{
    private const string One = "/v1/numbers/1";
    private const string X = "/v1/names/x";

    [Fact]
    public async Task A_refused_change_does_not_go_on_to_another_sites_resource_of_that_number()
    {
        await using var shops = await WithOwnNumbersAsync();
        Assert.Equal(400, Status(await shops.AskAsync("Site1", "PATCH", One, """{"n":"refused by 100"}""", "Site1 ; Site2")));
        Assert.Empty(shops["Site2"].Changes);

        // A site that lacks the number has nothing else under it.
        var changed = await shops.ChangeAsync("PATCH", One, """{"n":1}""", "Site3 ; Site2");
        Assert.Equal("299 Site1 \"the request failed at Site3 (404), so it was executed at Site2\"", changed.Field("Warning"));
    }

    [Theory]
    [InlineData("Site2 ; Site1", "1 may be another")]
    [InlineData("Site1 + Site2", "its own 1")]
    public async Task A_change_by_number_warns_of_a_site_that_is_away(string scope, string warning)
    {
        await using var shops = await WithOwnNumbersAsync();
        shops.Sites.Down.Add("Site2");
        Assert.Contains(warning, (await shops.ChangeAsync("PATCH", One, """{"n":1}""", scope)).Field("Warning"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PATCH", X, """{"created_at":"2026-01-01T00:00:00Z"}""")]
    [InlineData("DELETE", X + "?tagging", "")]
    public async Task A_replica_stays_one_after_a_change_that_only_looks_like_its_end(string method, string target, string body)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","created_at":"2020-01-01T00:00:00Z"}""", All);
        await shops.ChangeAsync(method, target, body);
        await shops.Sites.PassAsync(3_000);
        await shops.ChangeAsync("PATCH", X, """{"n":2}""");
        Assert.All(All.Split(" & "), site => Assert.Equal("2", shops[site].ValueOf(X, "n")));
    }

    [Fact]
    public async Task A_collection_that_its_service_does_not_delete_keeps_its_replicants()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        Assert.Equal(405, Status(await shops.AskAsync("Site1", "DELETE", "/v1/names")));
        await shops.Sites.PassAsync(500);
        Assert.All(All.Split(" & "), site => Assert.Single(shops[site].Held));
    }

    [Fact]
    public async Task The_deletion_of_a_collection_leaves_a_replicant_that_its_user_never_saw()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        shops.Sites["Site1"].Services["shop"] = asked => Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(
            asked.FirstLine.Contains(X, StringComparison.Ordinal) ? 404 : 200, "[]", "Content-Type: application/json\r\n"));
        await shops.ChangeAsync("DELETE", "/v1/names");
        await shops.Sites.PassAsync(500);
        Assert.Single(shops["Site2"].Held);
    }

    private static async Task<RestorableShops> WithOwnNumbersAsync()
    {
        var shops = await StartAsync();
        foreach (var site in (string[])["Site1", "Site2"]) shops[site].Held = shops[site].Held.Add(One, $$"""{"id":1,"n":"{{site}}"}""");
        return shops;
    }
}
