using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>By which request, and as which user, a shop deletes.</summary>
public sealed class FollowerDeletionTests : StaffedChain
{
    [Fact]
    public async Task A_shop_deletes_by_the_request_that_ends_the_resource()
    {
        await StartAsync(
            "'items':{'collection':'/v1/items','id':'name','idChosenBy':'client','operations':{'hide':{'method':'DELETE','keeps':true}}},"
            + "'files':{'collection':'/v1/files/{name}','about':{'item':'/v1/items/{name}','deletes':'DELETE'}}");
        foreach (var site in (string[])[Office, Shop]) Sites[site].Services["shop"] = asked => ServeFilesAsync(site, asked);
        MakeShops(Shop);
        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea'}");
        Assert.Equal("ready", await SettledAsync());
        Assert.Equal([Tea], At(Shop).Things.Keys);

        await WriteAsync(422, "DELETE", Tea);
        await WriteAsync(200, "DELETE", "/v1/files/tea");
        Assert.Equal("ready", await SettledAsync());
        Assert.Empty(At(Shop).Things);
    }

    [Theory]
    [InlineData(Admin, false)]
    [InlineData("ops", true)]
    public async Task A_client_is_warned_when_the_shops_delete_as_another_user(string deleter, bool isWarned)
    {
        await OpenAsync();
        var response = await AsAsync(deleter, "DELETE", "");
        Assert.Equal(isWarned, response.Split('\n').Any(static line => line.StartsWith("Warning:", StringComparison.Ordinal)
            && line.Contains("as its last writer, here admin,", StringComparison.Ordinal)));
        Assert.Equal("ready", await SettledAsync());
        Assert.Contains($"DELETE {Tea} {Admin}", At(Shop).Writes);
    }

    // A DELETE of an item only marks it. It ends with its file.
    private async Task<string?> ServeFilesAsync(string site, Asked asked)
    {
        var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1]);
        var (status, json) = method == "DELETE" && target == Tea
            ? await At(site).AnswerAsync("PATCH", Tea, null, new JsonObject { ["hidden"] = true }.ToJsonString())
            : await At(site).AnswerAsync(method, target.Replace("/files/", "/items/", StringComparison.Ordinal), null, asked.Content);
        return SimulatedSites.Answer(status, json, "Content-Type: application/json\r\n");
    }
}
