using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Tests.Unit.Profiles;

namespace Cheops.Tests.Unit.Translation.Documents;

/// <summary>Which callers take a field for its site's own. Likeness hashes travel between agents, and must not change.</summary>
public sealed class SiteFieldGuessTests
{
    private const string Uuid = "\"0b9c3a52-7a0e-4b5f-9d57-2f1c6a8e4d10\"";
    private const string Time = "\"2026-01-02T03:04:05Z\"";

    private static readonly ServiceProfile Shop = ProfileReaderTests.Read("""
        { "profile": "p", "services": { "shop": { "resources": {
            "plain": { "collection": "/plain", "siteSpecific": ["port"], "choosable": ["port"] },
            "guarded": { "collection": "/guarded", "siteSpecific": ["port"], "choosable": ["port"],
                         "sameness": "uid", "guard": "uid" } } } } }
        """).Services["shop"];

    [Theory]
    [InlineData("name", "\"tea\"", "")]
    [InlineData("price", "3", "")]
    [InlineData("id", "7", "made likeness merge create")]
    [InlineData("id", "\"tea\"", "made likeness merge create")]
    [InlineData("_id", Uuid, "made likeness merge create")]
    [InlineData("_id", "\"tea\"", "merge create")]
    [InlineData("uuid", "7", "made merge create")]
    [InlineData("owner", Uuid, "likeness")]
    [InlineData("owner", "\"1099511627776\"", "likeness")]
    [InlineData("owner", "\"7\"", "")]
    [InlineData("created_at", Time, "made stored likeness merge create")]
    [InlineData("created", "3", "made stored likeness merge create")]
    [InlineData("pushed_at", Time, "made stored likeness merge")]
    [InlineData("lastLogin", Time, "made stored likeness merge")]
    [InlineData("pushed_at", "\"never\"", "")]
    [InlineData("expires_at", Time, "likeness merge")]
    [InlineData("note", "\"prod-eu-01 db: main\"", "merge")]
    [InlineData("size", "1000000000", "likeness")]
    [InlineData("size", "999999999", "")]
    [InlineData("html_url", "\"https://site1/a/7\"", "made stored likeness merge")]
    [InlineData("self", "\"/a/7\"", "made stored merge")]
    [InlineData("link", "3", "merge")]
    [InlineData("home", "\"http://site1/a\"", "likeness")]
    [InlineData("links", "[\"a\"]", "made likeness merge")]
    [InlineData("links", "\"a\"", "merge")]
    [InlineData("star_count", "3", "made")]
    [InlineData("viewCount", "3", "made")]
    [InlineData("star_count", "\"3\"", "")]
    [InlineData("version", "3", "merge writes")]
    [InlineData("version", "\"1.2\"", "merge")]
    [InlineData("_generation", "3", "merge writes")]
    [InlineData("apiVersion", "3", "merge")]
    [InlineData("_rev", "\"1-a\"", "made stored merge create")]
    [InlineData("_rev", "1", "made stored merge writes create")]
    [InlineData("etag", "\"a\"", "made stored merge")]
    [InlineData("ETag", "\"a\"", "merge")]
    [InlineData("port", "80", "made stored likeness merge")]
    public void Each_caller_ignores_its_own_choice_of_fields(string name, string value, string callers) =>
        Assert.Equal(callers, CallersIgnoring(Shop.Resources["plain"], name, value));

    [Theory]
    [InlineData("_id", "\"tea\"", "")]
    [InlineData("pushed_at", Time, "likeness")]
    [InlineData("self", "\"/a/7\"", "")]
    [InlineData("star_count", "3", "")]
    [InlineData("version", "3", "")]
    [InlineData("_rev", "\"1-a\"", "")]
    [InlineData("created_at", Time, "made stored likeness merge create")]
    [InlineData("port", "80", "made stored likeness merge create")]
    public void Only_likeness_guesses_where_the_profile_names_all_fields_of_a_site(string name, string value, string callers) =>
        Assert.Equal(callers, CallersIgnoring(Shop.Resources["guarded"], name, value));

    [Theory]
    [InlineData("/cheops:parts/tags/id", (byte)FieldKind.Leaf)]
    [InlineData("/rules/~kurl=\"self\"", (byte)FieldKind.Element)]
    [InlineData("/rules/~kname=link", (byte)FieldKind.Element)]
    public void Merging_makes_no_guess_about_parts_and_elements(string path, byte kind) =>
        Assert.False(DocumentShape.Of(Shop.Resources["plain"]).LooksSiteOwn(new(path, "{}", (FieldKind)kind)));

    [Fact]
    public void A_likeness_keeps_its_hashes()
    {
        var kind = Shop.Resources["plain"];
        var body = $$$"""{"id":7,"name":"tea","price":3,"open":true,"at":{{{Time}}},"shop":{"id":{"a":1},"city":"Ghent","size":2e9}}""";
        var hashes = new Likeness("c3f637261bb9ddf99", "c89136953bf43fbb");
        Assert.Equal(hashes, Likeness.Of(kind, kind.Rules.Fields, Encoding.UTF8.GetBytes(body)));
    }

    // "made" compares what a service has made and numbered, and "stored" a document that a client has put under a name.
    private static string CallersIgnoring(ResourceProfile kind, string name, string value)
    {
        var (shape, field) = (DocumentShape.Of(kind), new Field($"/{name}", value));
        (string Caller, bool Ignores)[] results =
        [
            ("made", ComparisonIgnores(kind, name, value, isNamed: false)),
            ("stored", ComparisonIgnores(kind, name, value, isNamed: true)),
            ("likeness", LikenessOf(kind, Content(name, value)) == LikenessOf(kind, Content(name, "null"))),
            ("merge", shape.LooksSiteOwn(field)),
            ("writes", ReplicaContents.CountersIn(kind, Content(name, value)).Any()),
            ("create", shape.HindersCreate(field)),
        ];
        return string.Join(' ', results.Where(result => result.Ignores).Select(result => result.Caller));
    }

    // Of a link, only the host and the ids are ignored.
    private static bool ComparisonIgnores(ResourceProfile kind, string name, string value, bool isNamed)
    {
        var other = value.Contains("/a/7", StringComparison.Ordinal) ? "\"https://site2/a/8\"" : "null";
        return !new ContentComparison(kind, isNamed, [], Content(name, value), Content(name, other)).ItemDiffers;
    }

    private static Likeness? LikenessOf(ResourceProfile kind, ResourceContent content) =>
        Likeness.Of(kind, kind.Rules.Fields, content.Encode());

    private static ResourceContent Content(string name, string value) =>
        ResourceContent.Of(Encoding.UTF8.GetBytes(new JsonObject { ["title"] = "a", [name] = JsonNode.Parse(value) }.ToJsonString()));
}
