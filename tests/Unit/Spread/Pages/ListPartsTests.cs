using System.Buffers;
using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Json;
using CsCheck;

namespace Cheops.Tests.Unit.Spread.Pages;

/// <summary>The single steps by which lists are joined.</summary>
public class ListPartsTests
{
    private const string Table = """
        {"kind":"Table","apiVersion":"meta.k8s.io/v1","metadata":{"resourceVersion":"204","remainingItemCount":2},
         "columnDefinitions":[{"name":"Name","type":"string"}],
         "rows":[{"cells":["%"],"object":{"kind":"PartialObjectMetadata","metadata":{"name":"%","annotations":{"a":"b"}}}},
                 {"cells":[],"object":null}]}
        """;

    [Fact]
    public async Task Tables_get_a_column_that_tells_the_site()
    {
        var kube = BuiltInProfiles.Find("kubernetes")!.Services["kube"];
        var merged = JsonNode.Parse(await MergeAsync(kube.Lists, kube.SiteField, "/api/v1/pods?limit=500",
            Table.Replace("%", "a", StringComparison.Ordinal), Table.Replace("%", "b", StringComparison.Ordinal)))!;
        const string SiteColumn = """{"name":"Site","type":"string","format":"","description":"The site where it is.","priority":0}""";
        Assert.Equal($$"""[{"name":"Name","type":"string"},{{SiteColumn}}]""", merged["columnDefinitions"]!.ToJsonString());
        Assert.Equal("""["a","Site1"] ["Site1"] ["b","Site2"] ["Site2"]""",
            string.Join(' ', merged["rows"]!.AsArray().Select(row => row!["cells"]!.ToJsonString())));
        Assert.Equal("""{"cheops.io/site":"Site2","a":"b"}""", merged["rows"]![2]!["object"]!["metadata"]!["annotations"]!.ToJsonString());
        Assert.Null(merged["rows"]![3]!["object"]);
        Assert.Equal("resourceVersion", Assert.Single(merged["metadata"]!.AsObject()).Key);
    }

    [Fact]
    public async Task What_a_profile_says_nothing_of_is_joined_by_conventions()
    {
        Assert.Equal("""[{"id":1},{"id":1},2]""",
            await MergeAsync(ListProfile.Conventions, null, "/v1/orders", """ [{"id":1}] """, """[{"id":1}, 2]"""));
        Assert.Equal("""{"at":5,"orders":[1,2],"more":{"x":1}}""", await MergeAsync(ListProfile.Conventions, null, "/v1/orders",
            """{"at":5,"orders":[1],"more":{"x":1}}""", """{"orders":[2]}"""));
        await Assert.ThrowsAsync<NoListException>(() =>
            MergeAsync(ListProfile.Conventions, null, "/v1/orders/7", """{"id":7,"lines":[1]}""", """{"id":7,"lines":[2]}"""));
    }

    // Texts with what ends or escapes one, numbers, and nested lists, as any service may answer.
    private static readonly string[] Values = ["\"a]\\\"}\"", "\"\\u00e9\\\\\"", "\"é€😀\"", "-1.5e3", "null", "true", "{}", "[]",
        "[[1],{\"a\":[2]}]", """{"id":7,"items":[{"x":"]"}], "text" : "{" }"""];

    private static readonly string[] Spaces = ["", " ", "\n\t"];

