using Cheops.Agent.Settings;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A write without a scope meets a replica that its service shows, and that the agent does not know yet.</summary>
public sealed class WritesBesideCreatesTests : CheckedShops
{
    private readonly TaskCompletionSource _released = new();

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    [InlineData("&&")]
    public async Task A_write_waits_for_the_create_that_has_its_name_and_no_other_write_does(string by)
    {
        foreach (var site in Names) Sites[site].Services["shop"] = asked => RespondAsync(site, asked);
        var scope = $"Scope: Site1 {by} Site2 {by} Site3\r\n";
        var create = Sites["Site1"].AskAsync("shop", "POST", "/items", Json + scope, """{"name":"tea","price":7}""");
        await Sites.PassAsync(1_000);
        Assert.Equal("7 - -", Prices());

        var change = Sites["Site1"].AskAsync("shop", "PATCH", Tea, Json, """{"price":9}""");
        var other = Sites["Site1"].AskAsync("shop", "PUT", "/items/milk", Json, """{"price":1}""");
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

        Assert.Contains("Retry the request", WarningsOf(await Sites.WithTimeAsync(change)), StringComparison.Ordinal);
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
        Assert.Contains("was still running", WarningsOf(await SendAsync("PATCH", Tea, "{'price':9}")), StringComparison.Ordinal);
        _released.SetResult();
        await Sites.WithTimeAsync(create);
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
