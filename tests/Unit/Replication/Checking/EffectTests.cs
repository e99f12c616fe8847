using Cheops.Agent.Replication.Model;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A change is applied at a site when it has had the same effect there as at the deciding site.</summary>
public sealed class EffectTests : CheckedShops
{
    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    public async Task A_change_that_a_site_declines_with_200_differs_there(string by)
    {
        await CreateAsync(by);
        At("Site2").Declines = true;
        var response = await SendAsync("PATCH", Tea, "{'price':8}");
        Assert.Contains("Site2=differs", response.Field("Cheops-Replicas"), StringComparison.Ordinal);
        Assert.Contains("price", response.Warnings, StringComparison.Ordinal);
        await Sites.PassAsync(10_000);
        AssertFindings("Site2 wrong /items/tea price");
    }

    [Fact]
    public async Task A_merged_change_that_a_site_declines_with_200_is_found()
    {
        await CreateAsync("&~");
        At("Site2").Declines = true;
        await SendAsync("PATCH", Tea, "{'price':8}");
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea price");
    }

    [Fact]
    public async Task A_change_that_only_the_deciding_site_declines_is_told()
    {
        await CreateAsync();
        At("Site1").Declines = true;
        var response = await SendAsync("PATCH", Tea, "{'price':8}");
        Assert.Equal("Site1=applied; Site2=differs; Site3=differs", response.Field("Cheops-Replicas"));
    }

    [Fact]
    public async Task A_deletion_that_a_site_declines_with_200_has_failed_there()
    {
        await CreateAsync();
        At("Site2").Declines = true;
        Assert.DoesNotContain("Site2=applied", (await SendAsync("DELETE", Tea)).Field("Cheops-Replicas"), StringComparison.Ordinal);
        await Sites.PassAsync(RoundMs);
        Assert.Equal(1, VitalsAt("Site1").Members.Single(member => member.Site == "Site2").Failed.Count);
    }

    [Fact]
    public async Task A_value_that_each_service_makes_up_is_named_and_not_watched()
    {
        AtAll(shop => shop.MakesKeys = true);
        var response = await CreateAsync();
        Assert.Equal("Site1=applied; Site2=applied; Site3=applied", response.Field("Cheops-Replicas"));
        Assert.Contains("its own key", response.Warnings, StringComparison.Ordinal);
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_field_that_each_service_alters_in_its_own_way_is_no_drift(string by)
    {
        foreach (var site in Names) At(site).Alters = item => item["note"] = $"green at {site}";
        await CreateAsync(by);
        await SendAsync("PATCH", Tea, "{'price':8}");
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("");
    }

    [Theory]
    [InlineData("X-API-Key")]
    [InlineData("X-Shop-Pass")]
    public async Task Changes_are_checked_as_their_user_where_the_agent_may_not_read(string header)
    {
        AtAll(shop => shop.Demands = header);
        var made = await CreateAsync(headers: $"{header}: k\r\n");
        Assert.True(PairOfSites.StatusOf(made) == 201, made.ToString());
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
        Assert.Equal((1, 1), (VitalsAt("Site2").Sweep.Unchecked, VitalsAt("Site2").Sweep.NeedingCredential));

        At("Site2").Declines = true;
        var response = await SendAsync("PATCH", Tea, "{'price':8}", $"{header}: k\r\n");
        Assert.Equal("Site1=applied; Site2=differs; Site3=applied", response.Field("Cheops-Replicas"));
        await Sites.PassAsync(10_000);
        AssertFindings("Site2 wrong /items/tea price");
    }

    [Fact]
    public async Task A_change_costs_one_read_at_each_site_and_one_more_at_the_deciding_one()
    {
        await CreateAsync();
        await SendAsync("PATCH", Tea, "{'price':8}");
        var before = Names.Select(site => At(site).Reads).ToArray();
        await SendAsync("PATCH", Tea, "{'price':9}");
        Assert.Equal([2, 1, 1], Names.Select((site, at) => At(site).Reads - before[at]));
    }

    [Fact]
    public async Task No_body_is_built_from_a_read_that_has_another_form()
    {
        AtAll(shop => shop.Wraps = true);
        await CreateAsync();
        At("Site2").Items["tea"]["price"] = 9;
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea data.price");
        Assert.Contains(ReplicationProblems.OtherForm, (await RepairAsync(Tea)).Told, StringComparison.Ordinal);
        Assert.Equal("""{"price":9,"note":"green"}""", At("Site2").Items["tea"].ToJsonString());

        Assert.Equal("", (await SendAsync("PUT", Tea, "{'price':7,'note':'green'}")).Warnings);
        await Sites.PassAsync(10_000);
        AssertFindings("");
    }

    [Fact]
    public async Task A_check_passes_over_the_values_of_a_wrapper()
    {
        AtAll(shop => shop.Wraps = true);
        await CreateAsync();
        await SendAsync("PUT", "/items/own", "{'price':1}", site: "Site2");
        Assert.Equal("", await CheckAsync());
        At("Site2").Items["tea"]["price"] = 9;
        Assert.StartsWith("Site2 differs data.price", await CheckAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_merged_change_reaches_a_service_that_wraps_as_it_was_written()
    {
        AtAll(shop => shop.Wraps = true);
        await CreateAsync("&~");
        await SendAsync("PUT", Tea, "{'price':8,'note':'green'}");
        Sites.Down.Add("Site2");
        await SendAsync("PUT", Tea, "{'price':9,'note':'green'}");
        await Sites.PassAsync(2_000);
        await SendAsync("PUT", Tea, "{'price':9,'note':'black'}", site: "Site2");
        Sites.Down.Clear();
        await Sites.PassAsync(RoundMs);
        Assert.All(Names, site => Assert.Equal("""{"price":9,"note":"black"}""", At(site).Items["tea"].ToJsonString()));
        AssertFindings("");
    }

    [Fact]
    public async Task A_copy_that_comes_back_in_another_form_is_deleted()
    {
        AtAll(shop => shop.Wraps = true);
        At("Site1").Items["tea"] = Parse("{'price':7,'note':'green'}");
        await AddAsync(Tea, "Site2");
        await Sites.PassAsync(5_000);
        Assert.Empty(At("Site2").Items);
    }
}
