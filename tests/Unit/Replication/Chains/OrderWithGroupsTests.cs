using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Api;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A note leaves an item, which is then deleted. One of the two is a fleet's, and the shop is busy for the note.</summary>
public sealed class OrderWithGroupsTests : SimulatedChain
{
    private const string Waits = "comes first";

    [Theory]
    [InlineData("office & shop-1", Till)]
    [InlineData(Till, "office &~ shop-1")]
    public async Task A_deletion_waits_at_a_shop_for_the_earlier_change(string notes, string items)
    {
        await StartAsync();
        MakeShops(Shop);
        await ExpectAsync(201, Office, "POST", "/v1/items", items, "{'name':'tea'}");
        await ExpectAsync(201, Office, "POST", "/v1/notes", notes, "{'name':'n','item':'tea'}");
        await UntilAsync("the shop has both", () => At(Shop).Things.Count == 2);
        await RolledOutAsync();

        // A fleet writes whole documents.
        At(Shop).BusyFor = $"{(notes == Till ? "PUT" : "PATCH")} {Note}";
        await ExpectAsync(200, Office, "PATCH", Note, notes, "{'item':'mate'}");
        await ExpectAsync(200, Office, "DELETE", Tea, items);
        await Sites.PassAsync(20_000);
        Assert.Contains(Tea, At(Shop).Things.Keys);
        Assert.Contains(Waits, items == Till ? await StateOfFleetAsync() : await OperationsAsync(), StringComparison.Ordinal);

        At(Shop).BusyFor = null;
        await UntilAsync("the item is deleted", () => !At(Shop).Things.ContainsKey(Tea));
        Assert.Equal("mate", At(Shop)[Note, "item"]);
        Assert.Single(At(Shop).Writes, "POST /v1/notes");
    }

    private async Task<string> StateOfFleetAsync() =>
        (await UntilFleetAsync(Shop, "the shop says why it waits", fleet => fleet.Here?.Detail.Length > 0)).Here!.Detail;

    private async Task<string> OperationsAsync()
    {
        var request = new ApiRequest(HttpMethod.Get, ReplicationPaths.Operations, ImmutableDictionary<string, string>.Empty, true);
        return Encoding.UTF8.GetString((await Sites.WithTimeAsync(Sites[Shop].Replication!.Api.AnswerAsync(request).AsTask())).Body.Span);
    }
}
