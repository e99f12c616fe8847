using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Tests.Unit.Translation.Documents;

/// <summary>Writing and removing one value at a path.</summary>
public sealed class DocumentEditorTests
{
    private const string Two = """{"l":[{"n":1},{"n":2}]}""";

    [Theory]
    [InlineData("{}", "/a/b", "1", -1, """{"a":{"b":1}}""")]
    [InlineData("""{"a":1,"c":1}""", "/a/b", "1", -1, """{"a":{"b":1},"c":1}""")]
    [InlineData("""{"a":[5]}""", "/a/0", "1", -1, """{"a":{"0":1}}""")]
    [InlineData("{}", "/l/~kn=1/a", "2", -1, """{"l":[{"n":1,"a":2}]}""")]
    [InlineData(Two, "/l/~kn=1", """{"n":1,"a":2}""", 1, """{"l":[{"n":1,"a":2},{"n":2}]}""")]
    [InlineData(Two, "/l/~kn=3", """{"n":3}""", 1, """{"l":[{"n":1},{"n":3},{"n":2}]}""")]
    [InlineData(Two, "/l/~kn=3", """{"n":3}""", 7, """{"l":[{"n":1},{"n":2},{"n":3}]}""")]
    [InlineData(Two, "/l/~kn=3", """{"n":3}""", -1, """{"l":[{"n":1},{"n":2},{"n":3}]}""")]
    public void A_value_gets_its_place(string before, string path, string value, int position, string after)
    {
        var document = JsonNode.Parse(before)!.AsObject();
        DocumentEditor.Put(document, path, JsonNode.Parse(value), position);
        Assert.Equal(after, document.ToJsonString());
    }

    [Theory]
    [InlineData("""{"a":{"b":{"c":1}},"d":1}""", "/a/b/c", """{"d":1}""")]
    [InlineData("""{"a":{"b":{"c":1},"d":1}}""", "/a/b/c", """{"a":{"d":1}}""")]
    [InlineData("""{"a":{}}""", "/a/b", """{"a":{}}""")]
    [InlineData("""{"l":[{"n":1}]}""", "/l/~kn=1", "{}")]
    [InlineData(Two, "/l/~kn=3", Two)]
    [InlineData(Two, "/l/0", Two)]
    public void A_removal_takes_along_what_it_has_emptied(string before, string path, string after)
    {
        var document = JsonNode.Parse(before)!.AsObject();
        DocumentEditor.Remove(document, path);
        Assert.Equal(after, document.ToJsonString());
    }
}
