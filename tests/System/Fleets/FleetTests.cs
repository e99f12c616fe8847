using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary>Fleets of a plain REST service.</summary>
[Trait("Tier", "full")]
public sealed class FleetTests : Chain
{
    private const string Founding = "fleet(till, kind=shop)", Till = "fleet(till)", Tea = "/v1/items/tea";

    [Fact]
    public async Task SleepersAndNewcomersGetTheStateFromANeighbour()
    {
        var line = await InviteShopsAsync();
        var made =
            await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1,"until":"2030-01-01T00:00:00Z"}""");
        Assert.Contains("cheops fleets till --wait", made, StringComparison.Ordinal);
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"milk","note":"secret-recipe"}""");
        var order = JsonNode.Parse((await ExpectAsync(201, Office, "POST", "/v1/orders", Till, """{"count":1}""")).Split('\n')[0])!["id"];
        var (awake, sleeper) = (await JoinAsync("shop-1", line), await JoinAsync("shop-2", line));
        await UntilAsync("both shops have all", () => At(awake).Things.Count == 3 && At(sleeper).Things.Count == 3);

        await sleeper.KillAsync();
        await ExpectAsync(200, Office, "PATCH", Tea, Till, """{"price":2}""");
        await ExpectAsync(200, Office, "PATCH", Tea, Till, """{"until":"2031-01-01T00:00:00Z"}""");
        await ExpectAsync(200, Office, "PATCH", $"/v1/orders/{order}", Till, """{"count":5}""");
        await ExpectAsync(200, Office, "DELETE", "/v1/items/milk", Till);
        Assert.Matches(@"last +passed +2 +1 +0 +0 +0 +0 +1", await RunAsync(Office, "fleets", "till", "--wait"));

        await Office.KillAsync();
        await sleeper.StartAsync();
        await UntilAsync("the sleeper has caught up", () => At(sleeper).Things.Count == 2);
        Assert.Equal(("2", "2031-01-01T00:00:00Z"), (At(sleeper)[Tea, "price"], At(sleeper)[Tea, "until"]));
        Assert.Equal("5", At(sleeper)["/v1/orders/201", "count"]);
        Assert.False(UsersFile.IsInClearAt(sleeper, "secret-recipe"));

        await Office.StartAsync();
        await UntilFleetAsync(Office, "the author hears of the sleeper", fleet => (int?)fleet["waves"]?[0]?["ready"] == 2);
        await ExpectAsync(200, Office, "PATCH", $"/v1/orders/{order}", Till, """{"count":6}""");
        await UntilAsync("the author goes on after its start", () => At(awake)["/v1/orders/101", "count"] == "6");
    }

    [Fact]
    public async Task EachOtherWayToAFleetsResourceIsRefusedOrIsTheSitesOwn()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        var spare = await JoinAsync("spare", await RunAsync(Office, "invite", "spare"));
        await ExpectAsync(422, Office, "POST", "/v1/items", Till, """{"name":"tea"}""");
        await ExpectAsync(404, Office, "PATCH", Tea, "fleet(till, kind=wrong)", """{"price":1}""");
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1,"stock":1}""");
        await UntilAsync("the shop has it", () => At(shop)[Tea, "price"] == "1");

        await ExpectAsync(409, Office, "PATCH", Tea, "fleet(till, kind=other)", """{"price":9}""");
        await ExpectAsync(409, Office, "PATCH", Tea, "fleet(other, kind=shop)", """{"price":9}""");
        Assert.Contains(
            "at office, the author", await ExpectAsync(403, shop, "PATCH", Tea, Till, """{"price":9}"""), StringComparison.Ordinal);
        foreach (var (site, scope) in new[] { (Office, null), (shop, null), (shop, "here"), (spare, "shop-1"), (Office, "office & spare") })
            Assert.Matches("(?s)fleet-refused.*till", await ExpectAsync(409, site, "PATCH", Tea, scope, """{"price":9}"""));
        await ExpectAsync(409, shop, "DELETE", Tea, null);
        await ExpectAsync(409, shop, "DELETE", "/v1/items", null);
        await ExpectAsync(404, spare, "GET", Tea, null);

        // Another admin's requests go to the author. A shop's own field outlives an edition.
        await ExpectAsync(200, Office, "PATCH", Tea, "only(shop-1)", """{"stock":7}""");
        await ExpectAsync(200, spare, "PATCH", Tea, Till, """{"price":2,"stock":2}""");
        Assert.Contains("\"price\":2", await ExpectAsync(200, spare, "GET", Tea, Till), StringComparison.Ordinal);
        Assert.Contains("edition 2: stable", await RunAsync(spare, "fleets", "till", "--wait"), StringComparison.Ordinal);
        Assert.Equal(("2", "7"), (At(shop)[Tea, "price"], At(shop)[Tea, "stock"]));
        Assert.Empty(At(spare).Things);

        // A reset brings the latest common value, also if that is all that has changed, and the author has a value of its own.
        await ExpectAsync(200, Office, "PATCH", Tea, "only(office)", """{"stock":8}""");
        await ExpectAsync(200, Office, "PATCH", Tea, Till, """{"stock":3}""");
        await RunAsync(Office, "fleets", "till", "--wait");
        await RunAsync(shop, "replicants", "reset", Tea);
        Assert.Equal(("8", "3"), (At(Office)[Tea, "stock"], At(shop)[Tea, "stock"]));

        // Labels never delete, and a site that returns is overwritten.
        await RunAsync(Office, "sites", "label", "shop-1", "kind=");
        await Wait.UntilAsync(
            "the shop may change it", async () => (await SendAsync(shop, "PATCH", Tea, null, """{"price":5}""")).Status == 200);
        await RunAsync(Office, "sites", "label", "shop-1", "kind=shop");
        await UntilAsync("the shop follows again", () => At(shop)[Tea, "price"] == "2");

        await Office.KillAsync();
        await spare.SeesAsync("office", "down");
        Assert.Contains(
            "cheops fleets take till", await ExpectAsync(503, spare, "PATCH", Tea, Till, """{"price":3}"""), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ARestoredShopGetsItsOwnValueBack(bool losesService)
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1,"stock":1}""");
        await UntilFleetAsync(Office, "the shop has it", fleet => (int?)fleet["waves"]?[0]?["ready"] == 1);
        await ExpectAsync(200, Office, "PATCH", Tea, "only(shop-1)", """{"price":9}""");
        var backup = Path.Combine(shop.Directory, "shop.backup");
        await RunAsync(shop, "backup", backup);

        await shop.KillAsync();
        await ExpectAsync(200, Office, "PATCH", Tea, Till, """{"price":2,"stock":2}""");
        Directory.Delete(shop.Environment()["CHEOPS_DATA"], recursive: true);
        if (losesService) At(shop).Things.Clear();
        await RunAsync(shop, "restore", backup);
        await shop.StartAsync();
        if (!losesService)
        {
            // A backup has no record of a fleet's resources, so a person lets the fleet take over one that differs.
            // The shop may fail on the first edition before the second is signed, and then counts as not heard for a moment.
            await UntilFleetAsync(
                Office, "it fails on the second edition", fleet => (int?)fleet["edition"] == 2 && (int?)fleet["waves"]?[0]?["failed"] == 1);
            Assert.Contains("repair", await Office.FollowAdviceAsync("CheopsFleetSitesFailed"), StringComparison.Ordinal);
            await RunAsync(Office, "replicants", "repair", "--site", "shop-1");
        }

        await UntilAsync("the shop has both", () => (At(shop)[Tea, "price"], At(shop)[Tea, "stock"]) == ("9", "2"));

        // The common value is the edition's, and not the backup's.
        await RunAsync(shop, "replicants", "reset", Tea);
        Assert.Equal("2", At(shop)[Tea, "price"]);
    }

    [Fact]
    public async Task AShopThatFollowsAgainKeepsItsOwnValue()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1,"stock":1}""");
        await UntilFleetAsync(Office, "the shop has it", fleet => (int?)fleet["waves"]?[0]?["ready"] == 1);
        await ExpectAsync(200, Office, "PATCH", Tea, "only(shop-1)", """{"price":9}""");

        await RunAsync(Office, "sites", "label", "shop-1", "kind=closed");
        await Wait.UntilAsync("the tea is the shop's own", async () => (await shop.CheopsAsync("replicants", Tea)).ExitCode == 1);

        // The agent drops own fields without a replicant in its second sweep.
        await Task.Delay(TimeSpan.FromSeconds(12));
        await ExpectAsync(200, Office, "PATCH", Tea, Till, """{"price":2,"stock":2}""");
        await RunAsync(Office, "sites", "label", "shop-1", "kind=shop");
        await UntilAsync("the shop follows again", () => At(shop)[Tea, "stock"] == "2");
        await UntilAsync("the shop has its own price", () => At(shop)[Tea, "price"] == "9");
    }

    [Fact]
    public async Task ARemovedShopSaysThatItNoLongerFollows()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1}""");
        await UntilFleetAsync(Office, "the shop has it", fleet => (int?)fleet["waves"]?[0]?["ready"] == 1);
        Assert.DoesNotContain("fleet", await RunAsync(shop, "status"), StringComparison.Ordinal);

        await RunAsync(Office, "sites", "remove", "shop-1", "--force");
        await Wait.UntilAsync(
            "the first line says so",
            async () => (await shop.CheopsAsync("status")).Output.Contains("1 fleet no longer followed.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task AFailingCanaryHaltsAndWhatAShopHasOrLosesWaitsForARepair()
    {
        var line = await InviteShopsAsync();
        var (canary, shop) = (await JoinAsync("shop-1", line), await JoinAsync("shop-2", line));
        await RunAsync(Office, "sites", "label", "shop-1", "wave=1");
        await ExpectAsync(201, canary, "POST", "/v1/items", null, """{"name":"tea","price":99}""");
        await ExpectAsync(201, shop, "POST", "/v1/items", null, """{"name":"tea","price":1}""");
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1}""");

        var halted = await Office.CheopsAsync("fleets", "till", "--wait");
        Assert.True(halted.ExitCode == 1 && halted.Output.Contains("of that name, which differs in price", StringComparison.Ordinal),
            halted.All);
        Assert.Contains("differs in price", await Office.FollowAdviceAsync("CheopsFleetStopped"), StringComparison.Ordinal);
        Assert.Matches("till: in sync", await RunAsync(Office, "replicants", "repair", "--site", "shop-1"));
        await UntilFleetAsync(Office, "the roll-out goes on", fleet => (string?)fleet["state"] == "stable");
        Assert.Equal("1", At(canary)[Tea, "price"]);
        Assert.Single(At(shop).Writes);
        await Wait.UntilAsync("the alert ends", async () => !(await Office.AlertsAsync()).Contains("CheopsFleetStopped"));

        At(canary).PriceMax = 10;
        await ExpectAsync(200, Office, "PATCH", Tea, Till, """{"price":50}""");
        Assert.Matches(
            @"(?s)responded with 422: \[withheld\].*'cheops fleets till --site shop-1'",
            (await Office.CheopsAsync("fleets", "till", "--wait")).Output);
        Assert.Contains("422: too expensive", await RunAsync(Office, "fleets", "till", "--site", "shop-1"), StringComparison.Ordinal);
        Assert.Equal("1", At(shop)[Tea, "price"]);
        Assert.Contains("shop-1", await Office.FollowAdviceAsync("CheopsFleetSitesFailed"), StringComparison.Ordinal);
        await RunAsync(Office, "fleets", "proceed", "till");
        await UntilAsync("the last wave has it", () => At(shop)[Tea, "price"] == "50");
        Assert.Equal(1, (int)JsonNode.Parse(await RunAsync(shop, "replicants", "check", "-o", "json"))!["unlisted"]!);
        var incomplete = await canary.CheopsAsync("replicants", "check");
        Assert.True(incomplete.ExitCode == 1 && incomplete.Output.Contains("cheops fleets till", StringComparison.Ordinal), incomplete.All);

        // A start has the sweep look at once.
        await shop.EndAsync();
        At(shop).Things[Tea]["price"] = 3;
        await shop.StartAsync();
        await UntilFleetAsync(
            Office, "the author hears of the drift", fleet => $"{fleet["sites"]}".Contains("differs in price", StringComparison.Ordinal));
        Assert.Contains("differs in price", await Office.FollowAdviceAsync("CheopsFleetSitesDiffer"), StringComparison.Ordinal);
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"milk","price":1}""");
        At(canary).PriceMax = 99;
        await UntilAsync("the next edition mends it", () => At(shop)[Tea, "price"] == "50");
        await Wait.UntilAsync(
            "the alerts end",
            async () => !(await Office.AlertsAsync()).Any(static name => name.StartsWith("CheopsFleet", StringComparison.Ordinal)));
        await shop.EndAsync();
        At(shop).Things.Clear();
        shop.Settings["CHEOPS_DRIFT"] = "repair";
        await shop.StartAsync();
        await UntilAsync("the shop repairs itself", () => At(shop)[Tea, "price"] == "50");
    }

    [Fact]
    public async Task AnAuthorThatIsInvitedAgainFoundsNoSecondFleetAndTakesItsOwn()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        var spare = await JoinAsync("spare", await RunAsync(Office, "invite", "spare"));
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1}""");
        await RunAsync(spare, "fleets", "till", "--wait");

        await Office.KillAsync();
        Directory.Delete(Path.Combine(Office.Directory, "data"), recursive: true);
        await RunAsync(spare, "sites", "remove", "office", "--force");
        Office.Settings["CHEOPS_JOIN"] = await RunAsync(spare, "invite", "office");
        await Office.StartAsync();
        await Wait.UntilAsync(
            "the office hears of the fleet", async () => (await SendAsync(Office, "GET", Tea, Till)).Status == 503, more: Logs);
        Assert.Contains(
            "cheops fleets take till", await ExpectAsync(503, Office, "PATCH", Tea, Founding, """{"price":9}"""),
            StringComparison.Ordinal);

        Assert.Contains("continues from edition 1", await RunAsync(Office, "fleets", "take", "till"), StringComparison.Ordinal);
        await ExpectAsync(200, Office, "PATCH", Tea, Founding, """{"price":2}""");
        await UntilAsync("the shop follows", () => At(shop)[Tea, "price"] == "2");
    }

    [Fact]
    public async Task AFollowerActsByItsOwnLineForTheUserAndATakeKeepsLostWrites()
    {
        var profile = Path.Combine(Office.Directory, "shop.json");
        await File.WriteAllTextAsync(profile, """
            {"profile":"shop","services":{"shop":{"whoami":{"path":"/whoami","field":"name"},
             "resources":{"items":{"collection":"/v1/items","id":"name","idChosenBy":"client"}}}}}
            """);
        var (shop, spare) = (NewSite("shop-1", await InviteShopsAsync()), NewSite("spare", await RunAsync(Office, "invite", "spare")));
        foreach (var site in new[] { Office, shop, spare })
        {
            (site.Settings["CHEOPS_PROFILES"], At(site).Tokens) = (profile, new() { [$"token-of-{site.Name}"] = "ci" });
            site.Settings["CHEOPS_USERS"] = UsersFile.Write(site, site == shop ? "office:other Authorization: Bearer none" : LineOf(site));
        }

        await Office.EndAsync();
        await Office.StartAsync();
        await Task.WhenAll(JoinAsync(shop), JoinAsync(spare));
        await ExpectAsync(401, Office, "POST", "/v1/items", "fleet(till, kind=wrong)", """{"name":"tea"}""", "stolen");
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1}""", "token-of-office");
        Assert.Contains("CHEOPS_USERS at shop-1 has no line for office:ci", (await Office.CheopsAsync("fleets", "till", "--wait")).Output,
            StringComparison.Ordinal);

        shop.Reload("CHEOPS_USERS", UsersFile.Write(shop, LineOf(shop)));
        await UntilFleetAsync(spare, "the edition is stable", fleet => (string?)fleet["state"] == "stable");
        Assert.Equal("POST /v1/items ci", At(shop).Writes.Single());
        Assert.False(UsersFile.IsInClearAt(shop, "token-of-office"));

        // The author dies before it hears the result of a write, and finds that with the user's line.
        At(Office).BeforeResponse = request => request == "POST /v1/items" ? Office.KillAsync() : Task.CompletedTask;
        await Assert.ThrowsAsync<HttpRequestException>(
            () => SendAsync(Office, "POST", "/v1/items", Till, """{"name":"rice"}""", "token-of-office"));
        At(Office).BeforeResponse = null;
        await Office.StartAsync();
        await UntilAsync("the shop gets that write", () => At(shop).Things.ContainsKey("/v1/items/rice"));
        await UntilFleetAsync(spare, "its edition is stable", fleet => (int?)fleet["stable"] == 2);

        // The author acknowledges two writes, and is lost before it signs an edition.
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"milk"}""", "token-of-office");
        await ExpectAsync(200, Office, "PATCH", "/v1/items/rice", Till, """{"price":5}""", "token-of-office");
        await Office.KillAsync();
        await spare.SeesAsync("office", "down");
        Assert.Contains("continues from edition 2", await RunAsync(spare, "fleets", "take", "till"), StringComparison.Ordinal);
        await ExpectAsync(200, spare, "PATCH", "/v1/items/rice", Till, """{"later":1}""", "token-of-spare");
        await ExpectAsync(200, spare, "PATCH", Tea, Till, """{"price":2}""", "token-of-spare");
        await UntilAsync("the shop follows the new author", () => At(shop)[Tea, "price"] == "2");

        await Office.StartAsync();
        await Wait.UntilAsync("the lost writes are conflicts", async () => await Office.MetricAsync("cheops_conflicts") == 2, more: Logs);
        Assert.Contains("/v1/items/milk", await RunAsync(Office, "conflicts"), StringComparison.Ordinal);
        await RunAsync(Office, "conflicts", "restore", "--all");
        await UntilAsync("the shop gets the restored write", () => At(shop).Things.ContainsKey("/v1/items/milk"));
        await UntilAsync("the shop gets the restored price", () => At(shop)["/v1/items/rice", "price"] == "5");
        await UntilAsync("the later field is removed", () => new[] { spare, shop }.All(site => At(site)["/v1/items/rice", "later"] != "1"));
        Assert.Equal("no conflicts", await RunAsync(Office, "conflicts"));

        static string LineOf(Site site) => $"*:ci Authorization: Bearer token-of-{site.Name}";
    }
}
