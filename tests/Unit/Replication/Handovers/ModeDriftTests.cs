namespace Cheops.Tests.Unit.Replication.Handovers;

/// <summary>A replicant gets <c>&amp;&amp;</c> or <c>&amp;~</c> only with equal replicas.</summary>
public sealed class ModeDriftTests : StockedSites
{
    [Theory]
    [InlineData("&", "&&", "Site3")]
    [InlineData("&", "&~", "Site3")]
    [InlineData("&", "&~", "Site1")]
    [InlineData("&~", "&&", "Site2")]
    [InlineData("&&", "&~", "Site3")]
    public async Task Replicas_that_differ_keep_their_operator_until_a_repair(string from, string to, string drifted)
    {
        await CreateAsync(from);
        Shops[drifted]["tea"]["price"] = 7;
        await FailsAsync(ModeAsync(to), $"{Simulation.Merging.MixedJudge.Differs} Site1 (price)");
        await Sites.PassAsync(2500);
        Assert.Equal($"{from} {from} {from}", Operators());

        await SucceedsAsync(RepairAsync(Tea));
        await SucceedsAsync(ModeAsync(to));
        Assert.Equal(($"{to} {to} {to}", drifted == "Site1" ? "7 7 7" : "1 1 1"), (Operators(), Values("price")));
    }

    [Fact]
    public async Task A_count_of_writes_is_no_difference()
    {
        await CreateAsync("&");
        foreach (var (at, site) in Names.Index()) Shops[site]["tea"]["version"] = at;
        await SucceedsAsync(ModeAsync("&~"));
    }

    [Fact]
    public async Task A_replica_that_is_gone_is_a_difference()
    {
        await CreateAsync("&");
        Shops["Site3"].Items.Clear();
        await FailsAsync(ModeAsync("&&"), "the replica at Site3 is missing");
    }

    [Fact]
    public async Task A_site_without_a_credential_changes_the_operator_and_says_that_it_has_not_compared()
    {
        await CreateAsync("&");
        Refuses = static (_, method) => method == "GET";
        var (status, told) = await ModeAsync("&&");
        Assert.Equal((200, "&& && &&"), (status, Operators()));
        Assert.Contains("were not compared", told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_replica_that_cannot_be_read_is_not_taken_for_equal()
    {
        await CreateAsync("&");
        Refuses = static (site, method) => site == "Site3" && method == "GET";
        await FailsAsync(ModeAsync("&&"), "cannot be compared");
        await SetPriceAsync("Site2", 2);
        await SucceedsAsync(ModeAsync("&&", more: "&force=1"));
    }

    [Theory]
    [InlineData("&&", "&", "")]
    [InlineData("&~", "&", "")]
    [InlineData("&", "&~", "&force=1")]
    public async Task A_difference_stays_visible_where_it_is_no_obstacle(string from, string to, string more)
    {
        await CreateAsync(from);
        Shops["Site3"]["tea"]["price"] = 7;
        await SucceedsAsync(ModeAsync(to, more: more));

        // The command returns while an operation may still wait at another site, which a check shows as "behind".
        await Sites.PassAsync(500);
        Assert.Equal(($"{to} {to} {to}", "Site3 differs price"), (Operators(), await CheckAsync()));
    }
}
