using Cheops.Proto;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A dry run whose scope names several sites answers for all of them, and changes none.</summary>
public sealed class DryRunTests : TwoClusters
{
    private const string Change = """{"data":{"of":"one"}}""";

    [Theory]
    [InlineData("&", false)]
    [InlineData("&", true)]
    [InlineData("&&", true)]
    [InlineData("&~", true)]
    public async Task It_shows_what_another_site_has_lost_or_changed(string by, bool isLost)
    {
        var scope = $"Scope: Site1 {by} Site2\r\n";
        foreach (var cluster in Clusters.Values) cluster.DryRunMethods = ["POST", "PATCH"];
        await StatusAsync("Site1", "POST", Maps, scope + Json, ConfigMaps.Object("web", "one"));
        await Sites.PassAsync(1_000);
        var equal = await AskAsync("Site1", "PATCH", $"{Web}?dryRun=All", scope + Merge, Change);
        Assert.Equal((200, null, false), (PairOfSites.StatusOf(equal), equal.Field("Warning"), equal.Content.Contains("differs")));

        if (isLost) Clusters["Site2"].Remove(Web);
        else Clusters["Site2"].Change("web", "other");
        var tried = await AskAsync("Site1", "PATCH", $"{Web}?dryRun=All", scope + Merge, """{"data":{"of":"tried"}}""");
        Assert.Contains("\"cheops.io/site\":\"differs at Site2\"", tried.Content, StringComparison.Ordinal);
        Assert.StartsWith("299 Site2", tried.Field("Warning"), StringComparison.Ordinal);
        Assert.Equal(("one", isLost ? null : "other"), Seen);
    }

    [Fact]
    public async Task A_create_is_refused_as_the_real_one_would_be()
    {
        foreach (var cluster in Clusters.Values) cluster.DryRunMethods = ["POST"];
        Assert.Equal("201", await StatusAsync("Site1", "POST", $"{Maps}?dryRun=All", Both + Json, ConfigMaps.Object("web", "one")));
        Assert.Equal((null, null), Seen);

        Clusters["Site2"].Replace("web", "own");
        var tried = await AskAsync("Site1", "POST", $"{Maps}?dryRun=All", Both + Json, ConfigMaps.Object("web", "one"));
        var real = await AskAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "one"));
        Assert.Equal((409, real.Content), (PairOfSites.StatusOf(tried), tried.Content));
    }

    [Fact]
    public async Task It_says_that_a_large_body_was_tried_at_one_site_only()
    {
        foreach (var cluster in Clusters.Values) cluster.DryRunMethods = ["POST"];
        var large = ConfigMaps.Object("web", new string('a', Bounds.BodyMemorySizeMax));
        var tried = await AskAsync("Site1", "POST", $"{Maps}?dryRun=All", Both + Json, large);
        Assert.Matches("^299 Site2 .*not tried.*256 KiB", tried.Field("Warning"));
    }

    [Fact]
    public async Task It_says_which_site_it_has_not_reached()
    {
        Sites.Down.Add("Site2");
        var tried = await AskAsync("Site1", "POST", $"{Maps}?dryRun=All", Both + Json, ConfigMaps.Object("web", "one"));
        Assert.StartsWith("299 Site2", tried.Field("Warning"), StringComparison.Ordinal);
    }
}
