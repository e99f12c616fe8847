using System.Text;
using System.Text.RegularExpressions;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;

namespace Cheops.Tests.Unit.Reference;

/// <summary>The commands' reference is the text of <c>--help</c> as Markdown.</summary>
public sealed partial class CommandsPageTests
{
    private static readonly Option[] Common = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile];

    [Fact]
    public void The_page_is_current()
    {
        var page = new StringBuilder(GeneratedFile.FirstLine("the commands' help in `agent/Cli`"));
        page.Append("# Commands\n\n`cheops COMMAND --help`, `cheops help general` and `man cheops` have the same text.\n\n");
        foreach (var section in CommandTable.Sections)
            AppendTable(page, section.Heading, section.Commands.Select(static one => (LinkTo(one), one.Summary)));
        page.Append("## All commands\n\n");
        AppendTable(page, "common option", Common.Select(RowOf));
        page.Append(Markdown(GeneralHelp.Text));
        foreach (var section in CommandTable.Sections)
        {
            page.Append("## ").Append(section.Heading).Append("\n\n");
            foreach (var command in section.Commands) AppendCommand(page, command);
        }

        GeneratedFile.AssertCurrent("commands.md", page.ToString().TrimEnd() + "\n");
    }

    [Fact]
    public void Every_call_in_an_example_is_accepted()
    {
        foreach (var example in CommandTable.All.SelectMany(static command => command.Examples))
        {
            var calls = Call().Matches(example);
            Assert.True(calls.Count > 0, example);
            Assert.All(calls, call => Assert.True(Parse(call.Value).Invocation is not null, $"{example}: {Parse(call.Value).Mistake}"));
        }
    }

    [Fact]
    public void Every_command_and_option_that_a_text_advises_exists()
    {
        var texts = string.Join('\n', CommandTable.All.Select(static one => HelpText.For(CommandTable.All, one.Name)));
        foreach (var advised in Advised().Matches(texts + GeneralHelp.Text).Select(static match => match.Groups[1].Value))
        {
            // A sentence may leave out the arguments.
            var mistake = Parse(advised).Mistake;
            Assert.True(mistake is null || mistake.Contains(" is missing: ", StringComparison.Ordinal), $"{advised}: {mistake}");
        }
    }

    [Fact]
    public void No_text_is_longer_than_one_would_read() => Assert.All(
        CommandTable.All,
        static one => Assert.True(one.Details.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).Length <= 350, one.Name));

    private static ParsedArguments Parse(string call) =>
        new ArgumentParser(CommandTable.All, null!).Parse([.. Word().Matches(call).Skip(1).Select(static word => word.Value.Trim('\''))]);

    private static string LinkTo(Command command) => $"[`{command.Name}`](#cheops-{command.Name.Replace(' ', '-')})";

    private static (string, string) RowOf(Option option) => ($"`{HelpText.UsageOf(option)}`", option.Help);

    private static void AppendCommand(StringBuilder page, Command command)
    {
        page.Append("### cheops ").Append(command.Name).Append("\n\n```\n").Append(HelpText.UsageOf(command)).Append("\n```\n\n");
        page.Append(Markdown($"{char.ToUpperInvariant(command.Summary[0])}{command.Summary[1..]}.\n\n{command.Details}"));
        (string, string)[] rows =
            [.. command.Positionals.Select(static one => ($"`{one.Name}`", one.Help)), .. command.Options.Except(Common).Select(RowOf)];
        if (rows.Length > 0) AppendTable(page, "argument or option", rows);
        if (command.Options.Intersect(Common).Select(static one => $"`{one.Name}`").ToArray() is [_, ..] common)
            page.Append("Common options: ").AppendJoin(", ", common).Append(".\n\n");
        page.Append("```sh\n").AppendJoin('\n', command.Examples).Append("\n```\n\n");
    }

    private static void AppendTable(StringBuilder page, string heading, IEnumerable<(string Left, string Right)> rows)
    {
        page.Append("| ").Append(heading).Append(" | |\n|---|---|\n");
        foreach (var (left, right) in rows) page.Append("| ").Append(left).Append(" | ").Append(Inline(right)).Append(" |\n");
        page.Append('\n');
    }

    // A help text has paragraphs, headings in capitals, and indented items: "- text", or "term  text". An item continues further in.
    private static string Markdown(string text)
    {
        var (page, inList) = (new StringBuilder(), false);
        foreach (var line in Continuation().Replace(text, " ").Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var isItem = line[0] == ' ';
            if (inList && !isItem) page.Append('\n');
            inList = isItem;
            page.Append(line.Trim().Split("  ", 2, StringSplitOptions.TrimEntries) switch
            {
                [var term, var meaning] when isItem => $"- **{Inline(term)}**: {Inline(meaning)}\n",
                [var item] when isItem => item.StartsWith("- ", StringComparison.Ordinal) ? $"{Inline(item)}\n" : $"- `{item}`\n",
                _ when !line.Any(char.IsLower) => $"### {line[0]}{string.Concat(line.Skip(1).Select(char.ToLowerInvariant))}\n\n",
                _ => $"{Inline(line)}\n\n",
            });
        }

        return page.Append(inList ? "\n" : "").ToString();
    }

    private static string Inline(string text) => Marked().Replace(text, static match =>
        match.Groups["code"].Success ? $"`{match.Groups["code"].Value}`" : $"\\{match.Value}");

    [GeneratedRegex(@"\n {3,}|(?<=^\S.*)\n(?=\S)", RegexOptions.Multiline)]
    private static partial Regex Continuation();

    [GeneratedRegex("""
        (?<![^ (])(?: '(?<code>[^']+)'(?!\w)
          | (?<code> --[a-z][a-z-]* | -o\ [a-z]+ | &[&~]? | [A-Z]+_[A-Z_*]*(?:=\w+)? | [a-z]+\([\w…]+\) | /[\w@/.]*\w
            | \S*://[\w.:]*(?<!\.) | \\u\w+ ))
        | [\\*<\[|~]
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Marked();

    // Up to a pipe, a redirection or the end of a substitution.
    [GeneratedRegex(@"(?<=^|[(|] ?|ssh \S+ |=\S+ )cheops (?:'[^']*'|[^'|<>)])+")]
    private static partial Regex Call();

    [GeneratedRegex(@"'(cheops [^']+)'")]
    private static partial Regex Advised();

    [GeneratedRegex(@"'[^']*'|\S+")]
    private static partial Regex Word();
}
