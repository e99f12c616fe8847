using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Tests.Unit.Translation;

/// <summary>In what two resources differ: what belongs to a site and what keeps the books is no difference.</summary>
public sealed class ResourceDiffTests
{
    private static readonly ResourceProfile ConfigMaps = BuiltInProfiles.Find("kubernetes")!.Services["kube"].Resources["configmaps"];

    private static string Compare(string one, string other, bool isWhole) =>
        ResourceDiff.Differences(ConfigMaps, Encoding.UTF8.GetBytes(one), Encoding.UTF8.GetBytes(other), isWhole) is { } fields
            ? string.Join(", ", fields)
            : "unknown";

    [Theory]
    [InlineData("""{"metadata":{"name":"a","uid":"1"},"data":{"a":"b"}}""", """{"data":{"a":"b"},"metadata":{"uid":"2","name":"a"}}""", "")]
    [InlineData("""{"metadata":{"labels":null},"data":{"a":"b"}}""", """{"metadata":{},"data":{"a":"b"}}""", "")]
    [InlineData(
        """{"metadata":{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"x"}}}""", """{"metadata":{"name":null}}""", "")]
    [InlineData("""{"data":{"a":"b"}}""", """{"data":{"a":"c"}}""", "data.a")]
    [InlineData("""{"data":{"a":"b","c":"d"}}""", """{"data":{"a":"b"}}""", "data.c")]
    [InlineData("""{"list":[{"a":1},{"a":2}]}""", """{"list":[{"a":1},{"a":3}]}""", "list[1].a")]
    [InlineData("""{"list":[1]}""", """{"list":[1,2]}""", "list")]
    [InlineData("""{"a":1}""", """{"a":{"b":1}}""", "a")]
    [InlineData("""{"a":1,"b":1,"c":1,"d":1}""", "{}", "a, b, c")]
    [InlineData("""{"a":""", "{}", "unknown")]
    public void Two_are_compared_as_their_sites_show_them(string one, string other, string differs) =>
        Assert.Equal(differs, Compare(one, other, isWhole: true));

    // A service puts in what a client left out.
    [Theory]
    [InlineData("""{"data":{"a":"b"},"immutable":false}""", """{"data":{"a":"b"}}""", "")]
    [InlineData("""{"data":{"a":"b"}}""", """{"data":{"a":"b"},"immutable":true}""", "immutable")]
    public void Of_what_a_client_says_only_that_is_compared(string there, string said, string differs) =>
        Assert.Equal(differs, Compare(there, said, isWhole: false));

    [Fact]
    public void An_excerpt_has_the_chosen_fields_alone()
    {
        ImmutableArray<FieldPath> fields =
            [FieldPath.Parse("metadata.name")!, FieldPath.Parse("metadata.annotations['a.b/c']")!, FieldPath.Parse("kind")!];
        var excerpt = Excerpt.Of(
            """{"kind":"Map","metadata":{"name":"a","uid":"1","annotations":{"a.b/c":"{\"x\":1}","d":"e"}},"data":{"name":"b"}}"""u8
                .ToArray(),
            fields);
        Assert.Equal(
            """{"kind":"Map","metadata":{"name":"a","annotations":{"a.b/c":"{\"x\":1}"}}}""", Encoding.UTF8.GetString(excerpt!.Value.Span));
        Assert.Null(Excerpt.Of("[]"u8.ToArray(), fields));
        Assert.Null(Excerpt.Of("{"u8.ToArray(), fields));
    }

    [Fact]
    public void A_name_with_half_of_a_surrogate_pair_cannot_be_compared() =>
        Assert.Equal("unknown", Compare("""{"\ud800":1}""", """{"a":1}""", isWhole: true));
}
