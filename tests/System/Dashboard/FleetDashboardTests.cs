using Cheops.Tests.System.Fleets;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Dashboard;

[Trait("Needs", "chromium")]
public sealed class FleetDashboardTests(DashboardSites browser) : Chain, IClassFixture<DashboardSites>
{
    [Fact]
    public async Task TheAuthorShowsEachWaveAndWhyACanaryHasFailed()
    {
        var line = await InviteShopsAsync();
        var (canary, shop) = (await JoinAsync("shop-1", line), await JoinAsync("shop-2", line));
        await RunAsync(Office, "sites", "label", "shop-1", "wave=1");
        At(canary).PriceMax = 10;
        await ExpectAsync(201, Office, "POST", "/v1/items", "fleet(till, kind=shop)", """{"name":"tea","price":50}""");

        await using var tab = await browser.OpenAsync("", $"{Office.ApiUrl}/");
        await tab.ShowsAsync(
            "[aria-label='Fleet till']", "1 halted 1 0 0 1 0 0", "last waiting 1 0 0 0 0 1", "shop-1 failed", "responded with 422");
        await using var atShop = await browser.OpenAsync("", $"{shop.ApiUrl}/");
        await atShop.ShowsAsync("[aria-label='Fleet till']", "written at office", "shop-2 waiting");
    }

    [Fact]
    public async Task TheAuthorShowsWhichShopHasWhichEditionAndTellsDownFromWaiting()
    {
        const string Card = "[aria-label='Fleet till']";
        var line = await InviteShopsAsync();
        var (canary, sleeper) = (await JoinAsync("shop-1", line), await JoinAsync("shop-2", line));
        await JoinAsync("shop-3", line);
        await RunAsync(Office, "sites", "label", "shop-1", "wave=1");
        await ExpectAsync(201, Office, "POST", "/v1/items", "fleet(till, kind=shop)", """{"name":"tea","price":1}""");
        await UntilFleetAsync(Office, "all shops have it", fleet => (int?)fleet["waves"]?[1]?["ready"] == 2);
        await using var tab = await browser.OpenAsync("", $"{Office.ApiUrl}/");
        await tab.ShowsAsync(Card, "1 stable", "3 0 shop-1, shop-2, shop-3");

        await sleeper.KillAsync();
        await RunAsync(Office, "fleets", "set", "till", "--soak", "1h");
        await RunAsync(Office, "fleets", "pin", "till", "shop-3");
        (await Commands.RunAsync(
            ["env", "SUDO_USER=ann", Places.Cheops, "fleets", "override", "till", "/v1/items/tea", "price=2"], Office.Environment()))
            .Succeeded();
        await UntilAsync("the canary has its price", () => At(canary)["/v1/items/tea", "price"] == "2");
        await tab.ShowsAsync(
            Card, "1 open 1 1 0 0 0 0 0", "last waiting 2 0 0 0 0 1 1", "2 newest", "ann 1 0 shop-1", "1 stable", "2 1 shop-2, shop-3",
            "shop-3 waiting 1 pinned");

        await RunAsync(Office, "fleets", "proceed", "till");
        await tab.ShowsAsync(Card, "shop-2 down 1", "shop-3 waiting 1 pinned");
        tab.AssertClean();
    }
}