    [Fact]
    public Task Any_lists_in_any_pieces_are_joined_without_losing_or_changing_an_element() =>
        Gen.Select(Gen.Int[0, Values.Length - 1].Array[0, 6].Array[1, 4], Gen.Bool, Gen.Int[0, Spaces.Length - 1], Gen.Int[0, 1_000_000])
            .SampleAsync(async (drawn, isNamed, between, seed) =>
        {
            var (sites, space) = (drawn.Select(elements => elements.Select(i => Values[i]).ToArray()).ToArray(), Spaces[between]);
            var answers = sites.Select(elements => $"{space}[{space}{string.Join($"{space},{space}", elements)}{space}]{space}")
                .Select(list => isNamed ? $$"""{"more":"[",{{space}}"orders":{{list}} }""" : list).ToArray();
            var merged = JsonNode.Parse(await MergeAsync(ListProfile.Conventions, null, "/v1/orders", seed, answers))!;
            Assert.Equal(sites.SelectMany(elements => elements).Select(one => JsonNode.Parse(one)?.ToJsonString()),
                (isNamed ? merged["orders"] : merged)!.AsArray().Select(one => one?.ToJsonString()));
        });

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_compressed_body_is_decoded_from_any_pieces(int seed)
    {
        var text = string.Join(',', Enumerable.Range(0, seed == 3 ? 500 : 50_000));
        using var packed = new MemoryStream();
        await using (var gzip = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true))
            await gzip.WriteAsync(Encoding.ASCII.GetBytes(text));
        var decoded = await new GzipBody(new PiecewiseBody(packed.ToArray(), seed)).ReadAllAsync(int.MaxValue);
        Assert.Equal(text, Encoding.ASCII.GetString(decoded.Span));
    }

    [Fact]
    public async Task Counts_are_added_up()
    {
        var lists = ListProfile.Conventions with { Counts = [FieldPath.Parse("page.total")!] };
        Assert.Equal("""{"rows":[1,2],"page":{"total":12}}""",
            await MergeAsync(lists, null, "/x", """{"page":{"total":5},"rows":[1]}""", """{"page":{"total":7},"rows":[2]}"""));
    }

    [Theory]
    [InlineData("""{"id":1}""", "site", """{"site":"S","id":1}""")]
    [InlineData("{}", "site", """{"site":"S"}""")]
    [InlineData("""{ "site" : [1] , "a":2}""", "site", """{ "site" : "S" , "a":2}""")]
    [InlineData("""{"metadata":{ },"a":1}""", "metadata.annotations.x", """{"metadata":{"annotations":{"x":"S"} },"a":1}""")]
    [InlineData("""{"metadata":{"annotations":null}}""", "metadata.annotations.x", """{"metadata":{"annotations":null}}""")]
    [InlineData("7", "site", "7")]
    public void An_element_is_marked_and_else_left_as_it_is(string element, string field, string expected)
    {
        var output = new ArrayBufferWriter<byte>();
        ElementMark.Write(Encoding.UTF8.GetBytes(element), FieldPath.Parse(field)!.Segments.AsSpan(), "S", output);
        Assert.Equal(expected, Encoding.UTF8.GetString(output.WrittenSpan));
    }

    [Fact]
    public void A_request_is_asked_of_sites_without_what_one_of_them_alone_understands()
    {
        var kube = new ListQuery("/api/v1/pods?labelSelector=a%3Db&limit=500&resourceVersion=0&continue=x",
            BuiltInProfiles.Find("kubernetes")!.Services["kube"].Lists);
        Assert.Equal(("x", 500), (kube.From, kube.Limit));
        Assert.Equal("/api/v1/pods?labelSelector=a%3Db&limit=20&continue=y%2Bz", kube.TargetFor("y+z", 20));
        Assert.Equal("/api/v1/pods?labelSelector=a%3Db", kube.TargetFor("", null));
        Assert.True(new ListQuery("/api/v1/pods?watch=True", BuiltInProfiles.Find("kubernetes")!.Services["kube"].Lists).IsWatch);
    }

    [Theory]
    [InlineData("sort=name:asc,size:desc", "name size- created_at- id-")]
    [InlineData("sort_key=name&sort_key=size&sort_dir=asc", "name size- created_at- id-")]
    [InlineData("", "created_at- id-")]
    public void A_request_tells_by_what_elements_are_sorted(string query, string expected)
    {
        var sorted = new ListQuery($"/v2/images?{query}", BuiltInProfiles.Find("openstack")!.Services["glance"].Lists).Sort;
        Assert.Equal(expected, string.Join(' ', sorted.Select(key => string.Join('.', key.Field) + (key.Falls ? "-" : ""))));
    }

    [Theory]
    [InlineData("</v1/orders?page=2&per_page=5>; rel=\"next\", </v1/orders?page=9>; rel=\"last\"", "page=2&per_page=5")]
    [InlineData("<http://x/?page=1>; rel=prev, <http://x/y?page=3#top>; title=\"a\"; rel=\"next archives\"", "page=3")]
    [InlineData("<http://x/?page=1>; rel=\"prev\"", null)]
    [InlineData("nonsense", null)]
    public void A_link_tells_how_a_list_goes_on(string value, string? expected) => Assert.Equal(expected, LinkField.NextQuery(value));

    [Fact]
    public void A_continuation_is_bounded_and_no_other_word_is_one()
    {
        Assert.Null(Continuation.Write([.. Enumerable.Range(0, 500)
            .Select(i => new ListPlace($"Site{i}") { From = new string('x', 36) })]));
        foreach (var word in (string[])["", "abc", "cheops-", "cheops-!", "cheops-AQ", "cheops-AQA", "cheops-AwA"])
            Assert.False(Continuation.TryRead(word, out _), word);
    }

    [Fact]
    public void Only_sites_of_the_scope_are_asked_whatever_a_continuation_says()
    {
        var lists = BuiltInProfiles.Find("kubernetes")!.Services["kube"].Lists;
        var page = ListPage.Of(["Site2", "Site1"], [new ListPlace("Site9") { From = "x" }, new ListPlace("Site1") { IsDone = true }],
            lists, new ListQuery("/api/v1/pods", lists));
        Assert.Equal("Site2", Assert.Single(page.Asked).Site);
    }

    private static Task<string> MergeAsync(ListProfile lists, FieldPath? siteField, string target, params string[] answers) =>
        MergeAsync(lists, siteField, target, 0, answers);

    private static async Task<string> MergeAsync(ListProfile lists, FieldPath? siteField, string target, int seed, string[] answers)
    {
        var query = new ListQuery(target, lists);
        var merger = new ListMerger(
            [.. answers.Select((answer, i) =>
                new SiteList(new ListPlace($"Site{i + 1}"), new PiecewiseBody(answer, seed + i), lists, null, mayBeCut: false))],
            new MergeRules
            {
                Lists = lists,
                Query = query,
                SiteField = siteField,
                Follow = _ => throw new InvalidOperationException(),
                SitesOf = list => new(list.Site),
            });
        var body = new MergedBody(merger, query.TargetAfter);
        var text = new StringBuilder();
        for (ReadOnlyMemory<byte> piece; !(piece = await body.ReadAsync()).IsEmpty;) text.Append(Encoding.UTF8.GetString(piece.Span));
        return text.ToString();
    }
}
