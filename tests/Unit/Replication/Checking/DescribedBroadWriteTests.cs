using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Settings;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A profile's paths also match writes to many items, and no automatic repair undoes those.</summary>
public sealed class DescribedBroadWriteTests() : CheckedShops(Kinds)
{
    private const string Kinds = """
        { "collection": "/items", "operations": { "put": { "method": "PUT", "creates": true } } },
        "transactions": { "collection": "/txn", "visibility": "local" },
        "searches": { "collection": "/search", "visibility": "none" }
        """;

    [Theory]
    [InlineData("&", "PATCH", "/items?kind=drink", "9 7 7")]
    [InlineData("&~", "PUT", "/items", "9 7 7")]
    [InlineData("&&", "PUT", "/txn", "9 7 7")]
    [InlineData("&~", "POST", "/txn", "9 7 7")]
    [InlineData("&", "PUT", "/items/bulk", "9 7 7")]
    [InlineData("&", "PATCH", "/items/tea,milk", "9 7 7")]
    [InlineData("&", "PATCH", "/items/own", "7 7 7")]
    [InlineData("&", "POST", "/search", "7 7 7")]
    public async Task A_difference_after_a_write_to_a_collection_waits_for_a_person(string by, string method, string target, string prices)
    {
        Sites["Site1"].Drift = DriftMode.Repair;
        await CreateAsync(by);
        var serve = Sites["Site1"].Services["shop"];
        Sites["Site1"].Services["shop"] = asked =>
        {
            if (!asked.FirstLine.StartsWith($"{method} {target} ", StringComparison.Ordinal)) return serve(asked);
            At("Site1").Items["tea"]["price"] = 9;
            return Task.FromResult<string?>(SimulatedSites.Answer(200, "{}", Json));
        };

        await SendAsync(method, target, "{}");
        Assert.Equal("9 7 7", Prices());
        await Sites.PassAsync(RoundMs + (2 * ReconcileRules.RepairPauseMs));
        Assert.Equal(prices, Prices());
    }

    [Fact]
    public async Task A_POST_that_names_a_replica_of_its_collection_is_remembered_over_a_crash()
    {
        Sites["Site1"].Drift = DriftMode.Repair;
        await CreateAsync();
        var serve = Sites["Site1"].Services["shop"];
        Sites["Site1"].Services["shop"] = asked => asked.FirstLine.StartsWith("POST", StringComparison.Ordinal)
            ? Task.FromResult<string?>(SimulatedSites.Answer(201, "[]", Json))
            : serve(asked);
        At("Site1").Items["tea"]["price"] = 9;
        await SendAsync("POST", "/items", "[{'id':'tea','price':9}]");

        await CrashAsync("Site1");
        await StartAsync("Site1");
        await Sites.PassAsync(RoundMs + (2 * ReconcileRules.RepairPauseMs));
        Assert.Equal("9 7 7", Prices());
        Assert.Contains("possibly by POST /items", VitalsAt("Site1").Findings.Single().Text, StringComparison.Ordinal);
    }
}
