using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary>One invitation for many boxes, labels, and the scopes that choose by them.</summary>
[Trait("Tier", "full")]
public sealed class LabelTests : Chain
{
    [Fact]
    public async Task OneLineLetsSoManyBoxesJoinAndNoneTakesAnothersName()
    {
        var open = NewSite("open");
        open.Settings.Remove("CHEOPS_ADMINS");
        await open.StartAsync();
        var refused = await open.CheopsAsync("invite", "shop-*", "--count", "5");
        Assert.Equal(2, refused.ExitCode);
        Assert.Contains("\nCHEOPS_ADMINS=open\nCHEOPS_ALLOW=open=write", refused.Error, StringComparison.Ordinal);

        var line = await RunAsync(Office, "invite", "s*", "--count", "3", "--label", "kind=shop");
        var first = await JoinAsync("shop-1", line);
        await RunAsync(Office, "sites", "label", "shop-1", "wave=1");
        var (admin, twin) = (NewSite("spare", line), NewSite("shop-1", line));
        await Task.WhenAll(admin.StartAsync(), twin.StartAsync());
        await UntilAsync(
            "an admin's name is refused", () => admin.Log.Contains("needs its own invitation", StringComparison.Ordinal));
        await UntilAsync(
            "a member's name is refused", () => twin.Log.Contains("a site called shop-1 already exists", StringComparison.Ordinal));
        await admin.EndAsync();

        // The box that waits for the name gets it, with the invitation's labels alone.
        await first.EndAsync();
        var removed = (await Office.CheopsAsync("sites", "remove", "shop-1", "--force")).Succeeded();
        Assert.Contains(
            "still open, so the machine can join again. Run: cheops invites withdraw 's*'", removed.Error, StringComparison.Ordinal);
        await twin.SeesAsync("office", "up");
        Assert.Equal("kind=shop", (await Office.SitesAsync())["shop-1"].GetProperty("labels").GetString());

        await Office.KillAsync();
        await Office.StartAsync();
        await JoinAsync("shop-2", line);
        Assert.Contains("used, 3 of 3 joined, kind=shop", await RunAsync(Office, "invites"), StringComparison.Ordinal);
        var late = NewSite("shop-3", line);
        await late.StartAsync();
        await UntilAsync("the fourth is refused", () => late.Log.Contains("reached its limit (--count 3)", StringComparison.Ordinal));

        late.Settings["CHEOPS_JOIN"] = await InviteShopsAsync();
        await RunAsync(Office, "invites", "withdraw", "shop-*");
        await late.StartAsync();
        await UntilAsync("a withdrawn line is refused", () => late.Agent.Log.Contains("was withdrawn", StringComparison.Ordinal));
    }

    [Fact]
    public async Task ScopesChooseSitesByTheLabelsThatOnlyAdminsGive()
    {
        var line = await InviteShopsAsync();
        var (north, south) = (await JoinAsync("shop-1", line), await JoinAsync("shop-2", line));
        Assert.Equal("shop-1: kind=shop,region=north", await RunAsync(Office, "sites", "label", "shop-1", "region=north"));
        await Wait.UntilAsync(
            "another shop hears the labels",
            async () => (await south.SitesAsync()).TryGetValue("shop-1", out var site)
                && $"{site}".Contains("region=north", StringComparison.Ordinal));

        Assert.Contains("cannot set labels", (await south.CheopsAsync("sites", "label", "shop-2", "region=north")).Error,
            StringComparison.Ordinal);
        (await Office.CheopsAsync("sites", "label", "shop-22", "a=b")).Failed(2, "'shop-2'");

        await ExpectAsync(201, north, "POST", "/v1/items", null, """{"name":"fish"}""");
        await ExpectAsync(201, south, "POST", "/v1/items", null, """{"name":"wine"}""");
        var listed = await ExpectAsync(200, Office, "GET", "/v1/items", "sites(region=north)");
        Assert.True(listed.Contains("fish", StringComparison.Ordinal) && !listed.Contains("wine", StringComparison.Ordinal), listed);
        Assert.Contains("wine", await ExpectAsync(200, Office, "GET", "/v1/items", "sites(kind=shop)"), StringComparison.Ordinal);
        await ExpectAsync(200, Office, "GET", "/v1/items/fish", "fastest(sites(kind=shop, region=north))");
        Assert.Matches("(?s)scope-not-possible.*region=east", await ExpectAsync(422, Office, "GET", "/v1/items", "sites(region=east)"));

        // A box that replaces another by name keeps that one's labels.
        await north.EndAsync();
        await RunAsync(Office, "sites", "remove", "shop-1", "--force");
        await JoinAsync("shop-1", await RunAsync(Office, "invite", "shop-1"));
        Assert.Equal("kind=shop,region=north", (await Office.SitesAsync())["shop-1"].GetProperty("labels").GetString());
    }
}
