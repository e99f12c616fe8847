using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary>A create is interrupted, at a service that chooses ids and has no profile.</summary>
[Trait("Tier", "full")]
public sealed class InterruptedCreateTests : Chain
{
    private const string Till = "fleet(till, kind=shop)";

    [Theory]
    [InlineData("POST /v1/orders")]
    [InlineData("GET /v1/orders/101")]
    public async Task TheCreateMakesOneResourceThoughTheAuthorChangesItAndTheShopLeavesAndReturns(string lastRequest)
    {
        var shop = await KilledAtAsync(lastRequest);
        await ExpectAsync(200, Office, "PATCH", "/v1/orders/1", Till, """{"count":5}""");
        await RunAsync(Office, "sites", "label", "shop-1", "kind=depot");
        await UntilFleetAsync(Office, "the change is signed", fleet => (int?)fleet["edition"] == 2);

        // The service does not respond yet, so the shop cannot look for the order before it stops matching.
        At(shop).IsBusy = true;
        await shop.StartAsync();
        await UntilFleetAsync(shop, "the shop has left", fleet => (int?)fleet["edition"] == 2 && fleet["here"] is null);
        await Wait.UntilAsync("the shop has dropped its editions", () => ObjectsAt(shop).Length <= 1, more: Logs);
        At(shop).IsBusy = false;
        await RunAsync(Office, "sites", "label", "shop-1", "kind=shop");

        await UntilFleetAsync(
            shop, "the shop has the change", fleet => fleet["here"] is { } here && $"{here["state"]} {here["edition"]}" == "ready 2");
        Assert.Equal("5", At(shop)["/v1/orders/101", "count"]);
        Assert.Equal(["/v1/orders/101"], At(shop).Things.Keys);
    }

    [Fact]
    public async Task AShopThatHasLostTheFileOfItsCreateWarnsOfADuplicate()
    {
        var shop = await KilledAtAsync("POST /v1/orders");
        await ExpectAsync(200, Office, "PATCH", "/v1/orders/1", Till, """{"count":5}""");
        await UntilFleetAsync(Office, "the change is signed", fleet => (int?)fleet["edition"] == 2);
        foreach (var file in ObjectsAt(shop)) await File.WriteAllTextAsync(file, "damaged");
        await shop.StartAsync();

        await Wait.UntilAsync(
            "the shop has an incident",
            async () => (await shop.CheopsAsync("incidents")).Output.Contains("may exist twice at shop-1", StringComparison.Ordinal),
            more: Logs);
    }

    [Fact]
    public async Task AnAuthorThatCannotFindItsCreateSaysWhereToLook()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"tea"}""");
        At(Office).BeforeResponse = request => request == "POST /v1/orders" ? Office.KillAsync() : Task.CompletedTask;
        await Assert.ThrowsAsync<HttpRequestException>(() => SendAsync(Office, "POST", "/v1/orders", Till, """{"count":1}"""));
        await Office.StartAsync();
        await Wait.UntilAsync(
            "the office has an incident",
            async () => (await Office.CheopsAsync("incidents")).Output.Contains("new resource in /v1/orders", StringComparison.Ordinal),
            more: Logs);

        await ExpectAsync(200, Office, "PATCH", "/v1/orders/1", Till, """{"count":1}""");
        await UntilAsync("the shop gets it", () => At(shop)["/v1/orders/101", "count"] == "1");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AChangeThatTheServiceFinishesAfterARestartIsExecutedOnceAtEachSite(bool isAtAuthor)
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"tea","price":1}""");
        await UntilAsync("the shop has the item", () => At(shop)["/v1/items/tea", "price"] == "1");
        var site = isAtAuthor ? Office : shop;
        var killed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        At(site).BeforeEffect = async request =>
        {
            if (request.StartsWith("GET", StringComparison.Ordinal)) return;
            At(site).BeforeEffect = null;
            await site.KillAsync();
            killed.SetResult();

            // The service's own slowness, within the time that an agent allows it.
            await Task.Delay(TimeSpan.FromSeconds(4));
        };

        await Record.ExceptionAsync(() => SendAsync(Office, "PATCH", "/v1/items/tea", Till, """{"price":2}"""));
        await UntilAsync("the agent is off", () => killed.Task.IsCompleted);
        await site.StartAsync();
        await UntilFleetAsync(
            shop, "the shop has the change", fleet => fleet["here"] is { } here && $"{here["state"]} {here["edition"]}" == "ready 2");
        Assert.Equal("2", At(shop)["/v1/items/tea", "price"]);
        Assert.Equal(2, At(site).Writes.Count);
    }

    // Returns a shop whose agent was killed between the effect of a request for a new order and its response.
    private async Task<Site> KilledAtAsync(string lastRequest)
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        var killed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        At(shop).BeforeResponse = async request =>
        {
            if (request != lastRequest) return;
            At(shop).BeforeResponse = null;
            await shop.KillAsync();
            killed.SetResult();
        };
        await ExpectAsync(201, Office, "POST", "/v1/orders", Till, """{"count":1}""");
        await UntilAsync("the shop is off", () => killed.Task.IsCompleted);
        return shop;
    }

    private static string[] ObjectsAt(Site site) =>
        Directory.GetFiles(Path.Combine(site.Directory, "data", "fleets"), "o*", SearchOption.AllDirectories);
}
