using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Lists;

/// <summary>What may be a document is not joined in silence, and a joined list is not saved as one.</summary>
[InSimulatedTime]
public sealed class JoinedDocumentsTests : ListingSites
{
    private const string Flows = """[{"id":"SITE-tab","label":"SITE"},{"id":"SITE-node","x":1}]""";

    [Theory]
    [InlineData("Site1 & Site2", """ "rev":"secret-SITE" """, "rev")]
    [InlineData("Site1 + Site2", """ "checksum":"secret-SITE","total":1 """, "checksum")]
    [InlineData("everywhere", """ "meta":{"state":"secret-SITE","count":1} """, "meta.state")]
    [InlineData("everywhere", """ "settings":{"secret-SITE":true} """, "settings")]
    [InlineData("everywhere", """ "account":"secret-SITE" """, "account")]
    [InlineData("everywhere", """ "preview":"secret-SITE" """, "preview")]
    [InlineData("everywhere", """ "errors":["secret-SITE"] """, "errors")]
    public async Task A_member_that_differs_is_named_without_its_value(string scope, string members, string named)
    {
        AllSay("items", $$"""{"flows":[{"id":"SITE"}],{{members}}}""");
        var warning = WarningsIn(await GetAsync("/flows", scope: scope));
        Assert.Contains($"differ in '{named}'.", warning, StringComparison.Ordinal);
        Assert.Contains("\"ofEverySite\": [\"/flows\"]", warning, StringComparison.Ordinal);
        Assert.Contains($"\"lists\": {{\"ofOneSite\": [\"{named}\"]}}", warning, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", warning, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/flows", 3)]
    [InlineData("/v1/flows", 1)]
    public async Task Either_advised_line_ends_the_warning(string path, int count)
    {
        AllSay("told", """{"flows":[{"id":"SITE"}],"rev":"SITE","meta":{"state":"SITE"}}""");
        var answer = await GetAsync(path, "told");
        Assert.Equal(("", count), (WarningsIn(answer), ElementsOf(answer).Count));
    }

    [Theory]
    [InlineData("/flows", "stamp", true)]
    [InlineData("/flows", "took", false)]
    [InlineData("/notes", "stamp", false)]
    public async Task A_profile_leaves_only_the_revision_of_what_is_written_as_a_whole(string path, string member, bool isWarned)
    {
        AllSay("editor", $$"""{"flows":[{"id":"SITE"}],"{{member}}":"SITE"}""");
        Assert.Equal(isWarned, WarningsIn(await GetAsync(path, "editor")).Length > 0);
    }

    [Fact]
    public async Task Counts_and_paging_may_differ_and_each_count_is_that_of_all_sites()
    {
        AllSay("items", """{"hits":[{"id":"SITE"}],"estimatedTotalHits":1,"unread_count":0,"from":1,"links":{"self":"SITE"},"v":1}""");
        Says("Site2", "items", """{"hits":[{"id":"a"},{"id":"b"}],"estimatedTotalHits":2,"unread_count":2,"from":7,"links":{},"v":1}""");
        var answer = await GetAsync("/v1/hits");
        var body = JsonNode.Parse(answer.Content)!;
        Assert.Equal(("", 4, 2), (WarningsIn(answer), (int)body["estimatedTotalHits"]!, (int)body["unread_count"]!));
    }

