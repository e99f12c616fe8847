using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>What editions cost the lines of a chain. Three shops are reachable, the author is not, and 60 % of the shops sleep.</summary>
public sealed class ThousandsTests(Xunit.Abstractions.ITestOutputHelper output)
{
    private const string Settings = "/api/v1/namespaces/till/configmaps/settings";

    private readonly FleetWorld _world = new(seed: 1);

    private WorldSite Office => _world.Sites["office"];

    [Theory]
    [InlineData(0)]
    [InlineData(500)]
    public void An_edition_passes_each_line_once(int overrides) =>
        _world.Simulator.Run(() => LiveAsync(30, overrides, atAuthorMax: 500_000), TimeSpan.FromHours(1));

    [Fact]
    public void So_it_does_where_every_site_is_an_admin() =>
        _world.Simulator.Run(() => LiveAsync(30, overrides: 500, atAuthorMax: 500_000, areAdmins: true), TimeSpan.FromHours(1));

    [Fact]
    [Trait("Tier", "long")]
    public void So_it_does_with_thousands_of_shops() =>
        _world.Simulator.Run(() => LiveAsync(2_000, overrides: 500, atAuthorMax: 2_500_000), TimeSpan.FromHours(1));

    private async Task LiveAsync(int count, int overrides, int atAuthorMax, bool areAdmins = false)
    {
        _world.Add("office", isAdmin: true).Start();
        _world.SharedLabels = Office.Labels;
        WorldSite[] shops = [.. Enumerable.Range(0, count - 1).Select(at => _world.Add($"shop-{at:0000}", areAdmins, isReachable: at < 3))];
        Office.Labels.Sign(shops.Index().ToDictionary(one => one.Item.Name, one => Labels.Parse(WaveOf(one.Index, count))!));
        Office.Commands.Site.Found(FleetWorld.FleetName, "shop", FleetWorld.Sought);
        for (var at = 0; at < 200; at++) await Office.Service.WriteAsync($"/v1/items/item-{at}", Encoding.UTF8.GetBytes($"price {at}"));
        await Office.Service.WriteAsync(Settings, [.. """{"store":"0000"}"""u8]);
        if (overrides > 0) await OverrideAsync(Enumerable.Range(0, overrides));
        await WakeAsync(shops);

        var sleepers = shops[^(count * 6 / 10)..];
        foreach (var shop in sleepers) shop.Kill();
        for (var edition = 0; edition < 3; edition++)
        {
            await CountAsync($"100 kB, edition {edition + 1}", shops[..^sleepers.Length], 140_000, atAuthorMax, WriteLargeAsync);
        }

        await CountAsync("waking after three editions", sleepers, 140_000, atAuthorMax, () => Task.CompletedTask);
        await CountAsync("one price", shops, 20_000, atAuthorMax, () => Office.Service.WriteAsync("/v1/items/item-7", [.. "price 1"u8]));
        await CountAsync("one override", shops, 20_000, atAuthorMax, () => OverrideAsync([7], first: 9_000));
        Assert.Equal("""{"store":"9007"}"""u8.ToArray(), shops[7].Things[Settings]);
        Assert.Equal(0, _world.LinksOpened);
        Assert.Empty(_world.Broken);
    }

    private async Task OverrideAsync(IEnumerable<int> shops, int first = 1_000)
    {
        var all = shops.Select(
            at => new OverrideInfo { Resource = Settings, Site = $"shop-{at:0000}", Field = "store", Value = $"\"{first + at}\"" });
        await Office.Commands.Changes.RunAsync(FleetWorld.FleetName, "override", new() { Overrides = [.. all] });
    }

    private static string WaveOf(int shop, int count) =>
        shop is 3 or 4 ? "kind=shop,wave=1" : shop > 4 && shop < 5 + (count / 10) ? "kind=shop,wave=2" : "kind=shop";

    private async Task WriteLargeAsync()
    {
        for (var at = 100; at < 110; at++)
        {
            var content = new byte[10_000];
            _world.Random.NextBytes(content.AsSpan(1));
            await Office.Service.WriteAsync($"/v1/items/item-{at}", content);
        }
    }

    private async Task CountAsync(string what, WorldSite[] shops, int atShopMax, int atAuthorMax, Func<Task> write)
    {
        foreach (var site in _world.Sites.Values) site.Bytes = 0;
        await write();
        await WakeAsync(shops);

        var atShop = shops.Where(shop => !shop.IsReachable).Max(shop => shop.Bytes);
        var served = _world.Sites.Values.Where(site => site.IsReachable).Sum(site => site.Bytes) / shops.Length;
        output.WriteLine($"{what}: {Office.Bytes / 1000} kB at the author, {atShop / 1000} at a shop, {served / 1000} for each served");
        Assert.InRange(Office.Bytes, 1, atAuthorMax);
        Assert.InRange(atShop, 1, atShopMax);
        Assert.InRange(served, 1, 160_000);
    }

    private async Task WakeAsync(WorldSite[] shops)
    {
        foreach (var shop in shops) shop.Start();
        await _world.RunAsync(300, IsDone);
        Assert.True(IsDone(), string.Join('\n', _world.Log.TakeLast(20)));
        await _world.RunAsync(5);

        bool IsDone() => Office.Fleet is { Author: { HasUnsigned: false } author, Head: { IsStable: true } head }
            && author.Waves.Sites(head).TrueForAll(site => site.State == FollowState.Ready || !_world.Sites[site.Name].IsOn);
    }
}
