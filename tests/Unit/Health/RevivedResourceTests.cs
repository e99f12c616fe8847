using Cheops.Agent.Health;
using Cheops.Tests.Unit.Replication;
using static Cheops.Tests.Unit.Health.AdvisedSites;

namespace Cheops.Tests.Unit.Health;

/// <summary>Site3 is put back to a snapshot from before some deletions. The repair names each resource, and deletes none.</summary>
[InSimulatedTime]
public sealed class RevivedResourceTests
{
    private static readonly string Repair = AlertRules.RepairOf("Site3");

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site3")]
    [InlineData("&&", "Site2")]
    public async Task Two_repairs_end_a_snapshot_however_many_resources_it_has_brought_back(string by, string at)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync(by);
        var numbered = await shops.ChangeAsync("POST", "/v1/numbers", """{"n":0}""", string.Join($" {by} ", Names));
        await RestoreAsync(sites, [X, "/v1/names/m1", $"/v1/numbers/{RestorableShops.IdIn(numbered)}"], changed: "/v1/names/m0");
        string[] revived = [X, "/v1/names/m1", "/v1/numbers/300"];

        Assert.All((await sites.StatusAsync(at)).Events!, one => Assert.Equal([Repair], one.Commands));
        var (exitCode, output) = await sites.RunAsync(at, Repair);
        Assert.True(exitCode == 1, output);
        Assert.All(revived, path => Assert.Contains($"but {path} may exist at Site3", output, StringComparison.Ordinal));
        Assert.All(revived, path => Assert.Contains(path, shops["Site3"].Held.Keys));
        Assert.Equal("1", shops["Site3"].ValueOf("/v1/names/m0", "n"));

        shops["Site3"].Held = shops["Site3"].Held.RemoveRange(revived);
        await sites.FollowAsync(at, Repair);
        await sites.PassAsync(1);
        foreach (var site in Names) await sites.FollowAsync(site, "cheops status");
    }

    [Fact]
    public async Task The_command_that_the_repair_prints_keeps_the_resource_as_the_sites_own()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&");
        await RestoreAsync(sites, [X]);

        var (_, output) = await sites.RunAsync("Site1", Repair);
        await sites.FollowAsync("Site1", output.Split('\'')[^2]);
        await sites.UntilWellAsync();
        Assert.Contains(X, shops["Site3"].Held.Keys);
    }

    [Fact]
    public async Task A_service_that_fails_does_not_pass_for_one_without_the_resource()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&", more: 0);
        await RestoreAsync(sites, [X]);
        shops["Site3"].BusyFor = "GET";

        Assert.Equal(1, (await sites.RunAsync("Site1", Repair)).ExitCode);
        Assert.Contains((await sites.StatusAsync("Site1")).Alerts, alert => alert.Name == "CheopsOperationFailed");
    }

    [Fact]
    public async Task A_deleted_resource_that_a_later_create_has_adopted_is_left_to_the_person()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&");
        await RestoreAsync(sites, [X]);
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", RestorableShops.All);

        var (exitCode, output) = await sites.RunAsync("Site1", Repair);
        Assert.True(exitCode == 1 && output.Contains("may still have the deleted resource", StringComparison.Ordinal), output);
        await sites.FollowAsync("Site1", output.Split('\'')[^2]);
        await sites.UntilWellAsync();
        Assert.Contains(X, shops["Site3"].Held.Keys);
    }

    [Theory]
    [InlineData("&", 0)]
    [InlineData("&", 1)]
    [InlineData("&&", 0)]
    public async Task A_deleted_resource_is_not_adopted_as_its_successor(string by, int n)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = await RestoreBeforeSuccessorAsync(shops, by, n);

        for (var run = 0; run < 2; run++)
        {
            var (exitCode, output) = await sites.RunAsync("Site1", Repair);
            Assert.True(exitCode == 1 && output.Contains("may still have the deleted resource", StringComparison.Ordinal), output);
        }

        shops["Site3"].Held = shops["Site3"].Held.Remove(X);
        await sites.FollowAsync("Site1", Repair);
        await sites.UntilWellAsync();
        Assert.Equal($"{n}", shops["Site3"].ValueOf(X, "n"));
    }

    [Fact]
    public async Task An_incident_names_a_deleted_resource_in_the_place_of_a_merged_successor()
    {
        await using var shops = await RestorableShops.StartAsync();
        await RestoreBeforeSuccessorAsync(shops, "&~", 0);
        Assert.Matches($"shop {X}.*created them again, delete them at Site3", Assert.Single(shops.Sites["Site3"].Incidents.All).Summary);
    }

    // Only its creation time tells the first x from the second.
    private static async Task<AdvisedSites> RestoreBeforeSuccessorAsync(RestorableShops shops, string by, int n)
    {
        var (sites, agent) = (new AdvisedSites(shops), shops.Sites["Site3"]);
        CreatedOn(1, [.. Names]);
        await sites.StockAsync(by, more: 0);
        var (data, held, merged) = (await shops.StopAsync("Site3"), shops["Site3"].Held, agent.MergeLog?.Copy(new Random(1)));
        await shops.StartAsync("Site3", data);
        await sites.PassAsync(2);
        await shops.ChangeAsync("DELETE", X);
        await sites.PassAsync(2);
        CreatedOn(2, [.. Names]);
        await shops.ChangeAsync("POST", "/v1/names", $$"""{"name":"x","n":{{n}}}""", string.Join($" {by} ", Names));
        await sites.PassAsync(2);
        await shops.StopAsync("Site3");
        (shops["Site3"].Held, agent.MergeLog) = (held, merged);
        CreatedOn(1, "Site3");
        await shops.StartAsync("Site3", data);
        await sites.PassAsync(30);
        return sites;

        void CreatedOn(int day, params string[] at)
        {
            foreach (var site in at) shops[site].Bulk = $"\"created_at\":\"2100-01-0{day}T00:00:00Z\"";
        }
    }

    [Fact]
    public async Task A_replica_that_its_site_has_kept_is_not_to_be_deleted_for_a_change_that_was_given_up()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&", more: 0);
        shops["Site3"].LosesNextResponse = true;
        await shops.AskAsync("Site3", "PATCH", X, """{"given":"up"}""");
        await shops.ChangeAsync("PATCH", X, """{"n":1}""");
        await shops.LeaveOutAsync("Site1", X, "Site3");
        await sites.PassAsync(60);

        var (_, output) = await sites.RunAsync("Site1", Repair);
        Assert.Contains($"may have reached {X} at Site3", output, StringComparison.Ordinal);
        await sites.FollowAsync("Site1", output.Split('\'')[^2]);
        await sites.UntilWellAsync();
    }

    private static async Task RestoreAsync(AdvisedSites sites, string[] deleted, string? changed = null)
    {
        var shops = sites.Shops;
        var (data, held) = (await shops.StopAsync("Site3"), shops["Site3"].Held);
        await shops.StartAsync("Site3", data);
        await sites.PassAsync(2);
        foreach (var path in deleted) await shops.ChangeAsync("DELETE", path);
        if (changed is not null) await shops.ChangeAsync("PATCH", changed, """{"n":1}""");
        await sites.PassAsync(2);
        await shops.StopAsync("Site3");
        shops["Site3"].Held = held;
        await shops.StartAsync("Site3", data);
        await sites.UntilAsync("Site1", "CheopsOperationFailed");
        await sites.PassAsync(10);
    }
}
