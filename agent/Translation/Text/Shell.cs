using System.Globalization;
using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Text;

/// <summary>Writes commands that people copy into a shell. Any user may have chosen a name in them, and an operator runs them.</summary>
/// <remarks>Names of sites and services and ids of operations need none of this: their grammar has no character of the shell's.</remarks>
internal static class Shell
{
    /// <summary>A command as it stands in a sentence: in quotes, unless it has some itself, which those would undo.</summary>
    public static string Advice(string command, params ReadOnlySpan<string> words) =>
        Command(command, words) is var line && line.Contains('\'', StringComparison.Ordinal) ? line : $"'{line}'";

    /// <summary>The fixed beginning of a command, followed by words that the shell passes on as they are.</summary>
    public static string Command(string command, params ReadOnlySpan<string> words)
    {
        foreach (var word in words) command += " " + Word(word);
        return command;
    }

    /// <summary>A file's name that no program takes for an option.</summary>
    public static string File(string path) => path.StartsWith('-') ? "./" + path : path;

    // Single quotes, since JSON and Warning headers show them as they are, but double a backslash and escape a double quote.
    private static string Word(string word)
    {
        var isPlain = word.Length > 0;
        var quoted = new StringBuilder("'");
        foreach (var c in word)
        {
            isPlain &= char.IsLetterOrDigit(c) || c is '-' or '_' or '.' or '+' or '/' or ':' or '@' or '%' or ',';
            if (c == '\'') quoted.Append(@"'\''");
            else if (Printable.IsControl(c)) AppendBytes(quoted, c);
            else quoted.Append(c);
        }

        return isPlain ? word : quoted.Append('\'').ToString();
    }

    // No terminal may get the character itself.
    private static void AppendBytes(StringBuilder quoted, char c)
    {
        quoted.Append("'$'");
        foreach (var b in Encoding.UTF8.GetBytes(c.ToString())) quoted.Append(@"\x").Append(b.ToString("x2", CultureInfo.InvariantCulture));
        quoted.Append("''");
    }
}
