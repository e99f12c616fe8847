namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>What a site had before a create adopted it gets changes, and outlives a deletion until a person confirms it.</summary>
public sealed class AdoptedResourceTests : CheckedShops
{
    public AdoptedResourceTests() => At("Site2").Items["tea"] = Parse("{'price':7,'note':'green'}");

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&&", "Site1")]
    [InlineData("&~", "Site1")]
    [InlineData("&~", "Site2")]
    public async Task A_deletion_leaves_it(string by, string deletedAt)
    {
        var made = await CreateAsync(by);
        Assert.Contains(
            Sites["Site2"].Warnings.Where(_ => by == "&~").Append(made.Warnings),
            warning => warning.Contains("Site2 had tea before", StringComparison.Ordinal));
        await SendAsync("PATCH", Tea, "{'price':8}");
        Assert.Equal("8 8 8", Prices());

        Assert.Equal(204, PairOfSites.StatusOf(await SendAsync("DELETE", Tea, site: deletedAt)));
        await Sites.PassAsync(RoundMs);
        Assert.Equal("- 8 -", Prices());
        AssertFindings("");

        // It is the site's own again.
        await SendAsync("DELETE", Tea, site: "Site2");
        Assert.Equal("- - -", Prices());
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_deletion_reaches_it_once_it_is_confirmed(string by)
    {
        await CreateAsync(by);
        await SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Tea)}/confirm", site: "Site2"));
        await SendAsync("DELETE", Tea);
        Assert.Equal("- - -", Prices());
    }

    [Fact]
    public async Task The_mark_outlives_a_crash_and_a_repair()
    {
        await CreateAsync();
        At("Site2").Items["tea"]["price"] = 9;
        await SucceedsAsync(RepairAsync(Tea));
        await CrashAsync("Site2");
        await StartAsync("Site2");
        await Sites.PassAsync(10_000);
        await SendAsync("DELETE", Tea);
        Assert.Equal("- 7 -", Prices());
    }
}
