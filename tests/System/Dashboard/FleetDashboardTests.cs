using Cheops.Tests.System.Fleets;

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
}
