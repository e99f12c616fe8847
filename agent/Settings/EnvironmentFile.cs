using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Settings;

/// <summary>
/// Reads a file of variables as systemd's <c>EnvironmentFile=</c> and shells do: <c>NAME=value</c> lines, also with spaces around the
/// sign and with <c>export</c> before the name; values bare or in single or double quotes; a <c>\</c> at a line's end continues it;
/// comments are lines with <c>#</c> or <c>;</c>, and what follows a value after a space and <c>#</c>.
/// </summary>
/// <remarks>
/// systemd takes a comment after a value as part of the value, which nobody means; a value that holds <c> #</c> is quoted. A backslash
/// before a letter or digit outside quotes stands for itself, as it always has here.
/// </remarks>
public static class EnvironmentFile
{
    /// <summary>Reads the text of a file. Exactly one of the two results says something.</summary>
    /// <param name="file">The file's name, for messages.</param>
    /// <param name="text">Its text.</param>
    /// <param name="variables">The variables; the last of a name counts. Null when there is any mistake.</param>
    /// <param name="mistakes">Every line that is none of these, with its number.</param>
    /// <param name="isScript">Whether it is written for a shell: lines that set no variable are passed over.</param>
    public static bool TryParse(
        string file,
        string text,
        [NotNullWhen(true)] out IReadOnlyDictionary<string, string>? variables,
        out ImmutableArray<SettingMistake> mistakes,
        bool isScript = false)
    {
        var lines = ReadLines(file, text, out mistakes, isScript);
        variables = mistakes.IsEmpty ? SettingLine.Variables(lines) : null;
        return variables is not null;
    }

    /// <summary>The lines that set a variable, in their order.</summary>
    internal static ImmutableArray<SettingLine> ReadLines(
        string file, string text, out ImmutableArray<SettingMistake> mistakes, bool isScript = false)
    {
        var reader = new Reader(file, text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n'), isScript);
        if (text.Length > Bounds.EnvironmentFileSizeMax)
            reader.Wrong.Add(new SettingMistake(file, $"larger than {Bounds.EnvironmentFileSizeMax} bytes"));
        else
            reader.ReadLines();
        mistakes = [.. reader.Wrong];
        return [.. reader.Found];
    }

    /// <summary>Where a comment begins that follows a bare value; -1 for nowhere.</summary>
    internal static int CommentIn(ReadOnlySpan<char> value)
    {
        for (var at = 1; at < value.Length; at++)
        {
            if (value[at] == '#' && char.IsWhiteSpace(value[at - 1])) return at;
        }

        return -1;
    }

    private sealed class Reader(string file, string text, bool isScript)
    {
        private int _at;
        private int _line = 1;

        public List<SettingLine> Found { get; } = [];

        public List<SettingMistake> Wrong { get; } = [];

        private char Next => _at < text.Length ? text[_at] : '\n';

        public void ReadLines()
        {
            while (_at < text.Length)
            {
                var begins = _line;
                SkipSpace();
                if (Next is not ('#' or ';' or '\n') && ReadVariable(begins) is { } wrong)
                    Wrong.Add(new SettingMistake($"{file}:{begins}", wrong));
                SkipLine();
            }
        }

        // What is wrong with the line; null for nothing.
        private string? ReadVariable(int line)
        {
            var rest = text.AsSpan(_at);
            var end = rest.IndexOf('\n') is >= 0 and var found ? found : rest.Length;
            var equals = rest[..end].IndexOf('=');
            var name = equals < 0 ? "" : rest[..equals].Trim().ToString();
            if (name.StartsWith("export", StringComparison.Ordinal) && name.Length > 7 && char.IsWhiteSpace(name[6]))
                name = name[7..].TrimStart();
            if (!IsName(name)) return isScript ? null : $"expected NAME=value{HintFor(rest[..end])}";
            _at += equals + 1;
            SkipSpace();
            if (Next is '“' or '”' or '‘' or '’' or '„') return $"{name} has typographic quotes; write \" or '";
            if ((Next is '"' or '\'' ? ReadQuoted(name, out var value) : ReadBare(name, out value)) is { } wrong) return wrong;
            if (value.Contains('\uFFFD', StringComparison.Ordinal)) return $"the value of {name} is not UTF-8; save the file as UTF-8";
            Found.Add(new(name, value, $"{file}:{line}"));
            return null;
        }

        private static string HintFor(ReadOnlySpan<char> line) =>
            line.IndexOf(':') is > 0 and var colon && IsName(line[..colon].Trim()) ? $", not {line[..colon].Trim()}: value" : "";

        // Pieces that touch are one value, quoted each in its own way.
        private string? ReadQuoted(string name, out string value)
        {
            var result = new StringBuilder();
            value = "";
            while (Next is '"' or '\'')
            {
                var quote = text[_at++];
                while (Next != quote)
                {
                    if (Next == '\n') return $"the value of {name} has no closing quote";
                    if (quote == '"' && Next == '\\' && TakeContinuation()) continue;
                    if (quote == '"' && Next == '\\' && _at + 1 < text.Length && text[_at + 1] is '"' or '\\' or '$' or '`') _at++;
                    result.Append(text[_at++]);
                }

                _at++;
            }

            value = result.ToString();
            var touches = !char.IsWhiteSpace(Next);
            SkipSpace();
            return Next == '\n' || (Next == '#' && !touches) ? null
                : $"text follows the closing quote of {name}; quote the whole value, and put a comment on a line of its own";
        }

        private string? ReadBare(string name, out string value)
        {
            var result = new StringBuilder();
            var quotes = 0;
            for (; Next != '\n'; _at++)
            {
                if (Next == '#' && char.IsWhiteSpace(text[_at - 1])) break;
                if (Next == '\\' && TakeContinuation())
                {
                    _at--;
                    continue;
                }

                if (Next == '\\' && _at + 1 < text.Length && !char.IsAsciiLetterOrDigit(text[_at + 1])) _at++;
                else if (Next == '"') quotes++;
                result.Append(text[_at]);
            }

            value = result.ToString().Trim();
            if (isScript && value.Contains("; ", StringComparison.Ordinal))
                return $"more than {name} is set in one line; write one variable a line, or put the value in quotes";
            return Next == '#' && quotes % 2 == 1 ? $"the # in {name} may or may not begin a comment; put the whole value in quotes" : null;
        }

        private bool TakeContinuation()
        {
            if (_at + 1 >= text.Length || text[_at + 1] != '\n') return false;
            _at += 2;
            _line++;
            return true;
        }

        private void SkipSpace()
        {
            while (Next != '\n' && char.IsWhiteSpace(Next)) _at++;
        }

        private void SkipLine()
        {
            while (Next != '\n') _at++;
            _at++;
            _line++;
        }
    }

    private static bool IsName(ReadOnlySpan<char> name)
    {
        if (name.IsEmpty || char.IsAsciiDigit(name[0])) return false;
        foreach (var c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c != '_') return false;
        }

        return true;
    }
}
