using System.Globalization;
using System.Text;

namespace Cheops.Proto;

/// <summary>Text as a terminal may get it. Services and their users choose much of what Cheops prints.</summary>
public static class Printable
{
    /// <summary>Whether a terminal acts on a character: C0, DEL, C1, and what breaks a line or changes the direction of text.</summary>
    /// <param name="c">The character.</param>
    public static bool IsControl(char c) => char.IsControl(c) || c is (>= '\u2028' and <= '\u202E') or (>= '\u2066' and <= '\u2069');

    /// <summary>The text in one line: line breaks and tabs become spaces, and other control characters are escaped as in JSON.</summary>
    /// <param name="text">The text.</param>
    public static string Line(string text) => Escaped(text, keepsLines: false);

    /// <summary>Like <see cref="Line"/>, but line breaks and tabs stay. JSON keeps its meaning.</summary>
    /// <param name="text">The text.</param>
    public static string Lines(string text) => Escaped(text, keepsLines: true);

    private static string Escaped(string text, bool keepsLines)
    {
        StringBuilder? escaped = null;
        for (var i = 0; i < text.Length; i++)
        {
            var c = text[i];
            var isLayout = c is '\n' or '\t' || text.AsSpan(i).StartsWith("\r\n");
            if (!IsControl(c) || (keepsLines && isLayout))
            {
                escaped?.Append(c);
                continue;
            }

            escaped ??= new StringBuilder().Append(text, 0, i);
            if (isLayout) escaped.Append(' ');
            else escaped.Append("\\u").Append(((int)c).ToString("x4", CultureInfo.InvariantCulture));
        }

        return escaped?.ToString() ?? text;
    }
}
