using System.Text;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Tests.Twins;
using static Cheops.Tests.Unit.Replication.RestorableShops;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Services that respond to a change with more than the agent holds in memory.</summary>
[InSimulatedTime]
public sealed class LargeResponseTests
{
    private static readonly string Bulk = $"\"text\":\"{new string('x', Bounds.OperationResponseSizeMax)}\"";

    [Fact]
    public async Task Each_change_is_executed_once_and_its_client_gets_all_with_the_common_id()
    {
        await using var shops = await StartAsync();
        (shops["Site1"].Bulk, shops["Site2"].Bulk) = (Bulk, Bulk);

        // The request is forwarded, and the id stands behind the bulk.
        var made = await shops.ChangeAsync("POST", "/v1/numbers", """{"n":1}""", "Site1 & Site2", at: "Site3");
        var id = IdIn(made);
        Assert.Equal($$"""{{{Bulk}},"n":1,"id":{{id}}}""", made.Content);
        var changed = await shops.ChangeAsync("PATCH", $"/v1/numbers/{id}", """{"n":2}""", at: "Site2");
        Assert.Equal($$"""{{{Bulk}},"n":2,"id":{{id}}}""", changed.Content);
        await shops.ChangeAsync("DELETE", $"/v1/numbers/{id}");

        Assert.Equal(["POST /v1/numbers", "PATCH /v1/numbers/100", "DELETE /v1/numbers/100"], shops["Site1"].Changes);
        Assert.Equal(["POST /v1/numbers", "PATCH /v1/numbers/200", "DELETE /v1/numbers/200"], shops["Site2"].Changes);
    }

    [Fact]
    public async Task A_create_whose_response_is_lost_is_found_in_a_large_list()
    {
        await using var shops = await StartAsync();
        (shops["Site2"].Bulk, shops["Site2"].LosesNextResponse) = (Bulk, true);
        var id = IdIn(await shops.ChangeAsync("POST", "/v1/keyed", """{"key":"k"}""", "Site1 & Site2"));
        await shops.Sites.PassAsync(RequestsInFlight.AbandonedTimeMaxMs + 1_000);
        Assert.Equal("Site1=applied; Site2=applied", await shops.ReplicasAsync("Site1", $"/v1/keyed/{id}"));
        Assert.Equal(["POST /v1/keyed"], shops["Site2"].Changes);
    }

    [Fact]
    public async Task Without_room_for_the_response_the_change_completes_and_its_client_is_told()
    {
        await using var shops = await StartAsync(new MemoryBodyStore(1024));
        shops["Site1"].Bulk = Bulk;
        var made = await shops.AskAsync("Site1", "POST", "/v1/names", """{"name":"x"}""", All);
        Assert.Equal((502, "Site1=applied; Site2=applied; Site3=applied"), (Status(made), made.Field("Cheops-Replicas")));
        made.AssertProblem("response-not-kept", "executed");
        Assert.Single(shops["Site1"].Changes);
    }

    [Theory]
    [InlineData("""{ "a": [1, {"b": null}, []], "c": {"d": "e"} }""", """{"a":[1,{"b":null},[]],"c":{"d":"e"}}""")]
    [InlineData("""{"a":LONG,"id":1,"b":{"c":LONG},"d":LONG}""", """{"id":1,"b":{}}""")]
    [InlineData("""{"a":[[1],[2,LONG,{"x":[]}],3],"id":1,LONG:{"y":[1]},"z":[{"a":LONG}]}""", """{"id":1,"z":[{}]}""")]
    [InlineData("""{"n":0,"items":[MANY{}],"next":"x"}""", """{"n":0,"next":"x"}""")]
    [InlineData("""[LONG]""", "")]
    [InlineData("""{"id":1""", "")]
    [InlineData("""<html>""", "")]
    public void An_outline_is_the_text_without_its_bulk(string text, string expected)
    {
        var bytes = Encoding.UTF8.GetBytes(text
            .Replace("LONG", $"\"{new string('x', 9_000)}\"", StringComparison.Ordinal)
            .Replace("MANY", string.Concat(Enumerable.Repeat($"{{\"a\":\"{new string('x', 1_000)}\"}},", 600)), StringComparison.Ordinal));
        foreach (var size in new[] { 1, 7, 5_000, bytes.Length }.Where(size => bytes.Length / size < 100_000))
        {
            var outline = new JsonOutline(static _ => false);
            foreach (var piece in bytes.Chunk(size)) outline.Feed(piece);
            Assert.Equal(expected, Encoding.UTF8.GetString(outline.Result));
        }
    }

    [Fact]
    public void An_outline_of_very_many_members_is_bounded_and_has_the_wanted_ones()
    {
        var outline = new JsonOutline(static name => name == "\"id\"");
        outline.Feed("{"u8);
        for (var i = 0; i < 5_000; i++) outline.Feed(Encoding.ASCII.GetBytes($"\"m{i}\":{{\"a\":\"{new string('x', 1_000)}\"}},"));
        outline.Feed("\"id\":7}"u8);
        Assert.InRange(outline.Result.Length, 1, JsonOutline.OutlineSizeMax + 2_000);
        Assert.EndsWith("},\"id\":7}", Encoding.ASCII.GetString(outline.Result), StringComparison.Ordinal);
    }
}
