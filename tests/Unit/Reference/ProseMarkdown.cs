using Cheops.Agent.Cli.Explaining;

namespace Cheops.Tests.Unit.Reference;

/// <summary>The descriptions of <c>cheops explain</c> as parts of a page.</summary>
internal static class ProseMarkdown
{
    // An indented example after a list would belong to the last item, so it gets a fence.
    public static string Of(string text) => string.Join("\n\n", Prose.Blocks(text).Select(block =>
        block.StartsWith(Prose.ExampleIndent, StringComparison.Ordinal)
            ? $"```\n{string.Join('\n', block.Split('\n').Select(line => line[Prose.ExampleIndent.Length..]))}\n```"
            : block)) + "\n";

    public static string Row(params string[] cells)
    {
        Assert.All(cells, cell => Assert.DoesNotContain('|', cell));
        return $"| {string.Join(" | ", cells)} |\n";
    }
}
