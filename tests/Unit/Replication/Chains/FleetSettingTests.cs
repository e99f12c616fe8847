using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>What holds a roll-out back, and what does not, through whole agents.</summary>
public sealed class FleetSettingTests : CommandedChain
{
    [Fact]
    public async Task A_pause_outlasts_new_editions_and_the_newest_one_follows_the_resume()
    {
        await OpenAsync();
        Assert.Equal(2, (await RunAsync("pause")).Sites);
        foreach (var price in (int[])[6, 7])
        {
            Assert.Contains("fleets resume till", await WriteAsync(200, "PATCH", Tea, $"{{'price':{price}}}"), StringComparison.Ordinal);
            await Sites.PassAsync(10_000);
        }

        Assert.Equal((FleetInfo.Paused, "7 5 5"), (Fleet.State, Teas("price")));
        await RunAsync("resume");
        await RolledOutAsync();
        Assert.Equal("7 7 7", Teas("price"));
    }

    [Fact]
    public async Task A_pinned_site_keeps_its_edition_and_delays_no_wave()
    {
        await OpenAsync();
        await RunAsync("pin", new() { Sites = [Shop] });
        await WriteAsync(200, "PATCH", Tea, "{'price':6}");
        await UntilFleetAsync(Office, "the edition is stable", static fleet => fleet is { State: FleetInfo.IsStable, Stable: 2 });
        await Sites.PassAsync(10_000);

        Assert.Equal("6 5 6", Teas("price"));
        Assert.Equal((Shop, "pin", 1, false), Fleet.Sites!.Select(one => (one.Site, one.Waits, one.Edition, one.Down)).Single());
        Assert.Equal([$"2 stable {OtherShop}", $"1 was stable {Shop}"],
            Fleet.Editions!.Select(one => $"{one.Edition} {one.State} {one.Names.Single()}"));
        await RunAsync("unpin", new() { Sites = [Shop] });
        await RolledOutAsync();
        Assert.Equal("6 6 6", Teas("price"));
    }

    [Fact]
    public async Task Sites_begin_an_edition_when_their_window_opens()
    {
        await OpenAsync();
        var opens = Sites.Time.GetLocalNow().AddMinutes(2);
        await RunAsync("set", new() { Window = $"{opens:HH:mm}-{opens.AddHours(1):HH:mm}" });
        await WriteAsync(200, "PATCH", Tea, "{'price':6}");

        await UntilStateAsync(FleetInfo.Scheduled);
        await Sites.PassAsync(20_000);
        Assert.Equal("6 5 5", Teas("price"));
        await Sites.PassAsync(120_000);
        Assert.Equal(("6 6 6", FleetInfo.IsStable), (Teas("price"), Fleet.State));
    }

    [Fact]
    public async Task Only_so_many_sites_work_at_once()
    {
        await OpenAsync();
        await RunAsync("set", new() { AtOnce = "1" });
        At(Shop).IsBusy = true;
        await WriteAsync(200, "PATCH", Tea, "{'price':6}");
        await UntilSiteAsync(Shop, "working");
        await Sites.PassAsync(30_000);
        Assert.Equal(("6 5 5", "turn"), (Teas("price"), Fleet.Sites!.Single(one => one.Site == OtherShop).Waits));

        At(Shop).IsBusy = false;
        await RolledOutAsync();
        Assert.Equal("6 6 6", Teas("price"));
    }

    [Fact]
    public async Task A_wave_passes_only_after_its_soak_and_not_while_its_sites_are_down()
    {
        await OpenAsync();
        Label(Shop, "wave=1");
        await RunAsync("set", new() { Soak = "40s" });
        await WriteAsync(200, "PATCH", Tea, "{'price':6}");
        await UntilFleetAsync(Office, "the wave soaks", static fleet => fleet.SoakSeconds is not null);
        CutShop(true);
        await Sites.PassAsync(60_000);
        Assert.Equal((FleetInfo.Still, "6 6 5"), (Fleet.State, Teas("price")));

        CutShop(false);
        await UntilFleetAsync(Office, "the wave soaks again", static fleet => fleet.SoakSeconds is not null);
        await Sites.PassAsync(35_000);
        Assert.Equal("6 6 5", Teas("price"));
        await Sites.PassAsync(10_000);
        Assert.Equal("6 6 6", Teas("price"));
    }

