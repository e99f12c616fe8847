using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary><c>cheops sites remove --stolen</c>.</summary>
[Trait("Tier", "full")]
public sealed class StolenSiteTests : Chain
{
    private const string Vault = "/v1/items/vault", Till = "fleet(till)";

    private async Task<Site> InvitedAsync(Site inviter, Site site)
    {
        site.Settings["CHEOPS_JOIN"] = await RunAsync(inviter, "invite", site.Name);
        return await JoinAsync(site);
    }

    private Task UntilLabelsAsync(Site at, string of, string? labels) => Wait.UntilAsync(
        $"{at.Name} knows the labels of {of}",
        async () => (await at.SitesAsync()).TryGetValue(of, out var site)
            && (site.TryGetProperty("labels", out var known) ? known.GetString() : null) == labels,
        more: Logs);

    private Task UntilUnknownAsync(Site at, string site) =>
        Wait.UntilAsync($"{at.Name} has removed {site}", async () => !(await at.SitesAsync()).ContainsKey(site), more: Logs);

    private Task UntilUnlinkedAsync(Site at, string site) => Wait.UntilAsync(
        $"{at.Name} has no link to {site}",
        async () => $"{(await at.SitesAsync())[site].GetProperty("state")}" is "down" or "unknown",
        more: Logs);

    [Fact]
    public async Task AStolenAdminsLabelsBoxesAndFleetsEndEverywhere()
    {
        var spare = await InvitedAsync(Office, NewSite("spare"));
        var (sleeper, kiosk) = (await JoinAsync("shop-1", await InviteShopsAsync()), await InvitedAsync(Office, NewSite("kiosk")));
        var box = await InvitedAsync(spare, NewSite("box"));
        await ExpectAsync(201, spare, "POST", "/v1/items", "fleet(till, kind=shop)", """{"name":"vault","key":"old"}""");
        await ExpectAsync(201, Office, "POST", "/v1/items", "office & spare", """{"name":"ledger"}""");
        await ExpectAsync(201, Office, "POST", "/v1/items", "office &~ spare", """{"name":"merged"}""");
        await RunAsync(spare, "sites", "label", "kiosk", "box", "kind=shop");
        await UntilAsync("all have the secret", () => new[] { sleeper, kiosk, box }.All(site => At(site)[Vault, "key"] == "old"));
        await UntilLabelsAsync(Office, "kiosk", "kind=shop");
        await UntilLabelsAsync(sleeper, "kiosk", "kind=shop");
        await Task.WhenAll(sleeper.EndAsync(), spare.KillAsync());
        await Office.SeesAsync("shop-1", "down");

        var listed = await RunAsync(Office, "sites", "remove", "spare", "--stolen", "--dry-run");
        Assert.Matches(@"box +admission +key \w+, invited by spare +suspended\nbox +labels +kind=shop +suspended\nkiosk +labels", listed);
        (await Office.CheopsAsync("sites", "remove", "spare", "--stolen", "--keep", "bx")).Failed(2, "'bx' matches no site");
        (await kiosk.CheopsAsync("sites", "remove", "office", "--force")).Failed(1, "not an admin site");
        (await kiosk.CheopsAsync("sites", "remove", "office", "--stolen")).Failed(1, "not an admin site");
        Assert.Contains("spare", (await Office.SitesAsync()).Keys);

        var told = await RunAsync(Office, "sites", "remove", "spare", "--stolen");
        const string Parts = "(?s)takes the fleet till.*office & spare +removed.*Not confirmed yet: shop-1.*ledger.*vault.*CHEOPS_ADMINS";
        Assert.True(Regex.IsMatch(told, Parts), $"{told}\n{Logs()}");
        Assert.Contains("First repeat this command until every site has confirmed", told, StringComparison.Ordinal);
        await ExpectAsync(200, Office, "PATCH", Vault, Till, """{"key":"new"}""");
        await RunAsync(Office, "fleets", "proceed", "till");

        // The thief is back, and so is a shop that has heard nothing.
        await Task.WhenAll(sleeper.StartAsync(), spare.StartAsync());
        await UntilAsync("the shop has the new secret", () => At(sleeper)[Vault, "key"] == "new");
        await UntilUnknownAsync(sleeper, "spare");
        await UntilLabelsAsync(sleeper, "kiosk", null);
        await Task.WhenAll(UntilUnlinkedAsync(Office, "box"), UntilUnlinkedAsync(sleeper, "box"));
        Assert.Contains("box is suspended", await RunAsync(box, "sites"), StringComparison.Ordinal);
        Assert.All([kiosk, box, spare], site => Assert.Equal("old", At(site)[Vault, "key"]));

        // Without links, a newcomer would join its inviter again after 3 s.
        await Task.Delay(TimeSpan.FromSeconds(4));
        var again = JsonNode.Parse(await RunAsync(Office, "sites", "remove", "spare", "--stolen", "--keep", "*,!kiosk", "-o", "json"))!;
        Assert.Equal("kiosk shop-1", string.Join(' ', again["confirmed"]!.AsArray().Select(static one => $"{one}").Except(["box"])));
        Assert.Matches("(?s)ledger.*merged", $"{again["resources"]}");
        await UntilAsync("the kept box has the new secret", () => At(box)[Vault, "key"] == "new");
        await sleeper.SeesAsync("box", "up");
        Assert.Equal("old", At(kiosk)[Vault, "key"]);

        await spare.EndAsync();
        await InvitedAsync(Office, NewSite("spare"));
        (await Office.CheopsAsync("sites", "remove", "spare", "--stolen")).Failed(2, "a new machine has the name of the stolen spare");
        Assert.DoesNotMatch("No signatures show|follows it no further", told);
    }