    [Fact]
    public async Task Members_after_a_very_long_list_are_not_taken_to_be_the_same()
    {
        var flows = string.Join(',', Enumerable.Range(0, 300).Select(n => $$"""{"id":"SITE-{{n}}","text":"{{new string('x', 8000)}}"}"""));
        AllSay("items", $$"""{"flows":[{{flows}}],"rev":"SITE"}""");
        Assert.Contains("too long to compare", WarningsIn(await GetAsync("/flows")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/query?q=a", """{"results":[{"statement_id":0,"of":"SITE"},{"statement_id":1,"of":"SITE"}]}""", "only the first")]
    [InlineData("/query?q=a", """{"results":[{"series":[{"of":"SITE"}]}]}""", "only the first")]
    [InlineData("/orders?q=a", """{"results":[{"lines":[{"of":"SITE"}]}]}""", null)]
    [InlineData("/query?q=a", """{"results":[{"order_id":1,"of":"SITE"}]}""", null)]
    [InlineData("/a/settings", """{"shown":["SITE"],"sorted":[],"pagination":{"max":9}}""", "a part of one document")]
    [InlineData("/config/shop/routes", """[{"to":"SITE"}]""", "a part of the document /config/shop")]
    [InlineData("/config/shop/stop-words", """["SITE"]""", "a part of the document /config/shop")]
    [InlineData("/config/shop/stop-words", """["same"]""", null)]
    [InlineData("/config/shop/visits", """[{"to":"SITE"}]""", null)]
    public async Task Answers_and_parts_of_a_document_get_a_warning(string target, string body, string? why)
    {
        AllAnswer("items", (_, asked) => asked == "/config/shop" ? """{"routes":[{"to":"SITE"}],"stopWords":["SITE"]}""" : body);
        var warning = WarningsIn(await GetAsync(target));
        if (why is null) Assert.Equal("", warning);
        else Assert.Contains(why, warning, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("items", "POST", "Site1 & Site2", Flows)]
    [InlineData("items", "POST", "Site1 + Site2", Flows)]
    [InlineData("items", "PUT", "Site1", """[{"id":1,"of":"SITE"}]""")]
    [InlineData("items", "PATCH", "", """[{"to":"SITE","by":"\u003c"}]""")]
    [InlineData("items", "POST", "", """[{"id":"same"}]""")]
    [InlineData("editor", "POST", "Site1 & Site2", $$"""{"flows":{{Flows}},"stamp":"SITE"}""")]
    public async Task A_joined_list_is_not_saved(string service, string method, string scope, string list)
    {
        AllSay(service, list);
        var edited = JsonNode.Parse((await GetAsync("/flows", service, scope: "Site1 + Site2")).Content)!;
        (edited as JsonArray ?? edited["flows"]!.AsArray()).Add(new JsonObject { ["id"] = "new" });
        var saved = await SaveAsync(service, method, scope, edited.ToJsonString(new() { WriteIndented = true }));
        Assert.Equal(422, Status(saved));
        Assert.Contains("\"ofEverySite\": [\"/flows\"]", (string)JsonNode.Parse(saved.Content)!["detail"]!, StringComparison.Ordinal);
        Assert.DoesNotContain(
            Names.SelectMany(name => Sites[name].Log), one => one.Asked.FirstLine.Split(' ')[0] is not ("GET" or "HEAD"));
    }

    [Theory]
    [InlineData("Site1 + Site2", """[{"id":"Site1-tab"},{"id":"Site1-node"},{"id":"new"}]""", true)]
    [InlineData("Site1", """[{"id":"Site2-tab"},{"id":"Site2-node"}]""", true)]
    [InlineData("Site1 + Site2", """[{"id":"Site2-tab"},{"id":"Site2-node"}]""", false)]
    [InlineData("Site1", """{"id":"new","wires":["Site1-tab","Site2-tab"]}""", true)]
    [InlineData("Site1", "no JSON", true)]
    public async Task One_sites_list_is_saved_where_the_client_means_it(string scope, string body, bool isSaved)
    {
        AllSay("items", Flows);
        await GetAsync("/flows", scope: "Site1 + Site2");
        Assert.Equal(isSaved ? 200 : 422, Status(await SaveAsync("items", "POST", scope, body)));
        Assert.Equal(isSaved, Sites["Site1"].Log.Any(one => one.Asked.Content == body));
    }

    [Theory]
    [InlineData("", 422)]
    [InlineData("Site1", 200)]
    public async Task A_site_without_elements_gets_those_of_another_only_by_a_scope(string scope, int status)
    {
        AllSay("items", Flows);
        Says("Site1", "items", "[]");
        var joined = await GetAsync("/flows", scope: "Site1 + Site2");
        Assert.Equal(status, Status(await SaveAsync("items", "PUT", scope, joined.Content)));
    }

    private Task<Asked> SaveAsync(string service, string method, string scope, string body) => Sites.WithTimeAsync(
        Sites["Site1"].AskAsync(service, method, "/flows", (scope.Length == 0 ? "" : $"Scope: {scope}\r\n") + Json, body));
}
