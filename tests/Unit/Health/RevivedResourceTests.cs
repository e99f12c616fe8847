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
    public async Task A_resource_that_was_created_again_is_not_to_be_deleted()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&");
        await RestoreAsync(sites, [X]);
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", RestorableShops.All);

        await sites.FollowAsync("Site1", Repair);
        await sites.UntilWellAsync();
        Assert.Contains(X, shops["Site3"].Held.Keys);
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
