namespace Cheops.Tests.System.Fleets;

/// <summary>A note leaves an item, which is then deleted. One of the two is a fleet's, and the shop is busy for the note.</summary>
[Trait("Tier", "full")]
public sealed class OrderWithGroupsTests : Chain
{
    private const string Till = "fleet(till, kind=shop)", Note = "/v1/notes/n", Tea = "/v1/items/tea";

    [Theory]
    [InlineData("office & shop-1", Till)]
    [InlineData(Till, "office &~ shop-1")]
    public async Task ADeletionWaitsAtAShopForTheEarlierChange(string notes, string items)
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        Office.Settings["CHEOPS_ALLOW"] = "office=write,shop-1=write";
        await Office.EndAsync();
        await Office.StartAsync();
        await Office.SeesAsync(shop.Name, "up");
        await shop.SeesAsync(Office.Name, "up");
        await ExpectAsync(201, Office, "POST", "/v1/items", items, """{"name":"tea"}""");
        await ExpectAsync(201, Office, "POST", "/v1/notes", notes, """{"name":"n","item":"tea"}""");
        await UntilAsync("the shop has both", () => At(shop).Things.Count == 2);
        await RunAsync(Office, "fleets", "till", "--wait");

        At(shop).BusyFor = $"PATCH {Note}";
        await ExpectAsync(200, Office, "PATCH", Note, notes, """{"item":"mate"}""");
        await ExpectAsync(200, Office, "DELETE", Tea, items);
        var route = $"{shop.ApiUrl}/_cheops/v1/{(items == Till ? "fleets/till" : "operations")}";
        await Harness.Wait.UntilAsync(
            "the shop shows the wait",
            async () => (await shop.Api.GetStringAsync(route)).Contains("comes first", StringComparison.Ordinal),
            more: Logs);
        Assert.Contains(Tea, At(shop).Things.Keys);

        At(shop).BusyFor = null;
        await UntilAsync("the item is deleted", () => !At(shop).Things.ContainsKey(Tea));
        Assert.Equal("mate", At(shop)[Note, "item"]);
        Assert.Single(At(shop).Writes, "POST /v1/notes");
    }
}