    [Fact]
    public async Task New_labels_choose_other_sites_and_those_that_leave_keep_the_resources()
    {
        await OpenAsync();
        var changed = await RunAsync("set", new() { Labels = "kind in (shop, depot), region != north" });
        await WriteAsync(409, "PATCH", Tea, "{'price':6}");
        await RunAsync("set", new() { Labels = "kind=shop, region != north" });
        await WriteAsync(200, "PATCH", Tea, "{'price':6}");
        await RolledOutAsync();

        Assert.Equal((1, "6 5 6"), (changed.Sites, Teas("price")));
        Assert.EndsWith(Shop, changed.Changes[^1], StringComparison.Ordinal);
        await ExpectAsync(200, Shop, "PATCH", Tea, null, "{'price':1}");
    }

    [Theory]
    [InlineData("pause")]
    [InlineData("return")]
    [InlineData("stable")]
    public async Task The_third_edition_in_a_row_keeps_its_turn_until(string end)
    {
        await OpenAsync();
        Label(Shop, "wave=1");
        await RunAsync("set", new() { Soak = "30s" });
        foreach (var price in (int[])[6, 7, 8])
        {
            Assert.DoesNotContain("pause", await WriteAsync(200, "PATCH", Tea, $"{{'price':{price}}}"), StringComparison.Ordinal);
            await Sites.PassAsync(6_000);
        }

        Assert.Contains("'cheops fleets pause till'", await WriteAsync(200, "PATCH", Tea, "{'price':9}"), StringComparison.Ordinal);
        await Sites.PassAsync(6_000);
        Assert.Equal((4, FleetInfo.Rolling, "9 8 5"), (Fleet.Edition, Fleet.State, Teas("price")));

        if (end == "pause") await RunAsync("pause");
        if (end == "return") await WriteAsync(200, "PATCH", Tea, "{'price':5}");
        await Sites.PassAsync(end == "stable" ? 70_000 : 6_000);
        Assert.Equal((5, end switch { "pause" => "9 8 5", "return" => "5 5 5", _ => "9 9 8" }), (Fleet.Edition, Teas("price")));
    }

    [Fact]
    public async Task A_refused_resource_holds_back_what_is_below_it_and_nothing_else()
    {
        await OpenAsync(resources: null);
        At(Shop).PriceMax = 100;
        await WriteAsync(201, "POST", "/v1/items", "{'name':'gold','price':999}");
        await WriteAsync(201, "POST", "/v1/items/gold/notes", "{'name':'n'}");
        await WriteAsync(200, "PATCH", Tea, "{'price':6}");

        Assert.StartsWith("/v1/items/gold (1 held back): ", await UntilSiteAsync(Shop, "failed"), StringComparison.Ordinal);
        Assert.Equal("6", At(Shop)[Tea, "price"]);
        Assert.Equal([Tea], At(Shop).Things.Keys);
    }

    [Theory]
    [InlineData(FleetChangeRequest.Keep, "5 5 5")]
    [InlineData(FleetChangeRequest.Remove, "- - -")]
    public async Task A_deletion_reaches_a_site_that_was_down_until_a_new_fleet_has_the_name(string resources, string prices)
    {
        await OpenAsync();
        Assert.Contains("--keep", await RefusedAsync("delete"), StringComparison.Ordinal);
        Assert.False((await RunAsync("delete", new() { Resources = resources, DryRun = true })).IsDone);
        CutShop(true);
        await RunAsync("delete", new() { Resources = resources });
        await UntilFleetAsync(Office, "one site is left", static fleet => fleet is { State: FleetInfo.Deleting, Sites: [{ Site: Shop }] });
        await ExpectAsync(422, Office, "POST", "/v1/items", "fleet(till)", "{'name':'milk'}");

        await WriteAsync(201, "POST", "/v1/items", "{'name':'milk'}");
        await Sites.PassAsync(10_000);
        CutShop(false);
        await RolledOutAsync();

        Assert.Equal((prices, 1, 0), (Teas("price"), Fleet.Edition, Fleet.Conflicts));
        Assert.Contains("/v1/items/milk", At(Shop).Things.Keys);
        await ExpectAsync(resources == FleetChangeRequest.Keep ? 200 : 404, Shop, "PATCH", Tea, null, "{'price':1}");
    }