    [Fact]
    public async Task AStolenShopsImageAdmitsNobodyAndASiteWithOtherAdminsIsNamed()
    {
        var line = await InviteShopsAsync();
        var (first, stubborn) = (await JoinAsync("shop-1", line), await JoinAsync("shop-2", line));

        // The thief joins anew, so that its box is the latest.
        await first.SeesAsync("shop-2", "up");
        await RunAsync(first, "leave");
        await first.EndAsync();
        await UntilUnknownAsync(Office, "shop-1");
        var stolen = await JoinAsync("shop-1", line);
        await stubborn.SeesAsync("shop-1", "up");
        stubborn.Reload("CHEOPS_ADMINS", "spare");
        await Wait.UntilAsync(
            "the office knows its admins", async () => (await Office.SitesAsync())["shop-2"].TryGetProperty("honoursThisSite", out _));

        var ran = await Office.CheopsAsync("sites", "remove", "shop-1", "--stolen");
        ran.Failed(1, "not shut out at shop-2");
        Assert.Matches("(?s)shop-2: its CHEOPS_ADMINS lacks office.*which office closes.*the latest first: shop-2", ran.Output);
        await stolen.EndAsync();
        var thief = NewSite("shop-3", line);
        await thief.StartAsync();
        await UntilAsync("the line is refused", () => thief.Log.Contains("closed after a restore or a theft", StringComparison.Ordinal));
        (await Office.CheopsAsync("invites", "reopen", "shop-*")).Failed(2, "a stolen site has the invitation");

        await Wait.UntilAsync(
            "shop-2 has heard of the theft",
            async () => (await stubborn.CheopsAsync("sites", "remove", "shop-1", "--stolen")).ExitCode == 0);
        Assert.Matches("Confirmed by 1 other site", await RunAsync(Office, "sites", "remove", "shop-1", "--stolen"));
    }

    [Fact]
    public async Task AStolenShopThatHasLostItsLabelStillKnowsItsFleet()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await ExpectAsync(201, Office, "POST", "/v1/items", "fleet(till, kind=shop)", """{"name":"vault","key":"old"}""");
        await UntilAsync("the shop has the secret", () => At(shop)[Vault, "key"] == "old");
        string[] dryRun = ["sites", "remove", "shop-1", "--stolen", "--dry-run"];
        await RunAsync(Office, "sites", "label", "shop-1", "kind=kiosk");
        Assert.Contains("With those it may have read: till", await RunAsync(Office, dryRun), StringComparison.Ordinal);
        await RunAsync(Office, "sites", "label", "shop-1", "kind=");
        Assert.Matches($"(?s){Vault}.*could read these fleets: till", await RunAsync(Office, dryRun));
    }

    [Fact]
    public async Task ANeighbourThatHangsIsNamedSinceItMayHaveTheLastEdition()
    {
        await InvitedAsync(Office, NewSite("spare"));
        var kiosk = await InvitedAsync(Office, NewSite("kiosk"));
        await Task.WhenAll(Office.SeesAsync("kiosk", "up"), Office.SeesAsync("spare", "up"));
        string[] dryRun = ["sites", "remove", "spare", "--stolen", "--dry-run"];
        await Wait.UntilAsync("all respond", async () => !(await RunAsync(Office, dryRun)).Contains("in time", StringComparison.Ordinal));

        kiosk.Agent.Signal(Daemon.SigStop);
        Assert.Contains("kiosk did not respond in time", await RunAsync(Office, dryRun), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Needs", "releases")]
    public async Task AReleasedSiteIsNamedAndStillLosesTheSiteAndItsLabels()
    {
        var (spare, old) = (await InvitedAsync(Office, NewSite("spare")), NewSite("old"));
        old.Program = [Releases.Executable(Releases.All[^1])];
        await InvitedAsync(Office, old);
        await RunAsync(spare, "sites", "label", "old", "kind=shop");
        await Task.WhenAll(UntilLabelsAsync(old, "old", "kind=shop"), UntilLabelsAsync(Office, "old", "kind=shop"));

        var ran = await Office.CheopsAsync("sites", "remove", "spare", "--stolen");
        ran.Failed(1, "not shut out at old");
        Assert.Contains("old: its agent is of an earlier release", ran.Output, StringComparison.Ordinal);
        await UntilUnknownAsync(old, "spare");
        await UntilLabelsAsync(old, "old", null);
    }

    [Fact]
    public async Task ASiteOfPeersIsNamedWithAllThatLinkIt()
    {
        await using var mesh = await Mesh.StartAsync(3, site => site.Services.Add(new("shop", At(Office).Url, 18080)));
        var ran = await mesh[1].CheopsAsync("sites", "remove", "Site3", "--stolen");
        ran.Failed(1, "not shut out at Site1, Site2");
        Assert.Contains("If it lists Site3 there, delete that", ran.Output, StringComparison.Ordinal);
    }
}
