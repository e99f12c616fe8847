using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Calls.Headers;

/// <summary>Writes and reads the value of a <c>Warning</c> header with code 299 (RFC 7234 5.5). kubectl and others show its text.</summary>
internal static class WarningHeader
{
    /// <summary>Most characters of one warning to a client, as they are written.</summary>
    internal const int WarningLengthMax = 512;

    /// <summary>A warning that names the site that it comes from. Characters other than printable ASCII become <c>?</c>.</summary>
    public static string Of(string site, string text) =>
        Write(site, string.Concat(Quotes.Shown(text).Select(c => c is >= ' ' and <= '~' ? c : '?')), cutMark: "...");

    /// <summary>A warning about replicas, which may quote any site's service: it names no site, and is one line of UTF-8.</summary>
    public static byte[] Unattributed(string text) => Encoding.UTF8.GetBytes(Write("-", OneLine(Quotes.Shown(text)), cutMark: ""));

    /// <summary>The texts with code 299 in the value of a <c>Warning</c> header (RFC 7234 5.5), fit for a terminal.</summary>
    public static List<string> TextsIn(string value)
    {
        var (texts, text, start) = (new List<string>(), new StringBuilder(), 0);
        for (var at = 0; at < value.Length; at++)
        {
            if (value[at] == ',') start = at + 1;
            if (value[at] != '"') continue;

            // A second quoted string is the warning's date.
            var isText = start >= 0 && value.AsSpan(start).TrimStart().StartsWith("299 ");
            for (at++; at < value.Length && value[at] != '"'; at++)
            {
                if (value[at] == '\\' && at + 1 < value.Length) at++;
                text.Append(Printable.IsControl(value[at]) ? ' ' : value[at]);
            }

            if (isText && text.ToString().Trim() is { Length: > 0 } said) texts.Add(said);
            text.Clear();
            start = -1;
        }

        return texts;
    }

    // A long text is cut between characters, never inside an escape or a surrogate pair.
    private static string Write(string agent, string text, string cutMark)
    {
        var quoted = new StringBuilder();
        var cutAt = 0;
        foreach (var rune in text.EnumerateRunes())
        {
            if (rune.Value is '"' or '\\') quoted.Append('\\');
            quoted.Append(rune);
            if (quoted.Length <= WarningLengthMax - cutMark.Length) cutAt = quoted.Length;
            if (quoted.Length > WarningLengthMax) return $"299 {agent} \"{quoted.ToString(0, cutAt)}{cutMark}\"";
        }

        return $"299 {agent} \"{quoted}\"";
    }

    // Other spaces than those around a control character stay, since a name in an advised command may have several.
    private static string OneLine(string text)
    {
        var (line, isInGap) = (new StringBuilder(text.Length), true);
        foreach (var c in text)
        {
            isInGap = Printable.IsControl(c) || (isInGap && c == ' ');
            if (!isInGap) line.Append(c);
            else if (line.Length > 0 && line[^1] != ' ') line.Append(' ');
        }

        return line.ToString().TrimEnd();
    }
}