    [Fact]
    public async Task Another_admin_site_deletes_a_fleet_and_founds_the_next_one_without_a_conflict()
    {
        SecondAdmin = Shop;
        await OpenAsync();
        await RunAsync("delete", new() { Resources = FleetChangeRequest.Remove }, at: Shop);
        await UntilStateAsync(FleetInfo.Deleted);
        await Assert.ThrowsAsync<FleetException>(() => Sites.WithTimeAsync(CommandsAt(Shop).TakeAsync("till")));

        await ExpectAsync(201, Shop, "POST", "/v1/items", Till, "{'name':'tea','price':9}");
        await UntilAsync("the new fleet arrives", () => Teas("price") == "- 9 9");
        await Sites.PassAsync(5_000);
        Assert.Equal((0, 0, ""), (InfoAt(Shop).Conflicts, Fleet.Conflicts, IncidentsAt(Office) + IncidentsAt(Shop)));
    }

    [Theory]
    [InlineData(false, "- - -")]
    [InlineData(true, "- 5 -")]
    public async Task An_empty_fleet_is_deleted_at_once_and_removes_only_what_users_have_certainly_deleted(bool isTaken, string prices)
    {
        SecondAdmin = OtherShop;
        await OpenAsync();
        CutShop(true);
        await WriteAsync(200, "DELETE", Tea);
        await UntilFleetAsync(Office, "the deletion is stable", static fleet => fleet is { State: FleetInfo.IsStable, Stable: 2 });
        if (isTaken) await Sites.WithTimeAsync(CommandsAt(OtherShop).TakeAsync("till"));
        await Sites.PassAsync(5_000);

        Assert.True((await RunAsync("delete", new() { DryRun = true })).IsDone);
        await Sites.PassAsync(5_000);
        CutShop(false);
        await UntilFleetAsync(Shop, "the fleet has ended", static fleet => fleet.State == FleetInfo.Deleted);
        Assert.Equal(prices, Teas("price"));
    }

    [Fact]
    public async Task The_deletion_of_an_emptied_fleet_removes_nothing_at_a_pinned_site()
    {
        await OpenAsync();
        await RunAsync("pin", new() { Sites = [Shop] });
        await WriteAsync(200, "DELETE", Tea);
        await UntilFleetAsync(Office, "the deletion is stable", static fleet => fleet is { State: FleetInfo.IsStable, Stable: 2 });

        Assert.Contains("unpin", await RefusedAsync("delete", new() { Resources = FleetChangeRequest.Remove }), StringComparison.Ordinal);
        await RunAsync("delete");
        await UntilFleetAsync(Shop, "the fleet has ended", static fleet => fleet.State == FleetInfo.Deleted);
        Assert.Equal("- 5 -", Teas("price"));
    }

    [Fact]
    public async Task The_history_outlasts_a_take()
    {
        SecondAdmin = Shop;
        await OpenAsync();
        await RunAsync("override", new() { User = "ann", Overrides = Overriding("price", "1").Overrides });
        await RolledOutAsync();
        await Sites.WithTimeAsync(CommandsAt(Shop).TakeAsync("till"));

        var told = await Sites.WithTimeAsync(CommandsAt(Office).DescribeAsync(CommandsAt(Office).Require("till"), FleetView.Whole));
        Assert.Equal(["2 stable ann", "1 was stable "],
            told.Editions!.Where(one => one.Edition > 0).Select(one => $"{one.Edition} {one.State} {one.Users}"));
    }
}
