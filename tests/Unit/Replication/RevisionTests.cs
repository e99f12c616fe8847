using System.Text.Json.Nodes;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Replication.PairOfSites;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Each site issues revisions of its own, and gets its own in a replicated change.</summary>
[InSimulatedTime]
public sealed class RevisionTests
{
    private const string Revision = """, "revision": { "field": "_rev", "parameter": "rev", "header": "If-Match" }""";

    private readonly Documents _first = new("a");
    private readonly Documents _second = new("b");

    // Both sites have /docs/d, at the revisions a1 and b1.
    private async Task<PairOfSites> StartAsync(string? members)
    {
        var resources = members is null ? null : $$""" "docs": { "collection": "/docs", "idChosenBy": "client" {{members}} } """;
        var pair = await PairOfSites.StartAsync(resources, _first.Respond, _second.Respond);
        Assert.Equal(201, StatusOf(await pair.AskAsync("PUT", "/docs/d", Both + Json, """{"n":1}""")));
        return pair;
    }

    private static Asked LastWrite(PairOfSites pair) =>
        pair.Got("Site2").Last(one => !one.FirstLine.StartsWith("GET ", StringComparison.Ordinal));

    private static void AssertApplied(Asked response) =>
        Assert.Equal((200, "Site1=applied; Site2=applied"), (StatusOf(response), response.Field("Cheops-Replicas")));

    [Theory]
    [InlineData("PUT", "", Json, """{"n":2,"_rev":"a1"}""")]
    [InlineData("PUT", "", "Content-Type: application/x-www-form-urlencoded\r\n", """{"n":2,"_rev":"a1"}""")]
    [InlineData("PUT", "?x=a1&rev=a1", Json, """{"n":2}""")]
    [InlineData("PUT", "", Json + "If-Match: \"a1\"\r\n", """{"n":2}""")]
    [InlineData("PATCH", "", Json, """{"_rev":"a1","n":2}""")]
    [InlineData("PATCH", "", "Content-Type: application/json-patch+json\r\n", """[{"op":"test","path":"/_rev","value":"a1"}]""")]
    [InlineData("PATCH", "", "Content-Type: application/x-www-form-urlencoded\r\n", "n=2&_rev=a1")]
    [InlineData("POST", "/close", Json, """{"_rev":"a1"}""")]
    [InlineData("DELETE", "?rev=a1", "", "")]
    [InlineData("DELETE", "", "If-Match: a1\r\n", "")]
    public async Task Each_site_gets_its_own_where_the_client_has_put_one(string method, string rest, string headers, string body)
    {
        await using var pair = await StartAsync(Revision);
        AssertApplied(await pair.AskAsync(method, "/docs/d" + rest, headers, body));
        var got = pair.Got("Site2").Last(one => one.FirstLine.StartsWith(method, StringComparison.Ordinal));
        Assert.Equal($"{method} /docs/d{rest.Replace("rev=a1", "rev=b1", StringComparison.Ordinal)} HTTP/1.1", got.FirstLine);
        Assert.Equal(body.Replace("a1", "b1", StringComparison.Ordinal), got.Content);
    }

    [Fact]
    public async Task A_POST_to_the_collection_is_a_change_only_with_a_revision()
    {
        const string About = """, "id": "_id", "about": { "item": "/docs/{id}", "id": "_id", "onlyWith": "_rev" }""";
        await using var pair = await StartAsync(Revision + About);
        AssertApplied(await pair.AskAsync("POST", "/docs", Json, """{"_id":"d","_rev":"a1"}"""));
        Assert.Equal("""{"_id":"d","_rev":"b1"}""", LastWrite(pair).Content);
        Assert.Null((await pair.AskAsync("POST", "/docs", Json, """{"_id":"d"}""")).Field("Cheops-Operation"));
    }

