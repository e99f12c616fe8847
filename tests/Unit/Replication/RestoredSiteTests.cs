using Cheops.Proto.Operations;
using static Cheops.Tests.Unit.Replication.RestorableShops;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A site that is put back to a backup, and other replicas that must not pass for complete.</summary>
[InSimulatedTime]
public sealed class RestoredSiteTests
{
    private const string X = "/v1/names/x";
    private const string Complete = "Site1=applied; Site2=applied; Site3=applied";
    private const string Behind = "Site1=applied; Site2=applied; Site3=behind";

    [Fact]
    public async Task Every_site_tells_it_as_behind_until_another_one_repairs_it()
    {
        await using var shops = await StartAsync();
        foreach (var name in new[] { "x", "same" }) await shops.ChangeAsync("POST", "/v1/names", $$"""{"name":"{{name}}","n":0}""", All);
        await RestoreAroundAsync(shops, () => shops.ChangeAsync("PATCH", X, """{"n":5}"""));

        foreach (var site in All.Split(" & ")) Assert.Equal(Behind, await shops.ReplicasAsync(site, X));
        Assert.Equal(Complete, await shops.ReplicasAsync("Site3", "/v1/names/same"));
        Assert.Contains(shops.Sites["Site3"].Warnings, line => line.Contains("backup", StringComparison.Ordinal));
        Assert.Contains("behind", (await shops.ChangeAsync("PATCH", X, """{"m":1}""")).Field("Warning"), StringComparison.Ordinal);

        // Neither a restart, nor a retry, nor a repair from the old state ends it.
        await shops.StartAsync("Site3", await shops.StopAsync("Site3"));
        await shops.Sites.PassAsync(1_000);
        var lapse = shops.Sites["Site1"].Replication!.Protocol.Groups.Single().Open(operation => operation.IsLapse).Single();
        Assert.Equal(409, (await shops.CommandAsync("Site3", $"operations/{lapse.Id}/retry")).Status);
        Assert.InRange((await shops.RepairAsync("Site3", X)).Status, 400, 499);
        Assert.Equal(("5", Behind), (shops["Site1"].ValueOf(X, "n"), await shops.ReplicasAsync("Site3", X)));

        Assert.Equal(200, (await shops.RepairAsync("Site1", X)).Status);
        await shops.Sites.PassAsync(1_000);
        Assert.Equal(("5", Complete), (shops["Site3"].ValueOf(X, "n"), await shops.ReplicasAsync("Site3", X)));
    }

    [Fact]
    public async Task An_id_that_the_restored_service_gives_again_is_not_the_replica()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        var id = "";
        await RestoreAroundAsync(
            shops,
            async () => id = IdIn(await shops.ChangeAsync("POST", "/v1/numbers", """{"n":1}""", All)),
            async () =>
            {
                shops["Site3"].Held = shops["Site3"].Held.Add("/v1/numbers/300", """{"id":300,"n":"own"}""");
                await shops.ChangeAsync("PATCH", $"/v1/numbers/{id}", """{"n":2}""");
            });

