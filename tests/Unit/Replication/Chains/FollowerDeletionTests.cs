using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>By which request, and as which user, a shop deletes.</summary>
public sealed class FollowerDeletionTests : StaffedChain
{
    [Fact]
    public async Task A_shop_deletes_by_the_request_that_ends_the_resource()
    {
        await StartWithFilesAsync();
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
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_removed_site_deletes_by_the_request_that_ends_the_resource(string joint)
    {
        await StartWithFilesAsync();
        await ExpectAsync(201, Office, "POST", "/v1/items", $"{Office} {joint} {Shop}", "{'name':'tea'}");
        await UntilAsync("the shop has it", () => At(Shop).Things.ContainsKey(Tea));
        await Sites.PassAsync(2_000);

        var query = ImmutableDictionary<string, string>.Empty.Add("remove", Shop).Add("replica", "delete");
        var request = new ApiRequest(HttpMethod.Post, $"/_cheops/v1/replicants/{Uri.EscapeDataString(Tea)}/sites", query, MayChange: true);
        Assert.Null((await Sites.WithTimeAsync(Sites[Office].Replication!.Api.AnswerAsync(request).AsTask())).Problem);
        await UntilAsync("the shop has deleted it", () => At(Shop).Things.IsEmpty);
        Assert.Equal([Tea], At(Office).Things.Keys);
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

    private async Task StartWithFilesAsync()
    {
        await StartAsync(
            "'items':{'collection':'/v1/items','id':'name','idChosenBy':'client','operations':{'hide':{'method':'DELETE','keeps':true}}},"
            + "'files':{'collection':'/v1/files/{name}','about':{'item':'/v1/items/{name}','deletes':'DELETE'}}");
        foreach (var site in (string[])[Office, Shop]) Sites[site].Services["shop"] = asked => ServeFilesAsync(site, asked);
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
