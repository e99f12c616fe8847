using System.Text;
using System.Text.Json;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Pages;

/// <summary>What an element is known by where it has no path: its name, or its content.</summary>
internal static class ElementKeys
{
    private const ulong Basis = 14695981039346656037, Prime = 1099511628211;

    private static readonly JsonReaderOptions Deep = new() { MaxDepth = Bounds.JsonDepthMax };

    /// <summary>The members in which an element commonly has the last segment of its path, if that is not its id.</summary>
    public static readonly string[] Addresses = ["name", "uid", "_id", "@id", "slug", "key", "username", "login", "code"];

    private static readonly string[] Names = [.. Addresses, "title", "label"];

    /// <summary>The element's name; null for none. A number is no name, since each site counts its own.</summary>
    public static string? NameOf(IListed element) => Names.Select(member => element.Value([member], out _)).FirstOrDefault(IsWord);

    /// <summary>Whether a value is more than a number.</summary>
    public static bool IsWord(string? value) => value is not null && !value.All(char.IsAsciiDigit);

    /// <summary>A digest of a text, which continues an earlier one.</summary>
    public static ulong DigestOf(string text, ulong before = Basis) => DigestOf(Encoding.UTF8.GetBytes(text), before);

    /// <summary>A digest of bytes (FNV-1a), which continues an earlier one.</summary>
    public static ulong DigestOf(ReadOnlySpan<byte> bytes, ulong before = Basis)
    {
        foreach (var one in bytes) before = unchecked((before ^ one) * Prime);
        return unchecked((before ^ (before >> 29)) * Prime);
    }

    /// <summary>A digest of an element that does not depend on its spaces, its escapes or the order of its members.</summary>
    public static ulong ContentOf(ReadOnlySpan<byte> element)
    {
        var (sum, place) = (0UL, Basis);
        var reader = new Utf8JsonReader(element, Deep);
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray) continue;
                var text = reader.ValueIsEscaped ? Encoding.UTF8.GetBytes(reader.GetString()!) : reader.ValueSpan;
                var isName = reader.TokenType == JsonTokenType.PropertyName;
                place = DigestOf(text, isName ? Basis : place);
                if (!isName) sum = unchecked(sum + place);
            }

            return sum;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return DigestOf(element);
        }
    }
}
