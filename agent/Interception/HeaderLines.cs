using System.Text;

namespace Cheops.Agent.Interception;

/// <summary>Reads and edits headers that are stored as text, each line with its CR LF.</summary>
internal static class HeaderLines
{
    private const int KnownLengthMax = 64;

    private static readonly string?[] KnownNames = new string?[251];

    /// <summary>The value of a header; empty when it is absent.</summary>
    public static string ValueOf(ReadOnlySpan<byte> lines, string name)
    {
        while (!lines.IsEmpty)
        {
            var line = TakeLine(ref lines);
            if (line.Length > name.Length && line[name.Length] == ':' && Ascii.EqualsIgnoreCase(line[..name.Length], name))
                return Encoding.Latin1.GetString(line[(name.Length + 1)..].TrimStart((byte)' ')).Trim();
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
        while (!lines.IsEmpty)
        {
            var line = TakeLine(ref lines);
            if (line.IsEmpty || !keepsName(NameOf(line))) continue;

            line.CopyTo(kept[size..]);
            "\r\n"u8.CopyTo(kept[(size + line.Length)..]);
            size += line.Length + 2;
        }

        return kept[..size].ToArray();
    }

    /// <summary>The first header of each of the names, in the order of the names. Empty values are left out.</summary>
    public static byte[] Pick(ReadOnlyMemory<byte> lines, IEnumerable<string> names)
    {
        var picked = new StringBuilder(128);
        foreach (var name in names)
        {
            if (ValueOf(lines.Span, name) is { Length: > 0 } value) picked.Append(name).Append(": ").Append(value).Append("\r\n");
        }

        return Encoding.Latin1.GetBytes(picked.ToString());
    }

    /// <summary>The names of the headers, in their order.</summary>
    public static IReadOnlyList<string> Names(ReadOnlySpan<byte> lines)
    {
        var names = new List<string>(8);
        while (!lines.IsEmpty)
        {
            if (TakeLine(ref lines) is { IsEmpty: false } line) names.Add(NameOf(line));
        }

        return names;
    }

    /// <summary>The media type of a <c>Content-Type</c> value, in lower case and without parameters.</summary>
    public static string MediaType(string contentType) =>
        (contentType.IndexOf(';', StringComparison.Ordinal) is >= 0 and var end ? contentType[..end] : contentType)
            .Trim().ToLowerInvariant();

    private static ReadOnlySpan<byte> TakeLine(ref ReadOnlySpan<byte> lines)
    {
        var end = lines.IndexOf((byte)'\r');
        if (end >= 0 && lines[end..] is not [_, (byte)'\n', ..]) end = lines.IndexOf("\r\n"u8);
        var line = end < 0 ? lines : lines[..end];
        lines = end < 0 ? default : lines[(end + 2)..];
        return line;
    }

    private static string[] Split(ReadOnlySpan<byte> lines) =>
        Encoding.Latin1.GetString(lines).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);

    private static byte[] Join(IEnumerable<string> lines) => Encoding.Latin1.GetBytes(string.Concat(lines.Select(line => line + "\r\n")));

    // Nearly all requests have the same few names.
    private static string NameOf(ReadOnlySpan<byte> line)
    {
        var name = line.IndexOf((byte)':') is >= 0 and var colon ? line[..colon] : line;
        if (name.Length is 0 or > KnownLengthMax) return Encoding.Latin1.GetString(name);
        ref var place = ref KnownNames[((name.Length * 31) + (name[0] * 7) + name[^1]) % KnownNames.Length];
        return place is { } known && Ascii.Equals(name, known) ? known : place = Encoding.Latin1.GetString(name);
    }

    private static bool IsOf(string line, string name) =>
        line.Length > name.Length && line[name.Length] == ':' && line.StartsWith(name, StringComparison.OrdinalIgnoreCase);
}
