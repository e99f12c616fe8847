using System.Globalization;
using System.Text.Json;

namespace Cheops.Agent.Translation.Json;

/// <summary>Reads values of one element of a list.</summary>
public static class ElementFields
{
    private static readonly JsonReaderOptions Deep = new() { MaxDepth = Proto.Bounds.JsonDepthMax };

    /// <summary>The scalar at a path, as text; null when it is absent, null or not a scalar. Of a list, the first element counts.</summary>
    public static string? Read(ReadOnlySpan<byte> element, ReadOnlySpan<string> path, out bool isNumber)
    {
        isNumber = false;
        var reader = new Utf8JsonReader(element, Deep);
        if (!reader.Read()) return null;
        foreach (var name in path)
        {
            if (!(name == FieldPath.Each ? TryFirst(ref reader) : TryMember(ref reader, name))) return null;
        }

        isNumber = reader.TokenType == JsonTokenType.Number;
        return reader.TokenType switch
        {
            JsonTokenType.String => TextOf(reader),
            JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False => System.Text.Encoding.UTF8.GetString(reader.ValueSpan),
            _ => null,
        };
    }

    /// <summary>The integer at a path, written as a number or as a string of digits; null for any other value.</summary>
    public static long? NumberAt(ReadOnlySpan<byte> element, ReadOnlySpan<string> path) =>
        long.TryParse(Read(element, path, out _), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>Moves from an object to the value of one of its members.</summary>
    internal static bool TryMember(ref Utf8JsonReader reader, string name)
    {
        if (reader.TokenType != JsonTokenType.StartObject) return false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isIt = reader.ValueTextEquals(name);
            reader.Read();
            if (isIt) return true;
            reader.Skip();
        }

        return false;
    }

    private static bool TryFirst(ref Utf8JsonReader reader) =>
        reader.TokenType == JsonTokenType.StartArray && reader.Read() && reader.TokenType != JsonTokenType.EndArray;

    // Half of a surrogate pair is not valid text.
    private static string? TextOf(in Utf8JsonReader reader)
    {
        try
        {
            return reader.GetString();
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }
}
