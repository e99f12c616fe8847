using System.Text;

namespace Cheops.Agent.Interception;

/// <summary>Reads and edits headers that are stored as text, each line with its CR LF.</summary>
internal static class HeaderLines
{
    /// <summary>The value of a header; empty when it is absent.</summary>
    public static string ValueOf(ReadOnlySpan<byte> lines, string name)
    {
        foreach (var range in lines.Split("\r\n"u8))
        {
            var line = lines[range];
            if (line.Length > name.Length && line[name.Length] == ':' && Ascii.EqualsIgnoreCase(line[..name.Length], name))
                return Encoding.Latin1.GetString(line[(name.Length + 1)..]).Trim();
        }

        return "";
    }

    /// <summary>The lines with one header last, in place of any of its name.</summary>
    public static byte[] With(ReadOnlySpan<byte> lines, string name, string value) =>
        Join([.. Split(lines).Where(line => !IsOf(line, name)), $"{name}: {value}"]);

    /// <summary>The lines whose header names pass a filter, in their order.</summary>
    public static byte[] Where(ReadOnlySpan<byte> lines, Func<string, bool> keepsName)
    {
        var kept = lines.Length <= 1024 ? stackalloc byte[lines.Length + 2] : new byte[lines.Length + 2];
        var size = 0;
        foreach (var range in lines.Split("\r\n"u8))
        {
            var line = lines[range];
            var colon = line.IndexOf((byte)':');
            if (line.IsEmpty || !keepsName(Encoding.Latin1.GetString(colon < 0 ? line : line[..colon]))) continue;

            line.CopyTo(kept[size..]);
            "\r\n"u8.CopyTo(kept[(size + line.Length)..]);
            size += line.Length + 2;
        }

        return kept[..size].ToArray();
    }

    /// <summary>The first header of each of the names, in the order of the names. Empty values are left out.</summary>
    public static byte[] Pick(ReadOnlyMemory<byte> lines, IEnumerable<string> names) =>
        Join(from name in names let value = ValueOf(lines.Span, name) where value.Length > 0 select $"{name}: {value}");

    /// <summary>The names of the headers, in their order.</summary>
    public static IEnumerable<string> Names(ReadOnlySpan<byte> lines) => Split(lines).Select(NameOf);

    /// <summary>The media type of a <c>Content-Type</c> value, in lower case and without parameters.</summary>
    public static string MediaType(string contentType) => contentType.Split(';')[0].Trim().ToLowerInvariant();

    private static string[] Split(ReadOnlySpan<byte> lines) =>
        Encoding.Latin1.GetString(lines).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);

    private static byte[] Join(IEnumerable<string> lines) => Encoding.Latin1.GetBytes(string.Concat(lines.Select(line => line + "\r\n")));

    private static string NameOf(string line) => line.IndexOf(':', StringComparison.Ordinal) is >= 0 and var colon ? line[..colon] : line;

    private static bool IsOf(string line, string name) =>
        line.Length > name.Length && line[name.Length] == ':' && line.StartsWith(name, StringComparison.OrdinalIgnoreCase);
}
