using System.Text;

namespace Cheops.Agent.Cli.Explaining;

/// <summary>
/// The Markdown of descriptions: blocks between empty lines. A block is a <c>##</c> heading, a paragraph, a list of <c>-</c> items, or
/// an example that is indented by four spaces. Where the source breaks a line of text means nothing.
/// </summary>
internal static class Prose
{
    public const string HeadingMark = "## ", ItemMark = "- ", ExampleIndent = "    ";

    /// <summary>The blocks, with each paragraph and each item in one line.</summary>
    public static IEnumerable<string> Blocks(string text) => text.Split("\n\n", StringSplitOptions.RemoveEmptyEntries).Select(
        static block => Begins(block, ExampleIndent) ? block
            : Begins(block, ItemMark) ? block.Replace("\n  ", " ", StringComparison.Ordinal)
            : block.Replace('\n', ' '));

    /// <summary>The text for a terminal, with a line feed at its end. Examples are never broken, so that they can be copied.</summary>
    public static string Wrapped(string text, int width) => string.Join('\n', Blocks(text).Select(block =>
        Begins(block, ExampleIndent) ? block + "\n"
        : Begins(block, HeadingMark) ? block[HeadingMark.Length..].ToUpperInvariant() + "\n"
        : string.Concat(block.Split('\n').Select(line => Filled(line, Begins(line, ItemMark) ? "  " : "", width)))));

    private static bool Begins(string text, string mark) => text.StartsWith(mark, StringComparison.Ordinal);

    private static string Filled(string line, string indent, int width)
    {
        var (text, column) = (new StringBuilder(), 0);
        foreach (var word in Words(line))
        {
            var fits = column + 1 + word.Length <= width;
            var before = text.Length == 0 ? "" : fits ? " " : "\n" + indent;
            text.Append(before).Append(word);
            column = (before.StartsWith('\n') ? indent.Length : column + before.Length) + word.Length;
        }

        return text.Append('\n').ToString();
    }

    // A span of code is one word, so that a command stays in one line.
    private static IEnumerable<string> Words(string line)
    {
        var (start, inCode) = (0, false);
        for (var i = 0; i < line.Length; i++)
        {
            inCode ^= line[i] == '`';
            if (line[i] != ' ' || inCode) continue;
            yield return line[start..i];
            start = i + 1;
        }

        yield return line[start..];
    }
}
