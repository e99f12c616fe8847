using System.Text;

namespace Cheops.Agent.Translation.Text;

/// <summary>Finds the hashes by which content is named: runs of hexadecimal digits that are longer than any UUID.</summary>
public static class ContentHashes
{
    private const int DigitsMin = 40;
    private const int DigitsMax = 128;

    /// <summary>The hashes in a text, in their order.</summary>
    public static List<string> In(ReadOnlySpan<byte> text)
    {
        var hashes = new List<string>();
        for (var at = 0; at < text.Length; at++)
        {
            var start = at;
            while (at < text.Length && char.IsAsciiHexDigit((char)text[at])) at++;
            if (at - start is >= DigitsMin and <= DigitsMax) hashes.Add(Encoding.ASCII.GetString(text[start..at]));
        }

        return hashes;
    }
}
