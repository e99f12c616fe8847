using Cheops.Agent.Settings;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A write without a scope meets a replica that its service shows, and that the agent does not know yet.</summary>
public sealed class WritesBesideCreatesTests : CheckedShops
{
    private const string StillRunning = "still running";

    private readonly TaskCompletionSource _released = new();

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    [InlineData("&&")]
    public async Task A_write_waits_for_the_create_that_has_its_name_and_none_of_another_collection_does(string by)
    {
        foreach (var site in Names) Sites[site].Services["shop"] = asked => RespondAsync(site, asked);
        var scope = $"Scope: Site1 {by} Site2 {by} Site3\r\n";
        var create = Sites["Site1"].AskAsync("shop", "POST", "/items", Json + scope, """{"name":"tea","price":7}""");
        await Sites.PassAsync(1_000);
        Assert.Equal("7 - -", Prices());

        var change = Sites["Site1"].AskAsync("shop", "PATCH", Tea, Json, """{"price":9}""");
        var other = Sites["Site1"].AskAsync("shop", "PUT", "/notes/milk", Json, """{"price":1}""");
        await Sites.PassAsync(200);
        Assert.Equal((false, true), (change.IsCompleted, other.IsCompleted));

        _released.SetResult();
        await Sites.WithTimeAsync(create);
        await Sites.WithTimeAsync(change);
        await Sites.PassAsync(2_000);
        Assert.Equal("9 9 9", Prices());
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_write_that_a_create_has_overtaken_warns_and_is_not_undone(string by)
    {
        Sites["Site2"].Drift = DriftMode.Repair;
        Sites["Site2"].Services["shop"] = async asked =>
        {
            if (asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)) await _released.Task;
            return await At("Site2").RespondAsync(asked);
        };
        var change = Sites["Site2"].AskAsync("shop", "PATCH", Tea, Json, """{"price":9}""");
        await Sites.PassAsync(100);
        await CreateAsync(by);
        _released.SetResult();

        Assert.Contains("Retry the request", (await Sites.WithTimeAsync(change)).Warnings, StringComparison.Ordinal);
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("Site2 differs /items/tea price");
        Assert.Equal("7 9 7", Prices());
    }

    [Fact]
    public async Task A_write_that_stops_waiting_for_a_slow_create_warns()
    {
        foreach (var site in Names) Sites[site].Services["shop"] = asked => RespondAsync(site, asked);
        var create = Sites["Site1"].AskAsync("shop", "POST", "/items", Json + "Scope: Site1 & Site2\r\n", """{"name":"tea","price":7}""");
        await Sites.PassAsync(1_000);
        Assert.Contains(StillRunning, (await SendAsync("PATCH", Tea, "{'price':9}")).Warnings, StringComparison.Ordinal);
        _released.SetResult();
        await Sites.WithTimeAsync(create);
    }

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&&", "Site2")]
    [InlineData("&~", "Site1")]
    [InlineData("&~", "Site2")]
    public async Task A_write_beside_a_create_whose_id_the_service_chooses_reaches_all_sites(string by, string slow)
    {
        var create = CreateOrderAsync(by, site => site == slow ? _released.Task : Task.CompletedTask);
        await Sites.PassAsync(1_000);
        var change = Sites[slow].AskAsync("shop", "PATCH", $"/items/{OrderAt(slow)}", Json, """{"price":9}""");
        await Sites.PassAsync(1_000);
        _released.SetResult();

        await Sites.WithTimeAsync(create);
        await Sites.WithTimeAsync(change);
        await Sites.PassAsync(2_000);
        Assert.All(Names, site => Assert.Equal(9, (int)At(site).Items[OrderAt(site)]["price"]!));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_service_that_changes_its_new_resource_through_the_agent_is_warned_and_finishes(string by)
    {
        Sites["Site2"].Drift = DriftMode.Repair;
        var warnings = "";
        var create = CreateOrderAsync(by, async site =>
        {
            if (site != "Site2") return;
            warnings = (await Sites[site].AskAsync("shop", "PATCH", $"/items/{OrderAt(site)}", Json, """{"price":9}""")).Warnings;
        });
        await Sites.WithTimeAsync(create);
        await Sites.PassAsync(2 * RoundMs);

        Assert.Contains(StillRunning, warnings, StringComparison.Ordinal);
        Assert.Equal(9, (int)At("Site2").Items[OrderAt("Site2")]["price"]!);
    }

    [Fact]
    public async Task A_write_to_an_own_item_beside_a_create_gets_no_warning()
    {
        At("Site1").Items["own"] = Parse("{'price':1}");
        var create = CreateOrderAsync("&", _ => _released.Task);
        await Sites.PassAsync(1_000);
        var change = Sites["Site1"].AskAsync("shop", "PATCH", "/items/own", Json, """{"price":2}""");
        await Sites.PassAsync(500);
        _released.SetResult();

        Assert.Equal("", (await Sites.WithTimeAsync(change)).Warnings);
        await Sites.WithTimeAsync(create);
    }

    private static string OrderAt(string site) => $"00000000-0000-4000-8000-00000000000{site[^1]}";

    // Each shop shows the order at once, and responds after its own wait.
    private Task<Asked> CreateOrderAsync(string by, Func<string, Task> wait)
    {
        foreach (var site in Names)
        {
            Sites[site].Services["shop"] = async asked =>
            {
                if (!asked.FirstLine.StartsWith("POST", StringComparison.Ordinal)) return await At(site).RespondAsync(asked);
                var order = (At(site).Items[OrderAt(site)] = Parse($"{{'id':'{OrderAt(site)}','price':7}}")).ToJsonString();
                await wait(site);
                return SimulatedSites.Answer(201, order, $"Location: /items/{OrderAt(site)}\r\nContent-Type: application/json\r\n");
            };
        }

        return Sites["Site1"].AskAsync("shop", "POST", "/items", $"{Json}Scope: Site1 {by} Site2 {by} Site3\r\n", """{"price":7}""");
    }

    // The shop takes a POST, and Site1's responds only when it is released.
    private async Task<string?> RespondAsync(string site, Asked asked)
    {
        if (!asked.FirstLine.StartsWith("POST", StringComparison.Ordinal)) return await At(site).RespondAsync(asked);
        At(site).Items["tea"] = Parse(asked.Content);
        if (site == "Site1") await _released.Task;
        return SimulatedSites.Answer(201, asked.Content, $"Location: {Tea}\r\nContent-Type: application/json\r\n");
    }
}
