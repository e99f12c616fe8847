using System.Globalization;
using System.Text;

namespace Cheops.Agent.Translation.Json;

/// <summary>Undoes the escapes that JSON does not need. <see cref="JsonTree.BytesOf"/> writes up to six bytes for one.</summary>
internal static class JsonEscapes
{
    private const int EscapeSize = 6;

    /// <summary>A valid JSON text with the same values, in which only quotes, backslashes and control characters are escaped.</summary>
    public static ReadOnlyMemory<byte> Shorten(ReadOnlySpan<byte> json)
    {
        var (output, size) = (new byte[json.Length], 0);
        while (json.IndexOf((byte)'\\') is >= 0 and var at)
        {
            json[..at].CopyTo(output.AsSpan(size));
            size += at;
            json = json[at..];
            if (RuneAt(json) is { Value: >= ' ' } rune)
            {
                if (rune.Value is '"' or '\\') output[size++] = (byte)'\\';
                size += rune.EncodeToUtf8(output.AsSpan(size));
                json = json[(EscapeSize * rune.Utf16SequenceLength)..];
                continue;
            }

            // The second byte may be a backslash, which begins no escape.
            json[..2].CopyTo(output.AsSpan(size));
            size += 2;
            json = json[2..];
        }

        json.CopyTo(output.AsSpan(size));
        return output.AsMemory(0, size + json.Length);
    }

    private static Rune? RuneAt(ReadOnlySpan<byte> json) =>
        UnitAt(json) is not { } first ? null
        : Rune.TryCreate(first, out var rune) ? rune
        : UnitAt(json[EscapeSize..]) is { } second && Rune.TryCreate(first, second, out rune) ? rune
        : null;

    private static char? UnitAt(ReadOnlySpan<byte> json) =>
        json is [(byte)'\\', (byte)'u', _, _, _, _, ..]
        && ushort.TryParse(json[2..EscapeSize], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var unit)
            ? (char)unit
            : null;
}
