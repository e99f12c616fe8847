using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary>A shop sleeps while a parent is emptied and deleted, and another gets its name and its children.</summary>
[Trait("Tier", "full")]
public sealed class EarlyDeletionTests : Chain
{
    private const string Till = "fleet(till, kind=shop)", Note = "/v1/notes/n";

    [Fact]
    public async Task AParentThatIsCreatedAgainIsChangedInPlace()
    {
        var shop = await SleeperAsync("/v1/items", """{"name":"tea","price":1,"discount":50}""", """{"name":"n","item":"tea"}""");
        await ExpectAsync(200, Office, "PATCH", Note, Till, """{"item":null}""");
        await ExpectAsync(200, Office, "DELETE", "/v1/items/tea", Till);
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"tea","price":2}""");
        await ExpectAsync(200, Office, "PATCH", Note, Till, """{"item":"tea"}""");
        await WakeAsync(shop, "ready");

        Assert.Equal(("2", "tea"), (At(shop)["/v1/items/tea", "price"], At(shop)[Note, "item"]));
        Assert.Null(At(shop)["/v1/items/tea", "discount"]);
        Assert.DoesNotContain("DELETE /v1/items/tea", At(shop).Writes);
    }

    [Fact]
    public async Task AParentThatKeepsAUniqueNameFailsTheShopUntilTheNameIsAnother()
    {
        var shop = await SleeperAsync("/v1/orders", """{"code":"a"}""", """{"name":"n","order":"{id}"}""");
        var second = IdIn(await ExpectAsync(201, Office, "POST", "/v1/orders", Till, """{"code":"b"}"""));
        await ExpectAsync(200, Office, "PATCH", Note, Till, $$"""{"order":{{second}}}""");
        await ExpectAsync(200, Office, "DELETE", "/v1/orders/1", Till);
        await ExpectAsync(200, Office, "PATCH", "/v1/orders/2", Till, """{"code":"a"}""");
        Assert.Contains($"{Note} still depends on a deleted resource", await WakeAsync(shop, "failed"), StringComparison.Ordinal);

        foreach (var code in (string[])["b", "a"])
        {
            await ExpectAsync(200, Office, "PATCH", "/v1/orders/2", Till, $$"""{"code":"{{code}}"}""");
            await UntilAsync(
                $"the shop has one order, {code}", () => At(shop)["/v1/orders/102", "code"] == code && At(shop).Things.Count == 2);
        }

        Assert.Equal("102", At(shop)[Note, "order"]);
        Assert.Single(At(shop).Writes, "POST /v1/notes");
    }

    [Fact]
    public async Task AnEarlierChangeGoesBeforeADeletionThatFreesANameThoughTheProfileHasNoReference()
    {
        var shop = await SleeperAsync("/v1/orders", """{"code":"a"}""", """{"name":"n","order":101}""", hasReferences: false);
        await ExpectAsync(201, Office, "POST", "/v1/orders", Till, """{"code":"b"}""");
        await ExpectAsync(200, Office, "PATCH", Note, Till, """{"order":0}""");
        await ExpectAsync(200, Office, "DELETE", "/v1/orders/1", Till);
        await ExpectAsync(200, Office, "PATCH", "/v1/orders/2", Till, """{"code":"a"}""");
        await WakeAsync(shop, "ready");

        Assert.Equal("0", At(shop)[Note, "order"]);
        Assert.Single(At(shop).Writes, "POST /v1/notes");
    }

    [Fact]
    public async Task ADependentThatIsHiddenBeforeAndAfterADeletionStaysInTheFleet()
    {
        var shop = await SleeperAsync("/v1/items", """{"name":"tea"}""", """{"name":"n","item":"tea"}""");
        (At(Office).Things[Note]["item"], At(shop).Things[Note]["item"]) = ("other", "other");
        At(Office).ReadsRefused[Note] = 403;
        At(Office).BeforeResponse = request =>
        {
            if (request == "DELETE /v1/items/tea") At(Office).ReadsRefused[Note] = 404;
            return Task.CompletedTask;
        };

        var response = await ExpectAsync(200, Office, "DELETE", "/v1/items/tea", Till);
        Assert.Contains($"{Note} stays in the fleet", response, StringComparison.Ordinal);
        await shop.StartAsync();
        await UntilAsync("the shop deletes the parent", () => At(shop).Writes.Contains("DELETE /v1/items/tea"));
        Assert.DoesNotContain($"DELETE {Note}", At(shop).Writes);
    }

    private static string IdIn(string response) => $"{JsonNode.Parse(response.Split('\n')[0])!["id"]}";

    private async Task<Site> SleeperAsync(string parents, string parent, string child, bool hasReferences = true)
    {
        var profile = Path.Combine(Office.Directory, "notes.json");
        var references = """
            "order":{"resource":"orders","dependency":"reliance"},"item":{"resource":"items","dependency":"reliance"}
            """;
        await File.WriteAllTextAsync(profile, """
            {"profile":"shop","services":{"shop":{"resources":{
              "orders":{"collection":"/v1/orders"},
              "items":{"collection":"/v1/items","id":"name","idChosenBy":"client"},
              "notes":{"collection":"/v1/notes","id":"name","idChosenBy":"client","references":{REFERENCES}}}}}}
            """.Replace("REFERENCES", hasReferences ? references : "", StringComparison.Ordinal));
        var shop = NewSite("shop-1", await InviteShopsAsync());
        Office.Settings["CHEOPS_PROFILES"] = shop.Settings["CHEOPS_PROFILES"] = profile;
        await Office.EndAsync();
        await Office.StartAsync();
        await JoinAsync(shop);
        var id = IdIn(await ExpectAsync(201, Office, "POST", parents, Till, parent));
        await ExpectAsync(201, Office, "POST", "/v1/notes", Till, child.Replace("\"{id}\"", id, StringComparison.Ordinal));
        await RunAsync(Office, "fleets", "till", "--wait");
        await shop.KillAsync();
        return shop;
    }

    // Returns what the shop says of the newest edition.
    private async Task<string> WakeAsync(Site shop, string state)
    {
        var signed = await UntilFleetAsync(Office, "all is signed", fleet => (string?)fleet["state"] != "writing");
        await shop.StartAsync();
        var fleet = await UntilFleetAsync(
            shop, $"the shop is {state}", one => $"{one["here"]?["state"]} {one["here"]?["edition"]}" == $"{state} {signed["edition"]}");
        return (string)fleet["here"]!["detail"]!;
    }
}
