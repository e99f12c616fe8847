using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Tests.Unit.Translation.Documents;

/// <summary>The differences between two documents, and the patches that are made of them.</summary>
public sealed class DocumentDiffTests
{
    [Theory]
    [InlineData("""{"a":1,"b":2}""", """{"b":2,"a":1}""", "", "")]
    [InlineData("""{"a":1,"b":{"c":1,"d":1}}""", """{"e":1,"b":{"d":2}}""", "e b.d b.c a", "e b.d b.c a")]
    [InlineData("""{"a":null,"b":[],"c":{}}""", "{}", "a b c", "")]
    [InlineData("{}", """{"a":{"b":1}}""", "a", "a.b")]
    [InlineData("""{"a":[]}""", """{"a":{}}""", "a", "a")]
    [InlineData("""{"a":[1,{"b":1}]}""", """{"a":[1,{"b":2}]}""", "a", "a[1].b")]
    [InlineData("""{"a":[1]}""", """{"a":[1,2]}""", "a", "a")]
    [InlineData("""{"a":1}""", """{"a":1.0}""", "", "a")]
    [InlineData("""{"a":1}""", """{"a":"1"}""", "a", "a")]
    public void Exact_and_lenient_rules_find_their_own_differences(string before, string after, string exact, string lenient)
    {
        Assert.Equal(exact, Places(DocumentDiff.Exact));
        Assert.Equal(lenient, Places(DocumentDiff.Lenient));

        string Places(DocumentDiff diff) => string.Join(' ', diff.Between(Parse(before), Parse(after)).Select(found => found.Display()));
    }

    [Theory]
    [InlineData("""{"a":1,"b":{"c":1,"d":1}}""", """{"b":{"d":2},"x/~k":{"0":[1]}}""")]
    [InlineData("""{"a":{"b":1}}""", """{"a":{}}""")]
    [InlineData("""{"a":{"b":1},"c":[1]}""", """{"a":[1],"c":{"0":1}}""")]
    public void Each_patch_of_the_differences_makes_the_later_document(string before, string after)
    {
        var (from, to) = (Parse(before), Parse(after));
        var found = DocumentDiff.Exact.Between(from, to).ToList();
        Assert.True(JsonNode.DeepEquals(to, JsonPatch.Apply(from, JsonPatch.Of(found))));
        Assert.True(JsonNode.DeepEquals(to, JsonPatch.Apply(from, JsonPatch.Of(DocumentDiff.Exact.ByMember(from, to)))));
        Assert.True(JsonNode.DeepEquals(to, MergePatch.Apply(from, MergePatch.Of(found))));
        Assert.True(JsonNode.DeepEquals(to, DocumentEditor.With(from, found)));
        Assert.Equal(before, from.ToJsonString());
    }

    [Fact]
    public void A_patch_by_member_has_whole_members()
    {
        var found = DocumentDiff.Exact.ByMember(Parse("""{"a":{"b":1,"c":1},"d":1,"e":1}"""), Parse("""{"a":{"b":1,"c":2},"e":1}"""));
        Assert.Equal("""{"a":{"b":1,"c":2},"d":null}""", MergePatch.Of(found).ToJsonString());
        Assert.Equal(
            """[{"op":"replace","path":"/a","value":{"b":1,"c":2}},{"op":"remove","path":"/d"}]""", JsonPatch.Of(found).ToJsonString());
    }

    [Theory]
    [InlineData("""{"op":"add","path":"/l/1","value":9}""", """{"l":[1,9,2]}""")]
    [InlineData("""{"op":"add","path":"/l/-","value":9}""", """{"l":[1,2,9]}""")]
    [InlineData("""{"op":"move","from":"/l/0","path":"/a"}""", """{"l":[2],"a":1}""")]
    [InlineData("""{"op":"copy","from":"/l/1","path":"/l/0"}""", """{"l":[2,1,2]}""")]
    [InlineData("""{"op":"test","path":"/l/1","value":2}""", """{"l":[1,2]}""")]
    [InlineData("""{"op":"test","path":"/l/1","value":1}""", null)]
    [InlineData("""{"op":"add","path":"/l/3","value":9}""", null)]
    [InlineData("""{"op":"add","path":"/a/b","value":9}""", null)]
    [InlineData("""{"op":"add","path":"","value":{}}""", null)]
    [InlineData("""{"op":"replace","path":"/a","value":9}""", null)]
    [InlineData("""{"op":"remove","path":"/l/2"}""", null)]
    public void A_step_needs_its_place(string step, string? result) =>
        Assert.Equal(result, JsonPatch.Apply(Parse("""{"l":[1,2]}"""), [Parse(step)])?.ToJsonString());

    [Fact]
    public void A_merge_patch_merges_elements_only_when_told_how()
    {
        var (document, patch) = (Parse("""{"l":[{"n":1,"a":1},{"n":2}]}"""), Parse("""{"$x":1,"l":[{"n":1,"b":1},{"n":2,"$gone":1}]}"""));
        var lists = new ElementMerge(["n"], element => element.ContainsKey("$gone"));
        Assert.Equal("""{"l":[{"n":1,"a":1,"b":1}]}""", MergePatch.Apply(document, patch, lists).ToJsonString());
        Assert.True(JsonNode.DeepEquals(patch, MergePatch.Apply(document, patch)));
    }

    private static JsonObject Parse(string text) => JsonNode.Parse(text)!.AsObject();
}
