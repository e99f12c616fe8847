using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Cli.Core;

namespace Cheops.Agent.Cli;

/// <summary>Help, made from the table of commands.</summary>
internal static class HelpText
{
    private const string ExitCodes = "Exit codes: 0 done; 1 failed; 2 error in arguments, settings or scope; 3 agent does not respond.";

    /// <summary>Help for a command, a group or everything.</summary>
    /// <param name="commands">The table.</param>
    /// <param name="name">The command's or group's name; empty for everything.</param>
    /// <returns>Null when there is neither.</returns>
    public static string? For(ImmutableArray<Command> commands, string name)
    {
        if (name == GeneralHelp.Topic) return GeneralHelp.Text + "\n";
        if (commands.FirstOrDefault(one => one.Name == name) is { } command) return Of(command);
        var group = name.Length == 0 ? commands : [.. commands.Where(one => one.Name.StartsWith(name + " ", StringComparison.Ordinal))];
        return group.IsEmpty ? null : Overview(group, isAll: name.Length == 0);
    }

    public static string UsageOf(Command command)
    {
        var text = new StringBuilder("cheops ").Append(command.Name);
        if (!command.Options.IsEmpty) text.Append(" [OPTIONS]");
        foreach (var positional in command.Positionals)
        {
            var name = positional.IsRepeated && !positional.Name.EndsWith('…') ? positional.Name + "…" : positional.Name;
            text.Append(' ').Append(positional.IsOptional ? $"[{name}]" : name);
        }

        if (command.Rest.Length > 0) text.Append(" -- ").Append(command.Rest);
        return text.ToString();
    }

    public static string UsageOf(Option option) =>
        (option.Short.Length > 0 ? option.Short + ", " : "") + option.Name + (option.IsFlag ? "" : " " + option.Value);

    private static string Overview(ImmutableArray<Command> commands, bool isAll)
    {
        var text = new StringBuilder();
        if (isAll) text.Append("cheops: one agent per site lets an unmodified REST application work across sites.\n\n");
        var width = commands.Max(one => one.Name.Length);
        foreach (var section in isAll ? CommandTable.Sections : [new("Commands", commands)])
        {
            text.Append(section.Heading).Append(":\n");
            AppendColumns(text, section.Commands.Select(one => (one.Name.PadRight(width), one.Summary)));
            text.Append('\n');
        }

        text.Append("'cheops COMMAND --help' describes a command, with examples.\n")
            .Append($"'cheops help {GeneralHelp.Topic}' describes permissions, output formats, abbreviated ids and --wait.\n")
            .Append(ExitCodes).Append('\n');
        return text.ToString();
    }

    private static string Of(Command command)
    {
        var text = new StringBuilder("Usage: ").Append(UsageOf(command));
        text.Append("\n\n").Append(command.Summary).Append('\n');
        if (command.Details.Length > 0) text.Append('\n').Append(command.Details.TrimEnd()).Append('\n');
        if (!command.Positionals.IsEmpty)
        {
            text.Append("\nArguments:\n");
            AppendColumns(text, command.Positionals.Select(one => (one.Name, one.Help)));
        }

        if (!command.Options.IsEmpty)
        {
            text.Append("\nOptions:\n");
            AppendColumns(text, command.Options.Select(one => (UsageOf(one), one.Help)));
        }

        text.Append("\nExamples:\n");
        foreach (var example in command.Examples) text.Append("  ").Append(example).Append('\n');
        return text.Append('\n').Append(ExitCodes).Append('\n').ToString();
    }

    private static void AppendColumns(StringBuilder text, IEnumerable<(string Left, string Right)> rows)
    {
        var all = rows.ToArray();
        var width = all.Max(row => row.Left.Length);
        foreach (var (left, right) in all) text.Append("  ").Append(left.PadRight(width)).Append("  ").Append(right).Append('\n');
    }
}
