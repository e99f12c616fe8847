using System.Text;

namespace Cheops.Agent.Interception;

/// <summary>Looks at field lines that were kept as text, each with its CR LF.</summary>
internal static class FieldText
{
    /// <summary>The value of a field; empty when it is not there.</summary>
    public static string ValueOf(ReadOnlySpan<byte> lines, string name)
    {
        foreach (var line in Split(lines))
        {
            if (IsOf(line, name)) return line[(name.Length + 1)..].Trim();
        }

        return "";
    }

    /// <summary>The lines with a field that replaces any of its name.</summary>
    public static byte[] With(ReadOnlySpan<byte> lines, string name, string value) =>
        Encoding.Latin1.GetBytes(string.Join("\r\n", [.. Split(lines).Where(line => !IsOf(line, name)), $"{name}: {value}\r\n"]));

    private static string[] Split(ReadOnlySpan<byte> lines) => Encoding.Latin1.GetString(lines).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);

    private static bool IsOf(string line, string name) =>
        line.Length > name.Length && line[name.Length] == ':' && line.StartsWith(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>The media type that a <c>Content-Type</c> says, in lower case without parameters.</summary>
    public static string MediaType(string contentType) => contentType.Split(';')[0].Trim().ToLowerInvariant();
}
