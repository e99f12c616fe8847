using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Proto.Operations;
using static Cheops.Tests.Unit.Replication.RestorableShops;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A machine that has the name of a site which was removed.</summary>
[InSimulatedTime]
public sealed class RejoinedSiteTests
{
    private const string Old = "/v1/names/old";

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task An_empty_machine_gets_new_creates_and_nothing_from_before_until_a_repair(string entry)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old","n":0}""", All);
        var number = IdIn(await shops.ChangeAsync("POST", "/v1/numbers", """{"n":1}""", All));
        await shops.StopAsync("Site2");
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"missed"}""", All);
        await RemoveAsync(shops);
        await ReplaceAsync(shops);

        var made = await shops.ChangeAsync("POST", "/v1/numbers", """{"n":2}""", All, entry);
        Assert.Equal(("Site1=applied; Site2=applied; Site3=applied", null), (made.Field("Cheops-Replicas"), made.Field("Warning")));
        Assert.Equal(["POST /v1/numbers"], shops["Site2"].Changes);

        // The new resource has the id that the lost machine had given to another one.
        var changed = await shops.ChangeAsync("PATCH", $"/v1/numbers/{number}", """{"n":9}""");
        Assert.Equal("2", shops["Site2"].ValueOf("/v1/numbers/200", "n"));
        Assert.Contains("Site2", changed.Field("Warning"), StringComparison.Ordinal);
        Assert.Equal("Site1=applied; Site2=missing; Site3=applied", await shops.ReplicasAsync("Site3", Old));

        Assert.Equal(200, (await shops.RepairAsync("Site1", Old)).Status);
        await shops.Sites.UntilAsync("Site2 has it", () => shops["Site2"].Held.ContainsKey(Old));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task An_empty_machine_warns_its_clients_until_it_knows_its_former_replicas(string by)
    {
        const string Unknown = "Site2 was removed and is back";
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old","n":0}""", $"Site1 {by} Site2 {by} Site3");
        await shops.Sites.PassAsync(2_000);
        await shops.StopAsync("Site2");
        await RemoveAsync(shops);
        shops.Sites["Site2"].MergeLog = null;
        await shops.StartAsync("Site2", null);

        foreach (var waitMs in (int[])[2_000, 120_000])
        {
            await shops.Sites.PassAsync(waitMs);
            var local = await shops.ChangeAsync("PATCH", Old, """{"n":0}""", at: "Site2");
            Assert.Contains(Unknown, local.Field("Warning"), StringComparison.Ordinal);
            Assert.Contains(Unknown, (await shops.CommandAsync("Site2", "replicants/check")).Body, StringComparison.Ordinal);
        }

        var fromAfar = await shops.AskAsync("Site1", "GET", "/v1/names", scope: "Site2");
        Assert.Contains(Unknown, fromAfar.Head, StringComparison.Ordinal);
        await shops.StartAsync("Site2", await shops.StopAsync("Site2"));
        Assert.Contains(Unknown, (await shops.AskAsync("Site2", "GET", Old)).Head, StringComparison.Ordinal);

        Assert.Null((await shops.AskAsync("Site2", "GET", Old, scope: "here")).Field("Warning"));
        Assert.DoesNotContain(Unknown, (await shops.AskAsync("Site1", "GET", Old)).Head, StringComparison.Ordinal);

        Assert.Equal(200, (await shops.CommandAsync("Site2", "replicants/mend", ("site", "Site2"))).Status);
        await shops.Sites.PassAsync(2_000);
        Assert.Null((await shops.ChangeAsync("PATCH", Old, """{"n":1}""", at: "Site2")).Field("Warning"));
        await shops.Sites.UntilAsync("Site1 has it", () => shops["Site1"].ValueOf(Old, "n") == "1");
        Assert.DoesNotContain("incomplete", (await shops.CommandAsync("Site2", "replicants/check")).Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_machine_that_has_forgotten_no_replica_does_not_warn(bool keepsData)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old"}""", All);
        if (!keepsData) await shops.ChangeAsync("DELETE", Old);
        await shops.Sites.PassAsync(2_000);
        var data = await shops.StopAsync("Site2");
        await RemoveAsync(shops);
        await shops.StartAsync("Site2", keepsData ? data : null);
        await shops.Sites.PassAsync(10_000);
        Assert.Null((await shops.ChangeAsync("POST", "/v1/names", """{"name":"own"}""", at: "Site2")).Field("Warning"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_removed_site_that_has_made_its_replicas_its_own_does_not_warn(string by)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old"}""", $"Site1 {by} Site2 {by} Site3");
        await shops.Sites.PassAsync(2_000);
        var data = await shops.StopAsync("Site2");
        await RemoveAsync(shops);
        await shops.StartAsync("Site2", data);
        await shops.Sites.PassAsync(10_000);
        await shops.LeaveOutAsync("Site2", Old, "Site2");
        await shops.Sites.PassAsync(2_000);
        await shops.StartAsync("Site2", await shops.StopAsync("Site2"));
        Assert.Null(shops.Sites["Site2"].Replication!.Replicants.LeftOut!.Text);
        await shops.Sites.PassAsync(10_000);
        Assert.Null((await shops.ChangeAsync("PATCH", Old, """{"n":1}""", at: "Site2")).Field("Warning"));
    }

    [Theory]
    [InlineData(200, "9")]
    [InlineData(403, "0")]
    public async Task A_merging_site_that_is_taken_back_keeps_what_a_broad_write_may_have_changed(int status, string kept)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old","n":0}""", "Site1 &~ Site2 &~ Site3");
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"other"}""", "Site1 &~ Site2 &~ Site3");
        await shops.Sites.PassAsync(2_000);
        var data = await shops.StopAsync("Site2");
        await RemoveAsync(shops);
        await shops.StartAsync("Site2", data);
        await shops.Sites.PassAsync(10_000);

        var (shop, services) = (shops["Site2"], shops.Sites["Site2"].Services);
        foreach (var name in services.Keys.ToList())
        {
            services[name] = asked => asked.FirstLine.StartsWith("POST /v1/recount", StringComparison.Ordinal)
                ? Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(status, "{}"))
                : shop.AnswerAsync(asked);
        }

        shop.Held = shop.Held.SetItem(Old, shop.Held[Old].Replace("\"n\":0", "\"n\":9", StringComparison.Ordinal));
        await shops.AskAsync("Site2", "POST", "/v1/recount", "{}");
        await shops.AddSiteAsync("Site1", "/v1/names/other", "Site2");
        await shops.Sites.PassAsync(30_000);
        Assert.Equal(kept, shop.ValueOf(Old, "n"));
    }

    [Fact]
    public async Task Add_site_takes_the_site_back_and_a_restart_changes_nothing()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old","n":0}""", All);

        // An operation that stays open makes each start replay the removal and the return.
        shops["Site3"].RefusesDeletions = true;
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"open"}""", All);
        await shops.ChangeAsync("DELETE", "/v1/names/open");
        await shops.StopAsync("Site2");
        await RemoveAsync(shops);
        await shops.ChangeAsync("PATCH", Old, """{"n":1}""");
        await ReplaceAsync(shops);

        Assert.InRange((await shops.AddSiteAsync("Site1", Old, "Site2")).Status, 200, 202);
        await shops.Sites.UntilAsync("Site2 has it", () => shops["Site2"].Held.ContainsKey(Old));
        await shops.Sites.PassAsync(100);
        foreach (var site in new[] { "Site1", "Site2" }) await shops.StartAsync(site, await shops.StopAsync(site));
        var changed = await shops.ChangeAsync("PATCH", Old, """{"n":2}""");
        Assert.Equal("Site1=applied; Site2=applied; Site3=applied", changed.Field("Cheops-Replicas"));
        Assert.Equal(["POST /v1/names", $"PATCH {Old}"], shops["Site2"].Changes);
    }

    [Theory]
    [InlineData(0, 2_000, "behind")]
    [InlineData(0, 0, "behind")]
    [InlineData(2_000, 0, "behind")]
    [InlineData(60_000, 0, "removed")]
    public async Task A_barred_site_comes_back_however_close_its_removal_is_to_the_end_of_the_bar(int lateMs, int earlyMs, string state)
    {
        await using var shops = await StartAsync();
        var site1 = shops.Sites["Site1"];
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old","n":0}""", All);
        site1.Policy = SitePolicy.ReadRules($"{Grant.Others}:Site2=read,Site3=write");
        await shops.Sites.PassAsync(2_000);
        if (lateMs > 0) site1.Policy = SitePolicy.Open;
        await shops.Sites.PassAsync(lateMs);

        // The real host does this by itself, after an election if the barred site has led. A minute later it is a person's doing.
        await shops.Sites.WithTimeAsync(site1.Host!.RemoveSiteAsync("Site2").AsTask());
        await shops.Sites.PassAsync(earlyMs);
        site1.Policy = SitePolicy.Open;
        await shops.ChangeAsync("PATCH", Old, """{"n":1}""");

        await shops.Sites.PassAsync(10_000);
        Assert.Equal($"Site1=applied; Site2={state}; Site3=applied", await shops.ReplicasAsync("Site1", Old));
    }

    [Fact]
    public async Task A_removal_that_is_recorded_again_after_the_return_swallows_no_report()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old"}""", All);
        var data = await shops.StopAsync("Site2");
        await RemoveAsync(shops);

        // No comparison shows that an action is lacking.
        await shops.ChangeAsync("POST", $"{Old}/act", "{}");
        var (looked, release) = shops.Hold("Site2", $"GET {Old}");
        await shops.StartAsync("Site2", data);
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"new"}""", All);
        await shops.Sites.UntilAsync("Site2 looks at its replica", () => looked.IsCompleted);

        var late = ((GroupRunner)shops.Sites["Site3"].Machines.Values.Single()).Proposer.ProposeAsync(new RemovedEntry("Site2"), default);
        await shops.Sites.UntilAsync("the removal is recorded", () => late.IsCompletedSuccessfully);
        release();
        await shops.Sites.PassAsync(10_000);
        Assert.Equal("Site1=applied; Site2=behind; Site3=applied", await shops.ReplicasAsync("Site1", Old));
    }

    [Fact]
    public async Task A_machine_with_its_old_data_keeps_its_replicas_and_is_behind_on_what_it_missed()
    {
        await using var shops = await StartAsync();
        foreach (var name in new[] { "old", "same", "gone" })
            await shops.ChangeAsync("POST", "/v1/names", $$"""{"name":"{{name}}"}""", All);
        var data = await shops.StopAsync("Site2");
        await shops.ChangeAsync("PATCH", Old, """{"n":1}""");
        await RemoveAsync(shops);
        await shops.ChangeAsync("DELETE", "/v1/names/gone");
        shops["Site2"].Changes.Clear();
        await shops.StartAsync("Site2", data);

        await shops.ChangeAsync("POST", "/v1/names", """{"name":"new"}""", All);
        await shops.Sites.PassAsync(3_000);
        Assert.Equal(["POST /v1/names"], shops["Site2"].Changes);
        Assert.Equal("Site1=applied; Site2=behind; Site3=applied", await shops.ReplicasAsync("Site1", Old));
        Assert.Equal("Site1=applied; Site2=applied; Site3=applied", await shops.ReplicasAsync("Site1", "/v1/names/same"));
        Assert.Null(await shops.ReplicasAsync("Site2", "/v1/names/gone"));

        Assert.Equal(200, (await shops.RepairAsync("Site1", Old)).Status);
        await shops.Sites.PassAsync(1_000);
        Assert.Equal("1", shops["Site2"].ValueOf(Old, "n"));
        Assert.Equal("Site1=applied; Site2=applied; Site3=applied", await shops.ReplicasAsync("Site1", Old));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_command_takes_a_machine_with_its_old_data_back_and_brings_it_up_to_date(bool isRepair)
    {
        await using var shops = await StartAsync();
        var path = $"/v1/numbers/{IdIn(await shops.ChangeAsync("POST", "/v1/numbers", """{"n":0}""", All))}";
        var data = await shops.StopAsync("Site2");
        await RemoveAsync(shops);
        await shops.ChangeAsync("PATCH", path, """{"n":1}""");
        await shops.StartAsync("Site2", data);

        var (status, body) = isRepair ? await shops.RepairAsync("Site1", path) : await shops.AddSiteAsync("Site1", path, "Site2");
        Assert.True(status == 200, body);
        await shops.Sites.PassAsync(3_000);
        Assert.Equal(("1", 1), (shops["Site2"].ValueOf("/v1/numbers/200", "n"), shops["Site2"].Held.Count));
        Assert.Equal("Site1=applied; Site2=applied; Site3=applied", await shops.ReplicasAsync("Site1", path));
    }

    [Fact]
    public async Task A_divided_resource_keeps_its_sum()
    {
        const string Herd = "/v1/herds/h";
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/herds", """{"name":"h","heads":6}""", "Site1 % Site2 % Site3");
        await shops.StopAsync("Site2");
        await RemoveAsync(shops);
        await ReplaceAsync(shops);
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"new"}""", All);
        await shops.Sites.PassAsync(5_000);
        Assert.Equal(("3", "3"), (shops["Site1"].ValueOf(Herd, "heads"), shops["Site3"].ValueOf(Herd, "heads")));

        Assert.InRange((await shops.AddSiteAsync("Site1", Herd, "Site2")).Status, 200, 202);
        await shops.Sites.UntilAsync(
            "each has a third",
            () => shops["Site2"].Held.ContainsKey(Herd) && All.Split(" & ").All(site => shops[site].ValueOf(Herd, "heads") == "2"));
    }

    [Fact]
    public async Task A_create_that_is_decided_after_a_removal_leaves_the_removed_site_no_share()
    {
        const string Herd = "/v1/herds/h";
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old"}""", All);
        var data = await shops.StopAsync("Site2");
        var (asked, release) = shops.Hold("Site1", "POST");
        const string Fields = "Scope: Site1 % Site2 % Site3\r\nContent-Type: application/json\r\n";
        var made = shops.Sites["Site1"].AskAsync("shop", "POST", "/v1/herds", Fields, """{"name":"h","heads":6}""");
        await shops.Sites.UntilAsync("Site1 decides", () => asked.IsCompleted);
        await RemoveAsync(shops);
        await shops.Sites.PassAsync(3_000);

        release();
        Assert.Equal(201, Status(await shops.Sites.WithTimeAsync(made)));
        await shops.Sites.PassAsync(5_000);
        Assert.Equal(("3", "3"), (shops["Site1"].ValueOf(Herd, "heads"), shops["Site3"].ValueOf(Herd, "heads")));
        await shops.StartAsync("Site2", data);
    }

    [Theory]
    [InlineData(null, "is down")]
    [InlineData("Site2", "Upgrade")]
    [InlineData("Site3", "Upgrade")]
    public async Task A_site_that_cannot_be_taken_back_is_named_to_clients_and_operators(string? old, string reason)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"old"}""", All);
        var data = await shops.StopAsync("Site2");
        await RemoveAsync(shops);
        if (old is not null)
        {
            shops.Sites.Old.Add(old);
            await shops.StartAsync("Site2", data);
            await shops.Sites.PassAsync(2_000);
        }

        var made = await shops.ChangeAsync("POST", "/v1/names", """{"name":"new"}""", All);
        Assert.Matches($"Site2 was removed.*{reason}", made.Field("Warning"));
        var (status, body) = await shops.AddSiteAsync("Site1", Old, "Site2");
        Assert.Equal(503, status);
        Assert.Contains(reason, body, StringComparison.Ordinal);
        if (old is null) await shops.StartAsync("Site2", data);
    }

    private static async Task RemoveAsync(RestorableShops shops) =>
        Assert.Equal(200, (await shops.CommandAsync("Site1", "removed-sites/Site2")).Status);

    private static async Task ReplaceAsync(RestorableShops shops)
    {
        shops["Site2"].Held = shops["Site2"].Held.Clear();
        shops["Site2"].Changes.Clear();
        await shops.StartAsync("Site2", null);
    }
}