    [Fact]
    public async Task A_batch_beside_replicants_says_that_it_reaches_one_site()
    {
        await using var pair = await StartAsync(""" }, "batches": { "collection": "/docs/_bulk", "instead": "send each" """);
        var response = await pair.AskAsync("POST", "/docs/_bulk", Json, """[{"_rev":"a1"}]""");
        Assert.Contains("reaches Site1 alone: send each", response.Field("Warning"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_large_document_gets_it_too()
    {
        await using var pair = await StartAsync(Revision);
        var text = new string('t', Bounds.BodyMemorySizeMax);
        AssertApplied(await pair.AskAsync("PUT", "/docs/d", Json, $$"""{"t":"{{text}}","_rev":"a1"}"""));
    }

    [Fact]
    public async Task Values_that_only_look_like_it_stay_as_written()
    {
        const string Values = """ "old":{"_rev":"a1"},"t":"\u00e9\ud800\/","x":1.10e400,"big":123456789012345678901234567890123""";
        await using var pair = await StartAsync(Revision);
        AssertApplied(await pair.AskAsync("PUT", "/docs/d", Json, $$"""{"_rev":"a1",{{Values.Trim()}}}"""));
        Assert.Equal($$"""{"_rev":"b1",{{Values.Trim()}}}""", LastWrite(pair).Content);

        AssertApplied(await pair.AskAsync("PUT", "/docs/d/attachment?rev=a2", Json, """{"_rev":"a1"}"""));
        Assert.Equal("""{"_rev":"a1"}""", LastWrite(pair).Content);
    }

    [Fact]
    public async Task A_stale_revision_is_refused_by_the_deciding_site()
    {
        await using var pair = await StartAsync(Revision);
        AssertApplied(await pair.AskAsync("PUT", "/docs/d", Json, """{"_rev":"a1"}"""));
        Assert.Equal(409, StatusOf(await pair.AskAsync("PUT", "/docs/d", Json, """{"_rev":"a1"}""")));
        Assert.Equal(("a2", "b2"), (_first.Current, _second.Current));
    }

    [Fact]
    public async Task A_stale_deletion_that_is_repeated_is_not_taken_for_done()
    {
        await using var pair = await StartAsync(Revision);
        _first.DropsNextDeletion = true;
        Assert.Equal(404, StatusOf(await pair.AskAsync("DELETE", "/docs/d?rev=a0")));
        Assert.Equal(("a1", "b1"), (_first.Current, _second.Current));
    }

    [Fact]
    public async Task A_path_without_a_collection_is_refused_first()
    {
        await using var pair = await StartAsync(null);
        Assert.Equal(422, StatusOf(await pair.AskAsync("PUT", "/database", Both)));
    }

    [Fact]
    public async Task MKCOL_makes_a_replicant()
    {
        await using var pair = await PairOfSites.StartAsync(null, _first.Respond, _second.Respond);
        Assert.Equal("Site1=applied; Site2=applied", (await pair.AskAsync("MKCOL", "/docs/d/", Both)).Field("Cheops-Replicas"));
        AssertApplied(await pair.AskAsync("DELETE", "/docs/d/", "If-Match: \"a1\"\r\n"));
    }

    [Theory]
    [InlineData("Content-Type: application/xml\r\n", "<d _rev='a1'/>")]
    [InlineData(Json + "Content-Encoding: gzip\r\n", "zipped")]
    public async Task A_body_that_cannot_be_fitted_is_refused_first(string headers, string body)
    {
        await using var pair = await StartAsync(Revision);
        var response = await pair.AskAsync("PUT", "/docs/d", headers, body);
        Assert.Equal((422, "a1"), (StatusOf(response), _first.Current));
        Assert.Contains("_rev", response.Content, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(""", "revision": { "header": "If-Match" }""")]
    public async Task A_service_that_insists_on_If_Match_gets_its_own_tag(string? members)
    {
        await using var pair = await StartAsync(members);
        AssertApplied(await pair.AskAsync("PUT", "/docs/d", Json + "If-Match: \"a1\"\r\n", "{}"));
        Assert.Equal("\"b1\"", LastWrite(pair).Field("If-Match"));
    }

    [Theory]
    [InlineData(null, "PUT", "", """{"_rev":"a1"}""", "\"field\": \"_rev\"")]
    [InlineData("", "PUT", "?rev=a1", "{}", "\"parameter\": \"rev\"")]
    [InlineData(null, "DELETE", "?rev=a1", "", "\"parameter\": \"rev\"")]
    [InlineData(""", "revision": { "field": "_rev" }""", "DELETE", "?rev=a1", "", "\"parameter\": \"rev\"")]
    public async Task The_first_failure_says_what_is_lacking(string? members, string method, string query, string body, string member)
    {
        await using var pair = await StartAsync(members);
        var response = await pair.AskAsync(method, "/docs/d" + query, Json, body);
        var advice = $"the profile lacks \"revision\": {{{member}}}";
        Assert.Equal("Site1=applied; Site2=failed", response.Field("Cheops-Replicas"));
        Assert.Contains(advice.Replace("\"", "\\\"", StringComparison.Ordinal), response.Field("Warning"), StringComparison.Ordinal);
        Assert.Contains(advice, await pair.FailureAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("MOVE", "/docs/d", "", "/docs/e")]
    [InlineData("COPY", "/docs/own", Both, "/docs/e")]
    [InlineData("MOVE", "/docs/own", "", "/docs/d")]
    [InlineData("MOVE", "/docs", "", "/others")]
    [InlineData("LOCK", "/docs/d", "", "")]
    public async Task A_move_or_a_lock_that_would_part_the_replicas_is_refused(string method, string path, string scope, string destination)
    {
        await using var pair = await StartAsync(null);
        Assert.Equal(422, StatusOf(await pair.AskAsync(method, path, $"{scope}Destination: http://app{destination}\r\n")));
        Assert.DoesNotContain(pair.Got("Site1"), got => got.FirstLine.StartsWith(method, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_move_among_the_parts_of_a_replicant_or_beside_it_goes_on()
    {
        await using var pair = await StartAsync("");
        AssertApplied(await pair.AskAsync("MOVE", "/docs/d/x", "Destination: /docs/d/y\r\n"));
        Assert.Equal(200, StatusOf(await pair.AskAsync("MOVE", "/docs/own", "Destination: /docs/other\r\n")));
    }

    // One document. A change must name the current revision somewhere; as in CouchDB, a deletion of an unknown revision finds nothing.
    private sealed class Documents(string site)
    {
        private int _count;
        private bool _exists;

        public string Current => $"{site}{_count}";

        public bool DropsNextDeletion { get; set; }

        public string? Respond(Asked asked)
        {
            var (method, tag) = (asked.FirstLine.Split(' ')[0], asked.Field("If-Match"));
            if (method == "DELETE" && DropsNextDeletion)
            {
                DropsNextDeletion = false;
                return null;
            }

            if (method == "MOVE") return Answer(200, "{}");
            if (method == "GET" && !_exists) return Answer(404, "{}");
            if (method == "GET") return Answer(200, new JsonObject { ["_rev"] = Current }.ToJsonString(), $"ETag: \"{Current}\"\r\n");
            var named = tag ?? (asked.FirstLine.Split("rev=") is [_, var inQuery] ? inQuery : asked.Content);
            if (_exists && named is "{}" or "") return Answer(428, "{}");
            if (_exists && !named.Contains(Current, StringComparison.Ordinal)) return Answer(method == "DELETE" ? 404 : 409, "{}");
            _exists = method != "DELETE";
            return Answer(++_count == 1 ? 201 : 200, "{}");
        }
    }
}
