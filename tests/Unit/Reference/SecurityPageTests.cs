using System.Text.RegularExpressions;

namespace Cheops.Tests.Unit.Reference;

/// <summary>Each statement of <c>docs/security.md</c> has its tests in <c>tests/security.txt</c>, which describes its own form.</summary>
public sealed class SecurityPageTests
{
    private const string Table = "tests/security.txt";
    private const int WordsMin = 6;

    private const string Page = """
        # Title

        **One has
        two lines.** Two has `a. b` and [a link](c.md#d):

        ```
        no. statement
        ```

        | head | too |
        |---|---|
        | row | with. sentences |

        - An item. `More` of it
        1. A step. More of
           it.
        """;

    private const string Existing = $"Unit/Reference/{nameof(SecurityPageTests)}.{nameof(Each_statement_has_its_tests)}";

    [Fact]
    public void Each_statement_has_its_tests()
    {
        var mistakes = MistakesIn(Read(Table), ManualPage.StatementsOf(Read("docs/security.md")));
        Assert.True(mistakes.Count == 0, $"{Table} does not fit docs/security.md.\n{string.Join('\n', mistakes)}");
    }

    [Fact]
    public void A_page_is_cut_into_sentences_rows_and_steps() => Assert.Equal(
        ["One has two lines.", "Two has `a. b` and a link:", "row | with. sentences", "An item.", "`More` of it", "A step. More of it."],
        ManualPage.StatementsOf(Page));

    [Theory]
    [InlineData($"a b c d e f x\n  {Existing}\n\n# note\nShort.\n  advice: a reason", null)]
    [InlineData("Short.\n  outside: a reason", "Add, with its tests:\na b c d e f x\n")]
    [InlineData("Long ago it said so.\n  advice: a reason", "No statement begins with 'Long ago")]
    [InlineData("a b c d e f\n  advice: a reason", "2 statements begin")]
    [InlineData("a b\n  advice: a reason", "needs 6 words")]
    [InlineData("Short.\n  advice: a reason\nShort.\n  advice: a reason", "has two entries")]
    [InlineData("Short.", "has no test")]
    [InlineData("Short.\n  advice:", "is no test")]
    [InlineData($"Short.\n  {Existing}_not", "is no test")]
    [InlineData("Short.\n  Unit/Reference/Gone.Test", "is no test")]
    [InlineData($"Short.\n  Unit/Reference/{nameof(ManualPage)}.{nameof(ManualPage.StatementsOf)}", "is no test")]
    public void A_table_that_does_not_fit_is_told(string table, string? mistake)
    {
        var mistakes = MistakesIn($"{table}\na b c d e f y\n  {Existing}", ["a b c d e f x z", "a b c d e f y z", "Short."]);
        if (mistake is null) Assert.Empty(mistakes);
        else Assert.Contains(mistakes, one => one.Contains(mistake, StringComparison.Ordinal));
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(Releases.Repository, path));

    private static List<string> MistakesIn(string table, string[] statements)
    {
        var (mistakes, covered) = (new List<string>(), new HashSet<string>());
        var entries = Regex.Split(Regex.Replace(table, "^#.*", "", RegexOptions.Multiline).Trim(), @"\n(?=\S)");
        foreach (var entry in entries)
        {
            var lines = entry.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
            var (words, proofs) = (lines[0], lines[1..]);
            var meant = Beginning(words, statements);
            if (meant is []) mistakes.Add($"No statement begins with '{words}': change or delete the entry");
            else if (words.Split(' ').Length < WordsMin && !meant.Contains(words)) mistakes.Add($"'{words}' needs {WordsMin} words");
            else if (meant is not [var statement]) mistakes.Add($"{meant.Length} statements begin with '{words}': add more words");
            else if (!covered.Add(statement)) mistakes.Add($"'{statement}' has two entries");

            if (proofs is []) mistakes.Add($"'{words}' has no test");
            mistakes.AddRange(proofs.Where(proof => !IsReason(proof) && !IsTest(proof)).Select(proof => $"'{proof}' is no test"));
        }

        mistakes.AddRange(statements.Except(covered)
            .Select(one => $"Add, with its tests:\n{FirstWordsOf(one, statements)}\n    Unit/FOLDER/FILE.METHOD"));
        return mistakes;
    }

    private static string[] Beginning(string words, string[] statements) =>
        [.. statements.Where(statement => $"{statement} ".StartsWith($"{words} ", StringComparison.Ordinal)).Distinct()];

    private static string FirstWordsOf(string statement, string[] statements) =>
        Enumerable.Range(WordsMin, statement.Length).Select(count => string.Join(' ', statement.Split(' ').Take(count)))
            .First(words => words == statement || (words[^1] != '|' && Beginning(words, statements).Length == 1));

    private static bool IsReason(string proof) => Regex.IsMatch(proof, @"^(advice|outside): \S");

    // The source is searched, since this project does not reference the system tests.
    private static bool IsTest(string proof) => Regex.Match(proof, @"^([\w/.]+)\.(\w+)$").Groups is [_, var file, var method]
        && File.Exists(Path.Combine(Releases.Repository, $"tests/{file}.cs"))
        && Regex.IsMatch(Read($"tests/{file}.cs"), $@"\[(Fact|Theory)\](.*\S\n|\n)(.*\S\n)*? *public [\w ]+ {method}\(");
}
