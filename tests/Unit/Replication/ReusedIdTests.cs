using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A service without tenants loses a replica, and gives its id to a site's own resource.</summary>
public sealed class ReusedIdTests()
    : CommandedSites(new SimulatedSites(ProfileReaderTests.Read(NumberedShop.Profile), new MemoryBodyStore(), Names))
{
    private const string Acme = "X-Organization: acme\r\n";

    [Theory]
    [InlineData("", "")]
    [InlineData("", Acme)]
    [InlineData(Acme, "")]
    [InlineData(Acme, Acme + "X-Workspace: one\r\n")]
    public async Task A_change_of_the_replicant_spares_that_resource(string ofReplicant, string ofOwn)
    {
        foreach (var site in Names) Sites[site].Services["items"] = new NumberedShop(100).AnswerAsync;
        await AskAsync("Site1", "POST", "/v1/items", $"{ofReplicant}Scope: Site1 & Site2 & Site3\r\n", """{"name":"tea"}""");
        var (restored, puts) = (new NumberedShop(100), 0);
        Sites["Site3"].Services["items"] = asked =>
        {
            if (asked.FirstLine.StartsWith("PUT /v1/items/100 ", StringComparison.Ordinal)) puts++;
            return restored.AnswerAsync(asked);
        };
        await AskAsync("Site3", "POST", "/v1/items", ofOwn, """{"name":"own"}""");
        await AskAsync("Site1", "PUT", "/v1/items/100", ofReplicant, """{"name":"tea","price":2}""");
        Assert.Equal(0, puts);
    }

    private async Task AskAsync(string site, string method, string path, string headers, string body)
    {
        var response = await Sites.WithTimeAsync(Sites[site].AskAsync("items", method, path, Json + headers, body));
        Assert.Contains(" 20", response.FirstLine, StringComparison.Ordinal);
        await Sites.PassAsync(5_000);
    }
}