        Assert.Equal("own", shops["Site3"].ValueOf("/v1/numbers/300", "n"));
        Assert.Equal("Site1=applied; Site2=applied; Site3=missing", await shops.ReplicasAsync("Site1", $"/v1/numbers/{id}"));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("", ".json")]
    [InlineData(All, "")]
    public async Task An_id_that_a_service_gives_again_beside_a_running_agent_is_not_the_replica(string scope, string suffix)
    {
        await using var shops = await StartAsync();
        var id = IdIn(await shops.ChangeAsync("POST", "/v1/numbers", """{"n":1}""", All));
        shops["Site3"].Held = shops["Site3"].Held.Clear();
        var other = IdIn(await shops.ChangeAsync("POST", "/v1/numbers" + suffix, """{"n":"other"}""", scope, at: "Site3"));
        Assert.NotEqual(id, other);

        await shops.ChangeAsync("PATCH", $"/v1/numbers/{id}", """{"n":2}""");
        await shops.Sites.PassAsync(3_000);
        Assert.Equal("other", shops["Site3"].ValueOf("/v1/numbers/300", "n"));
        Assert.Equal("Site1=applied; Site2=applied; Site3=missing", await shops.ReplicasAsync("Site1", $"/v1/numbers/{id}"));

        await shops.ChangeAsync("PATCH", $"/v1/numbers/{other}", """{"n":3}""", at: "Site3");
        Assert.Equal(("3", "2"), (shops["Site3"].ValueOf("/v1/numbers/300", "n"), shops["Site1"].ValueOf("/v1/numbers/100", "n")));
    }

    [Fact]
    public async Task A_share_that_waits_for_its_restoration_keeps_no_other_replica_from_being_told()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/herds", """{"name":"h","heads":3}""", "Site1 % Site2 % Site3");
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", All);
        Action release = static () => { };
        await RestoreAroundAsync(shops, async () =>
        {
            await shops.ChangeAsync("PATCH", "/v1/herds/h", """{"heads":9}""");
            await shops.ChangeAsync("PATCH", X, """{"n":5}""");
            release = shops.Hold("Site3", "PATCH").Release;
        });

        Assert.Equal(Behind, await shops.ReplicasAsync("Site1", X));
        release();
    }

    [Fact]
    public async Task A_deleted_resource_that_is_back_is_told()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        await RestoreAroundAsync(shops, () => shops.ChangeAsync("DELETE", X));

        var lapse = shops.Sites["Site1"].Replication!.Protocol.Groups.Single().Open(operation => operation.IsLapse).Single();
        Assert.Contains($"{X} may exist", lapse.ResultAt("Site3")!.Excerpt, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_deleted_resource_that_is_back_is_told_after_a_snapshot_too(bool isBack)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        var (agent, shop) = (await shops.StopAsync("Site3"), shops["Site3"].Held);
        await shops.StartAsync("Site3", agent);
        await shops.ChangeAsync("DELETE", X);
        await shops.StopAsync("Site3");
        if (isBack) shops["Site3"].Held = shop;

        shops.Sites.Groups!.CutOff("Site3", true);
        await shops.StartAsync("Site3", agent);
        await shops.Sites.PassAsync(1_000);
        var (from, to) = (shops.Sites["Site1"].Replication!.Groups.Single(), shops.Sites["Site3"].Replication!.Groups.Single());
        await to.RestoreAsync(from.AppliedIndex, from.CaptureAsync());
        shops.Sites.Groups.CutOff("Site3", false);
        await shops.Sites.PassAsync(10_000);

        var lapses = shops.Sites["Site1"].Replication!.Protocol.Groups.Single().Open(operation => operation.IsLapse);
        Assert.Equal(isBack ? "x" : null, lapses.SingleOrDefault()?.Key.MetaId);
    }

    [Theory]
    [InlineData(false, true, Behind)]
    [InlineData(true, true, Behind)]
    [InlineData(true, false, Complete)]
    public async Task A_repair_by_hand_counts_only_if_the_restored_service_still_has_it(bool isBackupLate, bool isLost, string expected)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", All);
        var (agent, shop) = (await shops.StopAsync("Site3"), shops["Site3"].Held);
        await shops.StartAsync("Site3", agent);
        var failed = (await shops.ChangeAsync("PATCH", X, """{"n":"refused by 300"}""")).Field("Cheops-Operation");
        await shops.Sites.PassAsync(1_000);
        if (isBackupLate) await shops.StartAsync("Site3", agent = await shops.StopAsync("Site3"));

        shops["Site3"].Held = shops["Site3"].Held.SetItem(X, shops["Site1"].Held[X]);
        Assert.Equal(200, (await shops.CommandAsync("Site1", $"operations/{failed}/done", ("site", "Site3"))).Status);
        await shops.Sites.PassAsync(3_000);
        Assert.Equal(Complete, await shops.ReplicasAsync("Site1", X));

        await shops.StopAsync("Site3");
        if (isLost) shops["Site3"].Held = shop;
        await shops.StartAsync("Site3", agent);
        await shops.Sites.PassAsync(20_000);
        Assert.Equal(expected, await shops.ReplicasAsync("Site1", X));
    }

    [Fact]
    public async Task An_action_that_was_in_doubt_and_confirmed_is_not_taken_for_applied_although_no_read_shows_it()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        await RestoreAroundAsync(shops, async () =>
        {
            shops["Site3"].LosesNextResponse = true;
            var action = (await shops.ChangeAsync("POST", $"{X}/ring", "{}", All)).Field("Cheops-Operation");
            await shops.Sites.PassAsync(10_000);
            Assert.Equal(200, (await shops.CommandAsync("Site1", $"operations/{action}/done", ("site", "Site3"))).Status);
            await shops.Sites.PassAsync(3_000);
            Assert.Equal(Complete, await shops.ReplicasAsync("Site1", X));
        });

        Assert.Contains(shops.Sites["Site3"].Warnings, line => line.Contains("backup", StringComparison.Ordinal));
        Assert.Equal(Behind, await shops.ReplicasAsync("Site1", X));
    }

    [Fact]
    public async Task A_refused_create_that_is_retried_after_a_restart_does_not_take_the_resource_that_has_its_key()
    {
        await using var shops = await StartAsync();
        var created = await shops.ChangeAsync("POST", "/v1/keyed", """{"key":"refused by 300"}""", All);
        shops["Site3"].Held = shops["Site3"].Held.Add("/v1/keyed/300", """{"id":300,"key":"refused by 300","n":"own"}""");
        await shops.StartAsync("Site3", await shops.StopAsync("Site3"));
        await shops.Sites.PassAsync(1_000);

        var retry = await shops.CommandAsync("Site1", $"operations/{created.Field("Cheops-Operation")}/retry", ("site", "Site3"));
        Assert.Equal(200, retry.Status);
        await shops.Sites.PassAsync(8_000);
        await shops.ChangeAsync("DELETE", $"/v1/keyed/{IdIn(created)}");
        await shops.Sites.PassAsync(3_000);
        Assert.Equal("own", shops["Site3"].ValueOf("/v1/keyed/300", "n"));
    }

    [Fact]
    public async Task A_share_is_put_right()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/herds", """{"name":"h","heads":3}""", "Site1 % Site2 % Site3");
        await RestoreAroundAsync(shops, () => shops.ChangeAsync("PATCH", "/v1/herds/h", """{"heads":9}"""));
        Assert.All(All.Split(" & "), site => Assert.Equal("3", shops[site].ValueOf("/v1/herds/h", "heads")));
    }

    [Fact]
    public async Task A_service_that_has_lost_nothing_executes_nothing_twice()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        var backup = await shops.StopAsync("Site3");
        await shops.StartAsync("Site3", backup);
        var id = IdIn(await shops.ChangeAsync("POST", "/v1/numbers", """{"n":1}""", All));
        await shops.ChangeAsync("PATCH", X, """{"n":5}""");
        await shops.StopAsync("Site3");
        await shops.StartAsync("Site3", backup);
        await shops.Sites.PassAsync(10_000);

        Assert.Equal(["POST /v1/names", "POST /v1/numbers", $"PATCH {X}"], shops["Site3"].Changes);
        foreach (var path in new[] { X, $"/v1/numbers/{id}" }) Assert.Equal(Complete, await shops.ReplicasAsync("Site3", path));
    }

    [Fact]
    public async Task With_an_old_member_the_restored_site_tells_it_alone()
    {
        await using var shops = await StartAsync();
        shops.Sites.Old.Add("Site2");
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", All);
        await RestoreAroundAsync(shops, () => shops.ChangeAsync("PATCH", X, """{"n":5}"""));
        await shops.StartAsync("Site3", await shops.StopAsync("Site3"));
        await shops.Sites.PassAsync(3_000);
        Assert.Equal(Behind, await shops.ReplicasAsync("Site3", X));

        await shops.ChangeAsync("PATCH", X, """{"n":6}""");
        await shops.Sites.UntilAsync("it is found equal", () => shops.Sites["Site3"].Replication!.Index.Unverified.All().Length == 0);
        Assert.Equal(Complete, await shops.ReplicasAsync("Site3", X));
    }

    [Fact]
    public async Task A_machine_that_was_emptied_without_a_removal_is_told_as_missing()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        await shops.StopAsync("Site3");
        shops["Site3"].Held = shops["Site3"].Held.Clear();
        await shops.StartAsync("Site3", null);
        await shops.Sites.PassAsync(5_000);
        Assert.Equal("Site1=applied; Site2=applied; Site3=missing", await shops.ReplicasAsync("Site1", X));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_loss_that_is_found_before_the_others_are_heard_is_told_to_them_later(bool restarts)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"first"}""", All);
        await shops.Sites.PassAsync(2_000);
        await RestoreAroundAsync(
            shops,
            () => shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All),
            () => Task.FromResult(shops.Sites.EntryVersion = 0));
        Assert.Equal(Complete, await shops.ReplicasAsync("Site1", X));
        if (restarts)
        {
            // A checkpoint makes the dropped replica durable, so that no replay raises the suspicion again.
            await shops.ChangeAsync("PATCH", "/v1/names/first", """{"n":1}""");
            await shops.Sites["Site3"].Replication!.Protocol.CheckpointAsync();
            await shops.StartAsync("Site3", await shops.StopAsync("Site3"));
        }

        shops.Sites.EntryVersion = GroupEntry.Newest;
        await shops.Sites.PassAsync(5_000);
        Assert.Equal("Site1=applied; Site2=applied; Site3=missing", await shops.ReplicasAsync("Site1", X));
    }

    [Fact]
    public async Task A_replica_that_is_behind_stays_so_through_moves_also_for_a_site_that_was_not_there()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", "Site1 & Site3");
        await RestoreAroundAsync(shops, () => shops.ChangeAsync("PATCH", X, """{"n":5}"""));
        await shops.AddSiteAsync("Site1", X, "Site2");
        await shops.Sites.PassAsync(3_000);
        foreach (var site in All.Split(" & ")) Assert.Equal(Behind, await shops.ReplicasAsync(site, X));
        var lapse = Assert.Single(shops.Sites["Site3"].Replication!.Protocol.Groups.SelectMany(group => group.Open(open => open.IsLapse)));
        Assert.Contains("Site2", lapse.Sites);

        await shops.LeaveOutAsync("Site2", X, "Site1");
        Assert.Equal("Site2=applied; Site3=behind", await shops.ReplicasAsync("Site2", X));
        await shops.Sites.PassAsync(3_000);
        Assert.Equal(200, (await shops.RepairAsync("Site2", X)).Status);
        await shops.Sites.PassAsync(3_000);
        Assert.Equal(("5", "Site2=applied; Site3=applied"), (shops["Site3"].ValueOf(X, "n"), await shops.ReplicasAsync("Site3", X)));
        Assert.All(shops.Sites["Site3"].Replication!.Protocol.Groups, group => Assert.Equal(0, group.OpenCount));
    }

    [Theory]
    [InlineData(false, "behind")]
    [InlineData(true, "missing")]
    public async Task What_is_found_while_the_replicant_moves_is_told_in_the_new_group(bool isCreateLost, string state)
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", isCreateLost ? """{"name":"first"}""" : """{"name":"x"}""", All);
        var (agent, shop) = (await shops.StopAsync("Site3"), shops["Site3"].Held);
        await shops.StartAsync("Site3", agent);
        if (isCreateLost) await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        else await shops.ChangeAsync("PATCH", X, """{"n":5}""");
        await shops.StopAsync("Site3");
        shops["Site3"].Held = shop;
        var (looked, release) = shops.Hold("Site3", "GET");
        await shops.StartAsync("Site3", agent);

        await shops.Sites.UntilAsync("Site3 looks at its replica", () => looked.IsCompleted);
        await shops.LeaveOutAsync("Site1", X, "Site2");
        release();
        await shops.Sites.PassAsync(5_000);
        Assert.Equal($"Site1=applied; Site3={state}", await shops.ReplicasAsync("Site1", X));
    }

    [Fact]
    public async Task A_site_without_its_data_is_not_measured_by_a_site_at_which_a_change_has_failed()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", All);
        await shops.ChangeAsync("PATCH", X, """{"n":"refused by 300"}""");
        await shops.Sites.PassAsync(1_000);
        await shops.StopAsync("Site1");
        await shops.StartAsync("Site1", null);
        await shops.Sites.PassAsync(30_000);

        Assert.Equal("Site1=applied; Site2=applied; Site3=failed", await shops.ReplicasAsync("Site2", X));
    }

    [Fact]
    public async Task A_site_without_its_data_is_not_behind_for_a_change_that_it_has_left_in_a_former_group()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", All);
        shops["Site3"].BusyFor = "PUT";
        await shops.ChangeAsync("PUT", X, """{"name":"x","n":5}""");
        await shops.LeaveOutAsync("Site1", X, "Site2");
        await shops.StopAsync("Site3");
        await shops.StartAsync("Site3", null);
        await shops.Sites.PassAsync(15_000);

        shops["Site3"].BusyFor = "";
        await shops.Sites.UntilAsync("Site3 has the change", () => shops["Site3"].ValueOf(X, "n") == "5");
        await shops.Sites.UntilAsync("it is verified", () => shops.Sites["Site3"].Replication!.Index.Unverified.All().Length == 0);
        Assert.Equal("Site1=applied; Site3=applied", await shops.ReplicasAsync("Site1", X));
    }

    [Fact]
    public async Task A_change_that_has_failed_before_a_move_is_told_until_a_repair()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", All);
        await shops.ChangeAsync("PATCH", X, """{"n":"refused by 300"}""");
        await shops.LeaveOutAsync("Site1", X, "Site2");
        Assert.Equal("Site1=applied; Site3=failed", await shops.ReplicasAsync("Site1", X));

        await shops.ChangeAsync("PATCH", X, """{"n":1}""");
        Assert.Equal(200, (await shops.RepairAsync("Site1", X)).Status);
        Assert.Equal("Site1=applied; Site3=applied", await shops.ReplicasAsync("Site1", X));
    }

    [Fact]
    public async Task A_read_tells_that_a_deletion_has_failed()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x"}""", All);
        shops["Site3"].RefusesDeletions = true;
        await shops.ChangeAsync("DELETE", X);
        Assert.Equal("Site1=applied; Site2=applied; Site3=failed", await shops.ReplicasAsync("Site3", X));
    }

    [Fact]
    public async Task A_replicant_that_a_full_table_lacks_is_not_changed_at_one_site()
    {
        await using var shops = await StartAsync();
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"first"}""", All);
        shops.Sites["Site1"].Table.Capacity = shops.Sites["Site1"].Table.DiskBytes;
        _ = shops.Sites["Site1"].AskAsync(
            "shop", "POST", "/v1/names", $"Scope: {All}\r\nContent-Type: application/json\r\n", """{"name":"x"}""");
        await shops.Sites.UntilAsync("Site2 has it", () => shops["Site2"].Held.ContainsKey(X));
        await shops.Sites.PassAsync(100);

        Assert.Equal((503, 200), (Status(await shops.AskAsync("Site1", "DELETE", X)), Status(await shops.AskAsync("Site1", "GET", X))));
        shops.Sites["Site1"].Table.Capacity = long.MaxValue;
        await shops.Sites.PassAsync(1_000);
        await shops.ChangeAsync("DELETE", X);
        Assert.All(All.Split(" & "), site => Assert.False(shops[site].Held.ContainsKey(X)));
    }

    // Takes a backup of Site3's agent and shop, lets something happen, and puts both back.
    private static async Task RestoreAroundAsync(RestorableShops shops, Func<Task> lost, Func<Task>? whileDown = null)
    {
        var (agent, shop) = (await shops.StopAsync("Site3"), shops["Site3"].Held);
        await shops.StartAsync("Site3", agent);
        await lost();
        await shops.StopAsync("Site3");
        shops["Site3"].Held = shop;
        if (whileDown is not null) await whileDown();
        await shops.StartAsync("Site3", agent);
        await shops.Sites.PassAsync(10_000);
    }
}
