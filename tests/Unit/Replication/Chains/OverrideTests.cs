using Cheops.Agent.Api.Contracts;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>Values by site and by label, through whole agents.</summary>
public sealed class OverrideTests : CommandedChain
{
    [Theory]
    [InlineData(Items)]
    [InlineData(null)]
    public async Task One_override_numbers_all_stores_over_each_edition_until_it_is_removed(string? resources)
    {
        await OpenAsync(resources: resources);
        Assert.Equal(2, (await OverrideAsync("store", "'${labels.store}'")).Sites);
        await OverrideAsync("sign", "{'text':'${site} $${site}'}", site: Shop);
        await RolledOutAsync();
        Assert.Equal(("'0000' '0001' '0002'", "- {'text':'shop-1 ${site}'} -"), (Teas("store"), Teas("sign")));

        await WriteAsync(200, "PATCH", Tea, "{'price':6,'store':'9999'}");
        await RolledOutAsync();
        Assert.Equal(("6 6 6", "'9999' '0001' '0002'"), (Teas("price"), Teas("store")));

        await OverrideAsync("store", null);
        await OverrideAsync("sign", null, site: Shop);
        await RolledOutAsync();
        Assert.Equal("'9999' '9999' '9999'", Teas("store"));
        Assert.DoesNotContain("shop-1", Teas("sign"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_override_precedes_its_resource_and_its_fleet_so_no_shop_ever_has_the_common_value()
    {
        await OpenAsync(tea: null);
        Assert.Contains("fleets set till --service", await RefusedAsync("override", Overriding("store", "1")), StringComparison.Ordinal);
        await RunAsync("set", new() { Service = "shop", Labels = "kind=shop" });
        Assert.Contains("waits for it", Assert.Single((await OverrideAsync("store", "'${site}'")).Warnings), StringComparison.Ordinal);
        await RolledOutAsync();

        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea','store':'0000'}");
        await RolledOutAsync();
        Assert.Equal("'0000' 'shop-1' 'shop-2'", Teas("store"));
        Assert.Equal(["POST /v1/items"], At(Shop).Writes);
    }

    [Fact]
    public async Task Checks_and_repairs_use_the_overridden_value_and_a_new_label_changes_it()
    {
        await OpenAsync();
        await OverrideAsync("store", "'${labels.store}'");
        await RolledOutAsync();
        Assert.Null((await Sites.WithTimeAsync(CommandsAt(Shop).CheckHereAsync(""))).Finding);

        At(Shop).Things[Tea]["store"] = "0000";
        Assert.NotNull((await Sites.WithTimeAsync(CommandsAt(Shop).CheckHereAsync(""))).Finding);
        await Sites.WithTimeAsync(CommandsAt(Shop).RepairHereAsync(""));
        Assert.Equal("'0000' '0001' '0002'", Teas("store"));

        Label(Shop, "store=0042");
        await UntilAsync("the new label counts", () => Teas("store") == "'0000' '0042' '0002'");
    }

    [Fact]
    public async Task A_site_that_lacks_the_label_fails_and_applies_nothing_of_that_resource_but_the_others()
    {
        await OpenAsync();
        var warned = await OverrideAsync("store", "'${labels.region}'");
        await WriteAsync(200, "PATCH", Tea, "{'price':6}");
        await WriteAsync(201, "POST", "/v1/items", "{'name':'milk'}");

        Assert.Contains("1 site will fail", warned.Warnings[0], StringComparison.Ordinal);
        Assert.Contains("needs the label region", await UntilSiteAsync(OtherShop, "failed"), StringComparison.Ordinal);
        await UntilAsync("the rest arrives", () => At(OtherShop).Things.ContainsKey("/v1/items/milk") && Teas("price") == "6 6 5");
        Assert.Equal("'0000' 'north' '0000'", Teas("store"));

        await OverrideAsync("store", "'own'", site: OtherShop);
        await RolledOutAsync();
        Assert.Equal(("6 6 6", "'0000' 'north' 'own'"), (Teas("price"), Teas("store")));
    }

    [Fact]
    public async Task An_edition_that_renames_a_target_halts_until_a_person_proceeds()
    {
        await OpenAsync("{'name':'tea','env':[{'name':'A','value':'a'},{'name':'STORE','value':'0'}]}");
        await OverrideAsync("env[name=STORE].value", "'${labels.store}'");
        await RolledOutAsync();

        await WriteAsync(200, "PATCH", Tea, "{'env':[{'name':'STORE_ID','value':'0'}]}");
        Assert.Contains("env[name=STORE].value", (await UntilStateAsync(FleetInfo.Halted)).Reason, StringComparison.Ordinal);
        await WriteAsync(201, "POST", "/v1/items", "{'name':'milk'}");
        await Sites.PassAsync(10_000);
        Assert.Equal(FleetInfo.Halted, Fleet.State);
        Assert.Contains("0001", At(Shop)[Tea, "env"], StringComparison.Ordinal);

        await Sites.WithTimeAsync(CommandsAt(Office).ProceedAsync(CommandsAt(Office).Require("till")));
        Assert.Contains("no place for the override", await UntilSiteAsync(Shop, "differs"), StringComparison.Ordinal);
        await OverrideAsync("env[name=STORE].value", null);
        await OverrideAsync("env[name=STORE_ID].value", "'${labels.store}'");
        await RolledOutAsync();
        Assert.Contains("0002", At(OtherShop)[Tea, "env"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Repeating_an_override_by_position_does_not_move_it_to_another_element()
    {
        await OpenAsync("{'name':'tea','rules':[{'host':'a'}]}");
        await OverrideAsync("rules[0].host", "'${site}'");
        await RolledOutAsync();
        await WriteAsync(200, "PATCH", Tea, "{'rules':[{'host':'new'},{'host':'a'}]}");
        await UntilStateAsync(FleetInfo.Halted);

        Assert.Contains("has moved", await RefusedAsync("override", Overriding("rules[0].host", "'${site}'")), StringComparison.Ordinal);
        await OverrideAsync("rules[0].host", null);
        await OverrideAsync("rules[1].host", "'${site}'");
        await RolledOutAsync();
        Assert.Equal("[{'host':'new'},{'host':'shop-1'}]", Teas("rules").Split(' ')[1]);
    }

    [Fact]
    public async Task A_field_that_comparisons_pass_over_gets_its_override_and_loses_it_again()
    {
        await OpenAsync(
            "{'name':'tea','port':1}", "'items':{'collection':'/v1/items','id':'name','idChosenBy':'client','siteSpecific':'port'}");
        var before = Teas("port");
        await OverrideAsync("port", "7", site: Shop);
        await RolledOutAsync();
        Assert.Equal("7", At(Shop)[Tea, "port"]);

        await OverrideAsync("port", null, site: Shop);
        await RolledOutAsync();
        Assert.Equal(before, Teas("port"));
    }

    [Fact]
    public async Task A_site_that_takes_the_fleet_spreads_none_of_its_overrides()
    {
        SecondAdmin = Shop;
        await OpenAsync();
        await RunAsync("override", Overriding("store", "'${labels.store}'"), at: Shop);
        await RolledOutAsync();

        At(Shop).BeforeEffect = request => Task.FromResult(At(Shop).BusyFor = request is ['G', ..] ? null : request);
        await Sites.WithTimeAsync(CommandsAt(Shop).TakeAsync("till"));
        Assert.Contains(
            "may still have the overrides", await ExpectAsync(409, Shop, "PUT", Tea, Till, "{'name':'tea'}"), StringComparison.Ordinal);

        (At(Shop).BeforeEffect, At(Shop).BusyFor) = (null, null);
        await UntilFleetAsync(Shop, "the author has the common value", fleet => fleet.Here!.State == "ready");
        await ExpectAsync(200, Shop, "PATCH", Tea, Till, "{'price':6}");
        await UntilAsync("the price arrives", () => At(OtherShop)[Tea, "price"] == "6");
        Assert.Equal("'0000' '0000' '0002'", Teas("store"));
    }

    [Theory]
    [InlineData("store", "0042", null, "is not JSON")]
    [InlineData("store", "'${store}'", null, "write $${store}")]
    [InlineData("name", "'other'", null, "names the resource")]
    [InlineData("price.net", "1", null, "has no place")]
    [InlineData("list[0]", "1", null, "no value at list[0]")]
    [InlineData("a..b", "1", null, "is no field")]
    [InlineData("store", "1", "region=", "needs a value")]
    [InlineData("store", null, null, "has no override")]
    public async Task A_mistake_changes_nothing(string field, string? value, string? labels, string reason)
    {
        await OpenAsync();
        var request = Overriding(field, value, labels: labels);
        request.Overrides = [.. Overriding("price", "1").Overrides!, .. request.Overrides!];

        Assert.Matches($"^nothing was changed: override 2: .*{System.Text.RegularExpressions.Regex.Escape(reason)}",
            await RefusedAsync("override", request));
        Assert.Equal(FleetInfo.IsStable, Fleet.State);
    }

    [Fact]
    public async Task Without_a_profile_no_override_gives_a_resource_another_path()
    {
        await OpenAsync(resources: null);
        Assert.Contains("names the resource", await RefusedAsync("override", Overriding("name", "'other'")), StringComparison.Ordinal);

        await RunAsync("override", new() { Overrides = [new() { Resource = "/v1/items/milk", Field = "name", Value = "\"other\"" }] });
        await WriteAsync(201, "POST", "/v1/items", "{'name':'milk'}");
        Assert.Contains("names the resource", await UntilSiteAsync(Shop, "failed"), StringComparison.Ordinal);
        Assert.Equal([Tea], At(Shop).Things.Keys);
    }

    [Fact]
    public async Task An_own_field_that_hides_a_change_differs_until_it_is_written_again()
    {
        await OpenAsync("{'name':'tea','price':5,'rules':[{'host':'a','path':'/'}]}");
        await ExpectAsync(200, Shop, "PATCH", Tea, $"only({Shop})", "{'rules':[{'host':'own','path':'/'}]}");
        await WriteAsync(200, "PATCH", Tea, "{'price':6}");
        await RolledOutAsync();

        await WriteAsync(200, "PATCH", Tea, "{'rules':[{'host':'a','path':'/new'}]}");
        Assert.Contains("keeps its own rules, which hides a change", await UntilSiteAsync(Shop, "differs"), StringComparison.Ordinal);
        await WriteAsync(200, "PATCH", Tea, "{'price':7}");
        await UntilAsync("the next edition arrives", () => Teas("price") == "7 7 7");
        await UntilSiteAsync(Shop, "differs");

        await ExpectAsync(200, Shop, "PATCH", Tea, $"only({Shop})", "{'rules':[{'host':'own','path':'/new'}]}");
        await RolledOutAsync();
    }
}
