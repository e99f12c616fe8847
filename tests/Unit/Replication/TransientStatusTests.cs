using Cheops.Tests.Unit.Formats;

namespace Cheops.Tests.Unit.Replication;

/// <summary>The response to a create is lost. A transient status of the read that looks for it says nothing about the create.</summary>
public sealed class TransientStatusTests : RecordedSites
{
    public static TheoryData<int> Transient => [408, 425, 429, 503];

    [Theory]
    [MemberData(nameof(Transient))]
    public async Task The_deciding_site_reads_again_and_finds_what_it_has_created(int status)
    {
        LoseResponse("Site1", "/v1/tags/red", status);
        var response = await SendAsync("Site1", "POST /v1/tags", """{"id":"red"}""", Both);
        Assert.Contains("/v1/tags/red", At("Site1").Objects.Keys);
        Assert.True(At("Site2").Objects.ContainsKey("/v1/tags/red"), $"it is at Site1 alone, and the client got: {response.Content}");
    }

    [Theory]
    [MemberData(nameof(Transient))]
    public async Task A_following_site_lists_again_and_finds_what_it_has_created(int status)
    {
        LoseResponse("Site2", "/v1/products", status);
        var (product, _) = await CreateAsync("/v1/products", """{"name":"pen"}""");
        await Sites.PassAsync(20_000);
        Assert.Single(At("Site2").Objects);
        Assert.Equal("Site1=applied; Site2=applied", (await SendAsync("Site1", $"GET {product}")).Field("Cheops-Replicas"));
    }

    // The service executes the first create and drops the connection. The next request for the path gets the status.
    private void LoseResponse(string site, string path, int status)
    {
        var service = At(site);
        service.Instead = asked =>
        {
            if (!asked.FirstLine.StartsWith("POST ", StringComparison.Ordinal)) return null;
            service.Execute(asked);
            service.Instead = next =>
            {
                if (next.FirstLine.Split(' ', '?')[1] != path) return null;
                service.Recover();
                return Task.FromResult<string?>(PlainService.Response(status, "{}"));
            };
            return Task.FromResult<string?>(null);
        };
    }
}
