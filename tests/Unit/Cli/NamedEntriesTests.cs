using Cheops.Agent.Cli.Named;
using YamlDotNet.RepresentationModel;

namespace Cheops.Tests.Unit.Cli;

public sealed class NamedEntriesTests
{
    private static readonly string[] Path = ["clouds", "edge", "regions"];

    private static YamlMappingNode Entry(string name, string scope = "Site2") =>
        new() { { "name", name }, { "values", new YamlMappingNode { { "scope", scope } } } };

    private static string Put(string text, string name = "new") =>
        NamedEntries.Put(text.Replace("|", "\n", StringComparison.Ordinal), Path, Entry(name)).Replace("\n", "|", StringComparison.Ordinal);

    [Theory]
    [InlineData("clouds:|  edge:|    regions:|    - a  # mine|    # about b|    - name: b||# the end|", "clouds:|  edge:|    regions:|    "
        + "- a  # mine|    # about b|    - name: b|    - name: new|      values:|        scope: Site2||# the end|")]
    [InlineData("clouds:|  edge:|    regions:|      - b|    auth: {x: y}|",
        "clouds:|  edge:|    regions:|      - b|      - name: new|        values:|          scope: Site2|    auth: {x: y}|")]
    [InlineData("clouds:|    edge:|        auth: 'x' # why||    # about other|    other: {}", "clouds:|    edge:|        auth: "
        + "'x' # why|        regions:|        - name: new|          values:|            scope: Site2||    # about other|    other: {}")]
    [InlineData("clouds:|  edge:|    regions: [] # none|    b: c",
        "clouds:|  edge:|    regions: # none|    - name: new|      values:|        scope: Site2|    b: c")]
    [InlineData("clouds:|  edge:|    regions:|    b: c",
        "clouds:|  edge:|    regions:|    - name: new|      values:|        scope: Site2|    b: c")]
    [InlineData("clouds:|  edge:|    regions: null", "clouds:|  edge:|    regions:|    - name: new|      values:|        scope: Site2|")]
    [InlineData("clouds:|  edge:|    regions: [ a, 'b' ] # two|",
        "clouds:|  edge:|    regions: [ a, 'b', {\"name\": \"new\", \"values\": {\"scope\": \"Site2\"}} ] # two|")]
    [InlineData("clouds:|  edge: {auth: {x: y}, regions: []}|",
        "clouds:|  edge: {auth: {x: y}, regions: [{\"name\": \"new\", \"values\": {\"scope\": \"Site2\"}}]}|")]
    [InlineData("{|  \"clouds\": {|    \"edge\": {|      \"auth\": 1|    }|  }|}|", "{|  \"clouds\": {|    \"edge\": {|      \"auth\": "
        + "1,|      \"regions\": [{\"name\": \"new\", \"values\": {\"scope\": \"Site2\"}}]|    }|  }|}|")]
    [InlineData("clouds:|  edge:|    auth: >-|      x||      # no comment|    # one|", "clouds:|  edge:|    auth: "
        + ">-|      x||      # no comment|    regions:|    - name: new|      values:|        scope: Site2|    # one|")]
    public void An_entry_is_added_and_all_else_stays_to_the_letter(string before, string after)
    {
        var edited = Put(before);
        Assert.Equal(after, edited);
        Assert.Equal("Site2", YamlText.TextOf(YamlText.ValueOf(YamlText.ListOf(Cloud(edited), "regions").Last(), "values"), "scope"));
    }

    [Theory]
    [InlineData("clouds:|  edge:|    regions:|    - a  # mine|    # about b|    - name: b||# the end|")]
    [InlineData("clouds:|  edge:|    regions: [a, b] # two|")]
    [InlineData("clouds:|  edge:|    auth: 'x' # why||    # about other|    other: {}|")]
    [InlineData("{\"clouds\": {\"edge\": {\"auth\": 1}}}")]
    [InlineData("defaults: &d|  auth: x|clouds:|  edge:|    <<: *d|    interface: public|")]
    public void What_was_added_can_be_taken_out_without_a_trace(string before)
    {
        var text = before.Replace("|", "\n", StringComparison.Ordinal);
        var two = NamedEntries.Put(NamedEntries.Put(text, Path, Entry("one")), Path, Entry("two"));
        Assert.Equal(text, NamedEntries.Remove(NamedEntries.Remove(two, Path, "one"), Path, "two"));
        Assert.Equal(text, NamedEntries.Remove(NamedEntries.Remove(two, Path, "two"), Path, "one"));
        Assert.Equal(two, NamedEntries.Put(two, Path, Entry("one")));
        Assert.Equal(text, NamedEntries.Remove(text, Path, "three"));
    }

    [Fact]
    public void Lines_end_as_they_did() =>
        Assert.Equal("clouds:\r\n  edge:\r\n    regions:\r\n    - a\r\n    - name: new\r\n      values:\r\n        scope: Site2\r\n",
            NamedEntries.Put("clouds:\r\n  edge:\r\n    regions:\r\n    - a\r\n", Path, Entry("new")));

    [Theory]
    [InlineData("clouds: &c|  edge: &e|    regions: *e|")]
    [InlineData("clouds: 1|")]
    [InlineData("clouds:|  edge:|    regions: some|")]
    [InlineData("clouds:|\tedge: 1|")]
    [InlineData("clouds:\r  edge:\r    regions:\r    - a\r")]
    public void What_cannot_be_changed_alone_is_left(string text) => Assert.Throws<FormatException>(() => Put(text));

    private static YamlNode? Cloud(string text) =>
        YamlText.ValueOf(YamlText.ValueOf(YamlText.Parse(text.Replace("|", "\n", StringComparison.Ordinal)).Root, "clouds"), "edge");
}
