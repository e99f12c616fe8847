using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A repair goes towards the acknowledged state, wherever it is started.</summary>
public sealed class SiteRepairTests : CheckedShops
{
    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&~", "Site2")]
    [InlineData("&&", "Site3")]
    public async Task One_command_at_any_site_mends_a_whole_site(string by, string at)
    {
        await CreateAsync(by);
        await CreateAsync(by, "/items/milk");
        await CreateAsync(by, "/items/salt");
        (At("Site2").Items["tea"]["price"], At("Site2").Items["tea"]["views"]) = (9, 12);
        At("Site2").Items.Remove("milk");

        await SucceedsAsync(CommandAsync("mend", "site=Site2", at));
        Assert.Equal(("7 7 7", "7 7 7"), (Prices(), Prices("milk")));
        Assert.Equal(12, (int)At("Site2").Items["tea"]["views"]!);
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
    }

    // Each site asks this twice for each replicant that a repair compares.
    [Fact]
    public async Task A_look_at_what_a_site_has_applied_last_costs_no_more_beside_other_replicants_operations()
    {
        await CreateAsync();
        var replication = Sites["Site2"].Replication!;
        var record = replication.Index.Find(new("shop", "/items", "tea"))!;
        var group = replication.Protocol.Find(record.Group)!;
        long Cost() => Allocations.LeastOf(() => Assert.NotEqual(0, group.LastAppliedUnixMs(record.Key, "Site2")));
        var alone = Cost();

        for (var number = 0; number < 200; number++) await CreateAsync("&", $"/items/item{number}");

        Assert.InRange(Cost(), 0, alone);
    }

    [Fact]
    public async Task Replicants_that_the_time_limit_has_left_out_count_neither_as_checked_nor_as_wrong()
    {
        const int Count = 250;
        for (var number = 0; number < Count; number++) await CreateAsync("&", $"/items/item{number}");
        At("Site2").Delay = () => Task.Delay(TimeSpan.FromSeconds(2), Sites.Time);

        var told = Parse((await CommandAsync("mend", "site=Site2")).Told);

        var seen = (int)told["checked"]!;
        Assert.InRange(seen, 1, Count - 1);
        Assert.InRange((int)told["left"]!, 0, ReplicaChecks.ConcurrentChecksMax);
        Assert.Contains($"with {Count - seen} replicants unchecked", told["problems"]!.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_machine_is_refilled_where_other_sites_show_their_replicas_to_strangers()
    {
        await CreateAsync();
        await CrashAsync("Site2");
        Sites.Groups!.Lose("Site2");
        (Sites["Site2"].Table, At("Site2").Demands) = (new(), "X-Set-Up");
        At("Site2").Items.Clear();
        await StartAsync("Site2");
        await Sites.PassAsync(RoundMs);
        At("Site2").Demands = "";

        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
        Assert.Equal("7 7 7", Prices());
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
    }

    [Fact]
    public async Task A_replica_that_waits_holds_up_no_other()
    {
        await CreateAsync();
        await CreateAsync(path: "/items/milk");
        At("Site2").Items.Clear();
        Sites["Site2"].Services["shop"] = asked => asked.FirstLine.StartsWith($"PUT {Tea} ", StringComparison.Ordinal)
            ? Task.FromResult<string?>(SimulatedSites.Answer(429, ""))
            : At("Site2").RespondAsync(asked);

        var told = Parse((await CommandAsync("mend", "site=Site2")).Told);

        Assert.Equal(("7 - 7", "7 7 7", 1, 1), (Prices(), Prices("milk"), (int)told["repaired"]!, (int)told["left"]!));
    }

    [Fact]
    public async Task A_copy_gets_the_own_fields_of_its_site()
    {
        await CreateAsync();
        await SendAsync("PATCH", Tea, "{'note':'own'}", "Scope: only(Site2)\r\n");
        await Sites.PassAsync(2_000);
        At("Site2").Items.Clear();
        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
        Assert.Equal(("7 7 7", "own"), (Prices(), (string?)At("Site2").Items["tea"]["note"]));
    }

    [Fact]
    public async Task A_copy_says_that_it_lacks_the_own_fields_that_its_site_has_forgotten()
    {
        // Newer sites tell that by an incident, before any repair.
        Sites.EntryVersion = Cheops.Proto.Operations.GroupEntry.Effects;
        await CreateAsync();
        await SendAsync("PATCH", Tea, "{'note':'own'}", "Scope: only(Site2)\r\n");
        await Sites.PassAsync(2_000);
        await CrashAsync("Site2");
        Sites.Groups!.Lose("Site2");
        Sites["Site2"].Table = new();
        await StartAsync("Site2");
        await Sites.PassAsync(RoundMs);
        At("Site2").Items.Clear();
        Assert.Contains("own note", (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);
        Assert.Equal("7 7 7", Prices());
    }

    [Fact]
    public async Task A_site_that_is_right_is_not_written_to_from_a_wrong_one()
    {
        await CreateAsync();
        At("Site1").Items["tea"]["price"] = 9;
        await CommandAsync("mend", "site=Site2");
        Assert.Equal("9 7 7", Prices());
    }

    [Fact]
    public async Task A_person_may_make_the_changed_site_the_right_one()
    {
        await CreateAsync();
        At("Site2").Items["tea"]["price"] = 9;
        await Sites.PassAsync(RoundMs);
        await SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Tea)}/mend", "from=Site2", "Site3"));
        await Sites.PassAsync(RoundMs);
        Assert.Equal("9 9 9", Prices());
        AssertFindings("");
    }

    [Fact]
    public async Task What_cannot_be_mended_is_listed_with_its_reason()
    {
        AtAll(shop => shop.Wraps = true);
        await CreateAsync();
        At("Site2").Items.Clear();
        var (_, told) = await CommandAsync("mend", "site=Site2");
        Assert.Contains(ReplicationProblems.OtherForm, told, StringComparison.Ordinal);
        Assert.Contains(Tea, told, StringComparison.Ordinal);
        Assert.Empty(At("Site2").Items);
    }

    [Fact]
    public async Task What_belongs_in_something_that_cannot_be_copied_is_not_tried()
    {
        AtAll(shop => shop.Wraps = true);
        await CreateAsync();
        AtAll(shop => shop.Wraps = false);
        await CreateAsync(path: $"{Tea}/leaves/green");
        AtAll(shop => shop.Wraps = true);
        At("Site2").Items.Clear();
        Assert.Contains($"belongs in {Tea}", (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_site_mends_itself_until_something_keeps_undoing_that()
    {
        Sites["Site2"].Drift = DriftMode.Repair;
        await CreateAsync();
        for (var repairs = 0; repairs <= RepairBudget.RepairsMax; repairs++)
        {
            Assert.Equal("7 7 7", Prices());
            At("Site2").Items["tea"]["price"] = 9;
            await Sites.PassAsync(RoundMs + ReconcileRules.RepairPauseMs);
        }

        Assert.Equal("7 9 7", Prices());
        Assert.True(Assert.Single(VitalsAt("Site2").Findings).IsUndone);
    }
}
