using Cheops.Agent.Settings;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A profile's path for items also matches a batch, which then reaches one site whatever its scope.</summary>
public sealed class ScopedBatchTests() : CheckedShops("""{ "collection": "/items", "id": "name", "idChosenBy": "client" }""")
{
    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    [InlineData("&&")]
    public async Task A_batch_with_a_scope_warns_and_is_not_undone(string by)
    {
        await CreateAsync(by);
        Sites["Site1"].Drift = DriftMode.Repair;
        Sites["Site1"].Services["shop"] = asked =>
        {
            if (!asked.FirstLine.StartsWith("POST /items/_bulk", StringComparison.Ordinal)) return At("Site1").RespondAsync(asked);
            At("Site1").Items["tea"]["price"] = 9;
            return Task.FromResult<string?>(SimulatedSites.Answer(200, "{}"));
        };
        var response = await SendAsync("POST", "/items/_bulk", "[{'name':'tea','price':9}]", $"Scope: Site1 {by} Site2 {by} Site3\r\n");
        Assert.Matches("Site1.* /items/tea .*price", response.Warnings);
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("Site1 differs /items/tea price");
        Assert.Equal("9 7 7", Prices());
    }
}
