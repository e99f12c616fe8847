using System.Collections.Immutable;
using Cheops.Agent.Mesh;

namespace Cheops.Tests.Unit.Replication.Handovers;

/// <summary>Sites of mergeable replicants are removed, leave, come back, and are narrowed.</summary>
public sealed class RosterTests : StockedSites
{
    [Theory]
    [InlineData("Site1")]
    [InlineData("Site3")]
    [InlineData(null)]
    public async Task Nothing_waits_for_a_site_that_a_member_another_site_or_the_mesh_has_removed(string? by)
    {
        await CreateAsync("&~", 2);
        Cut("Site2");
        await AskAsync("Site1", "POST", $"{Tea}/sell", "{}");
        Assert.Single(await ListAsync("Site1", "operations"));
        if (by is null) Sites.Gone = static site => site == "Site2" ? [] : ["Site2"];
        else Assert.True(await RemoveSiteAsync("Site2", by));
        await Sites.PassAsync(15_000);
        await CrashAsync("Site1");
        await StartAsync("Site1");
        Assert.Empty(await ListAsync("Site1", "operations"));
        await SucceedsAsync(by is null ? AddAsync(Tea, "Site3") : RemoveAsync("Site2"));
        await SucceedsAsync(ModeAsync("&"));
    }

    [Fact]
    public async Task A_site_that_is_still_heard_by_a_member_stays()
    {
        await CreateAsync("&~");
        Sites.Hears = static (one, other) => (one, other) is not (("Site1", "Site3") or ("Site3", "Site1"));
        Assert.False(await RemoveSiteAsync("Site3", "Site1"));
        await SetPriceAsync("Site1", 2);
        await BecomesAsync("price", "2 2 2");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_site_that_comes_back_gets_the_present_state_and_brings_nothing_deleted(bool keepsData)
    {
        await CreateAsync("&~");
        var cup = await CreateAsync("&~", title: "cup");
        Cut("Site3");
        await AskAsync("Site3", "PATCH", cup, "{'price':5}");
        Assert.True(await RemoveSiteAsync("Site3", "Site1"));
        await AskAsync("Site1", "DELETE", cup, "");
        await AskAsync("Site1", "POST", $"{Tea}/sell", "{}");
        await SetPriceAsync("Site2", 2);
        await BecomesAsync("price", "2 2 1");
        await CrashAsync("Site3");
        if (!keepsData) (Sites["Site3"].Table, Sites["Site3"].MergeLog) = (new(), null);
        await StartAsync("Site3");
        Cut("Site3", isCut: false);
        await BecomesAsync("price", "2 2 1");
        if (keepsData) Assert.Contains("was removed", (await SetPriceAsync("Site3", 3, 503)).Content, StringComparison.Ordinal);

        await CreateAsync("&~", title: "pot");
        await BecomesAsync("price", "2 2 2");
        await BecomesAsync("stock", "999 999 999");
        Assert.Contains("pot", Shops["Site3"].Titles);
        Assert.DoesNotContain("cup", Shops["Site1"].Titles.Concat(Shops["Site2"].Titles));
        Assert.Equal("&~,&~ &~,&~ &~,&~", Operators());
        Assert.Equal(keepsData, (await ListAsync("Site1", "conflicts")).Any(one => one!["path"]!.ToString() == cup));
        await SetPriceAsync("Site3", 4);
        await BecomesAsync("price", "4 4 4");
    }

    [Fact]
    public async Task A_site_that_has_left_removes_no_other()
    {
        await CreateAsync("&~");
        Assert.Equal("", await Sites.WithTimeAsync(Sites["Site3"].Replication!.Administration.LeaveAsync()));
        Cut("Site3");
        Assert.False(await RemoveSiteAsync("Site1", by: "Site3"));
        Cut("Site3", isCut: false);
        await Sites.PassAsync(15_000);
        await SetPriceAsync("Site1", 2);
        await BecomesAsync("price", "2 2 1");
    }

    [Fact]
    public async Task A_site_leaves_only_when_another_has_its_changes()
    {
        await CreateAsync("&~");
        var administration = Sites["Site3"].Replication!.Administration;
        Cut("Site3");
        await SetPriceAsync("Site3", 2);
        Assert.Contains("all changes of Site3", await Sites.WithTimeAsync(administration.LeaveAsync()), StringComparison.Ordinal);
        Cut("Site3", isCut: false);
        Assert.Equal("", await Sites.WithTimeAsync(administration.LeaveAsync()));
        Cut("Site3");
        await BecomesAsync("price", "2 2 2");
        await SetPriceAsync("Site1", 3);
        await BecomesAsync("price", "3 3 2");
        Assert.Empty(await ListAsync("Site2", "operations"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_site_that_one_does_not_allow_is_cut_off_from_all_until_the_widening(bool forAllServices)
    {
        await CreateAsync("&~");
        var rules = ImmutableDictionary<string, string>.Empty.Add("Site2", "write");
        Sites["Site1"].Policy = forAllServices ? new() { Rules = rules }
            : new() { ServiceRules = SitePolicy.Open.ServiceRules.Add("shop", rules) };
        Assert.Contains("between Site2 and Site3", (await SetPriceAsync("Site2", 2)).Head, StringComparison.Ordinal);
        await SetPriceAsync("Site3", 3, 403);
        await AskAsync("Site1", "POST", $"{Tea}/sell", "{}");
        await BecomesAsync("price", "2 2 1");
        Assert.Equal("999 999 1000", Values("stock"));
        await FailsAsync(ModeAsync("&"), "CHEOPS_ALLOW", 403);

        Sites["Site1"].Policy = SitePolicy.Open;
        await BecomesAsync("price", "2 2 2");
        Assert.Equal("999 999 999", Values("stock"));
    }

    [Theory]
    [InlineData(false, "2 2 -")]
    [InlineData(true, "2 1 -")]
    public async Task A_site_that_allows_nobody_goes_on_and_the_other_may_keep_its_replica(bool releases, string prices)
    {
        await CreateAsync("&~", 2);
        Sites["Site1"].Policy = new() { Rules = ImmutableDictionary<string, string>.Empty };
        await SetPriceAsync("Site1", 2);
        await SetPriceAsync("Site2", 3, 403);
        if (releases) await SucceedsAsync(RemoveAsync("Site2", site: "Site2"));
        await CrashAsync("Site2");
        await StartAsync("Site2");
        await BecomesAsync("price", "2 1 -");
        Sites["Site1"].Policy = SitePolicy.Open;
        await BecomesAsync("price", prices);
    }

    private async Task<bool> RemoveSiteAsync(string site, string by) =>
        (bool)(await Sites.WithTimeAsync(CallAsync(by, $"removed-sites/{site}")))["done"]!;
}
