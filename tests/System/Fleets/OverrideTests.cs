using System.Text;

namespace Cheops.Tests.System.Fleets;

/// <summary>The commands for a fleet's values and settings, and what becomes of a shop's own fields.</summary>
[Trait("Tier", "full")]
public sealed class OverrideTests : Chain
{
    private const string Founding = "fleet(till, kind=shop)", Till = "fleet(till)", Tea = "/v1/items/tea", Milk = "/v1/items/milk";

    [Fact]
    public async Task ASecondAdminSiteRunsAFleetFromItsOverridesToItsDeletion()
    {
        var line = await InviteShopsAsync();
        var (big, small) = (await JoinAsync("shop-1", line), await JoinAsync("shop-2", line));
        var spare = await JoinAsync("spare", await RunAsync(Office, "invite", "spare"));
        await RunAsync(Office, "sites", "label", "shop-1", "size=big");
        await RunAsync(Office, "fleets", "set", "till", "--service", "shop", "--labels", "kind=shop");

        // As an editor of Windows saves it.
        var file = Path.Combine(spare.Directory, "overrides.json");
        await File.WriteAllTextAsync(
            file,
            """
            [{"resource": "/v1/items/tea", "field": "sign", "value": "Thé at ${site} for $${price}"},
             {"resource": "/v1/items/tea", "field": "price", "value": 2, "labels": "kind=shop"},
             {"resource": "/v1/items/tea", "field": "price", "value": 3, "labels": "kind=shop,size=big"},
             {"resource": "/v1/items/tea", "field": "stock", "value": 7, "site": "shop-2"}]
            """.ReplaceLineEndings("\r\n"),
            new UTF8Encoding(encoderShouldEmitUTF8Identifier: true));
        Assert.Contains("4 overrides set", await RunAsync(spare, "fleets", "override", "till", "--file", file), StringComparison.Ordinal);
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"tea","price":1,"stock":1}""");
        await RunAsync(spare, "fleets", "till", "--wait");
        Assert.Equal(["1 1 ", "3 1 Thé at shop-1 for ${price}", "2 7 Thé at shop-2 for ${price}"], Teas());
        Assert.Matches($"{Tea} +shop-2 +stock +replaced +7", await RunAsync(big, "fleets", "override", "till"));
        (await big.CheopsAsync("fleets", "override", "till", Tea, "price=0")).Failed(1, "CHEOPS_ADMINS");

        Assert.Contains("for 2 sites", await RunAsync(spare, "fleets", "set", "till", "--at-once", "1"), StringComparison.Ordinal);
        await RunAsync(spare, "fleets", "pin", "till", "shop-2");
        await RunAsync(spare, "fleets", "pause", "till");
        Assert.Contains("fleets resume till", await ExpectAsync(200, spare, "PATCH", Tea, Till, """{"stock":2,"note":"new"}"""),
            StringComparison.Ordinal);
        await UntilFleetAsync(Office, "the edition is paused", fleet => (string?)fleet["state"] == "paused");
        await RunAsync(spare, "fleets", "resume", "till");
        Assert.Matches(@"shop-2 +waiting +\d+ +pinned", await RunAsync(spare, "fleets", "till", "--wait"));
        Assert.Equal(("new", null), (At(big)[Tea, "note"], At(small)[Tea, "note"]));
        await RunAsync(spare, "fleets", "unpin", "till", "shop-2");
        await UntilAsync("the shop follows again", () => At(small)[Tea, "note"] == "new");

        (await spare.CheopsAsync("fleets", "delete", "till")).Failed(2, "--keep", "--remove");
        await RunAsync(spare, "fleets", "delete", "till", "--keep");
        await RunAsync(spare, "fleets", "till", "--wait");
        Assert.Equal(["1 2 ", "3 2 Thé at shop-1 for ${price}", "2 7 Thé at shop-2 for ${price}"], Teas());
        foreach (var site in new[] { Office, big, small }) await ExpectAsync(200, site, "PATCH", Tea, null, """{"price":9}""");
        Assert.Equal("no fleets", await RunAsync(Office, "fleets"));

        string[] Teas() =>
            [.. new[] { Office, big, small }.Select(At).Select(at => $"{at[Tea, "price"]} {at[Tea, "stock"]} {at[Tea, "sign"]}")];
    }

    [Fact]
    public async Task AFleetWithAMistakenLabelHasArrivedNowhereAndFreesItsName()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await ExpectAsync(201, Office, "POST", "/v1/items", "fleet(till, kind=shops)", """{"name":"tea"}""");
        var waited = await Office.CheopsAsync("fleets", "till", "--wait");
        Assert.True(waited.ExitCode == 1 && waited.Output.Contains("no site has kind=shops", StringComparison.Ordinal), waited.All);
        await ExpectAsync(200, Office, "DELETE", Tea, Till);
        Assert.Contains("cheops fleets delete till", await ExpectAsync(409, Office, "POST", "/v1/items", Founding, """{"name":"milk"}"""),
            StringComparison.Ordinal);

        await RunAsync(Office, "fleets", "delete", "till");
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"milk"}""");
        await RunAsync(Office, "fleets", "till", "--wait");
        Assert.Equal([Milk], At(shop).Things.Keys);
    }

    [Fact]
    public async Task AnOwnFieldThatHidesAChangeDiffersUntilItIsResetOrWrittenAgain()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await ExpectAsync(201, Office, "POST", "/v1/items", Founding, """{"name":"tea","price":1,"stock":1}""");
        await RunAsync(Office, "fleets", "till", "--wait");
        await ExpectAsync(200, Office, "PATCH", Tea, "only(shop-1)", """{"price":9}""");
        await ExpectAsync(200, Office, "PATCH", Tea, Till, """{"stock":2}""");
        Assert.Matches("last +passed +1 +1 +0 +0 +0", await RunAsync(Office, "fleets", "till", "--wait"));

        await HideAsync(price: 2);
        await ExpectAsync(200, Office, "PATCH", Tea, "only(shop-1)", """{"price":9}""");
        await UntilFleetAsync(Office, "the own price is accepted", fleet => (int?)fleet["waves"]?[0]?["ready"] == 1);
        Assert.Equal("9", At(shop)[Tea, "price"]);

        await HideAsync(price: 3);
        await RunAsync(shop, "replicants", "reset", Tea);
        await UntilFleetAsync(Office, "the shop has the fleet's price", fleet => (int?)fleet["waves"]?[0]?["ready"] == 1);
        Assert.Equal("3", At(shop)[Tea, "price"]);

        async Task HideAsync(int price)
        {
            await ExpectAsync(200, Office, "PATCH", Tea, Till, $$"""{"price":{{price}}}""");
            await UntilFleetAsync(Office, $"the shop hides the price {price}", fleet => (int?)fleet["waves"]?[0]?["differs"] == 1);
            Assert.Matches(
                $@"shop-1 +differs +\d+ +{Tea} keeps its own price.*cheops replicants reset {Tea}",
                await RunAsync(Office, "fleets", "till"));
            Assert.Equal("9", At(shop)[Tea, "price"]);
        }
    }

    [Fact]
    public async Task TheStatusNamesANewBoxThatLacksItsPredecessorsLabelsAndOwnFields()
    {
        var line = await InviteShopsAsync();
        var old = await JoinAsync("shop-1", line);
        await RunAsync(Office, "sites", "label", "shop-1", "store=0042");
        await RunAsync(Office, "fleets", "set", "till", "--service", "shop", "--labels", "kind=shop");
        await RunAsync(Office, "fleets", "override", "till", Tea, "store=\"${labels.store}\"");
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"tea","store":"0000"}""");
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"milk","price":1}""");
        await RunAsync(Office, "fleets", "till", "--wait");
        await ExpectAsync(200, Office, "PATCH", Milk, "only(shop-1)", """{"price":9}""");

        // A report on a later edition has the own field too.
        await ExpectAsync(200, Office, "PATCH", Milk, Till, """{"stock":1}""");
        await RunAsync(Office, "fleets", "till", "--wait");
        await old.KillAsync();
        await RunAsync(Office, "sites", "remove", "shop-1", "--force");
        var box = await JoinAsync("shop-1", line);

        var fleet = await UntilFleetAsync(Office, "the new box has failed", fleet => (int?)fleet["waves"]?[0]?["failed"] == 1);
        Assert.Matches($"{Tea}.*store", (string?)fleet["sites"]![0]!["detail"]);
        Assert.Equal([Milk], At(box).Things.Keys);
        var status = await Office.CheopsAsync("status");
        Assert.True(status.ExitCode == 1, status.All);
        Assert.Matches(@"(?s)shop-1\s.*cheops\s+sites\s+label\s+shop-1\s+store=0042", status.Output);

        // The status has only the oldest incident.
        Assert.Matches(
            $@"(?s)shop-1\s+lacks\s+its\s+predecessor's\s+own\s+fields.*price\s+of\s+{Milk}",
            (await Office.CheopsAsync("incidents")).Output);

        await RunAsync(Office, "sites", "label", "shop-1", "store=0042");
        await UntilFleetAsync(Office, "the new box is ready", fleet => (int?)fleet["waves"]?[0]?["ready"] == 1);
        Assert.Equal("0042", At(box)[Tea, "store"]);
    }
}
