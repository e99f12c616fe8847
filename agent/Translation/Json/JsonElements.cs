using System.Collections.Immutable;
using System.Text.Json;

namespace Cheops.Agent.Translation.Json;

/// <summary>Compares the values of parsed JSON documents.</summary>
internal static class JsonElements
{
    /// <summary>Whether two values are equal: strings by their text, all others as they are written.</summary>
    public static bool AreSame(JsonElement one, JsonElement other) =>
        one.ValueKind == other.ValueKind
        && (one.ValueKind == JsonValueKind.String ? one.ValueEquals(other.GetString()) : one.GetRawText() == other.GetRawText());

    /// <summary>
    /// The element of a list that has the same key as <paramref name="element"/>. The key is the first of <paramref name="keys"/> that the
    /// element has.
    /// </summary>
    /// <returns>Null when the element has no key, or the list has no such element.</returns>
    public static JsonElement? FindByKey(JsonElement list, JsonElement element, ImmutableArray<string> keys)
    {
        if (element.ValueKind != JsonValueKind.Object) return null;
        if (keys.FirstOrDefault(key => element.TryGetProperty(key, out _)) is not { } name) return null;
        var value = element.GetProperty(name);
        foreach (var one in list.EnumerateArray())
        {
            if (AreSame(MemberOf(one, name), value)) return one;
        }

        return null;
    }

    /// <summary>A member of an object; an undefined value when it is absent, or <paramref name="element"/> is not an object.</summary>
    public static JsonElement MemberOf(JsonElement element, string name) =>
        element.ValueKind == JsonValueKind.Object && element.TryGetProperty(name, out var value) ? value : default;

    /// <summary>The value at a path of member names; an undefined value when it is absent.</summary>
    public static JsonElement At(JsonElement element, FieldPath field) => field.Segments.Aggregate(element, MemberOf);

    /// <summary>A string's text; null for any other value.</summary>
    public static string? TextOf(JsonElement element) => element.ValueKind == JsonValueKind.String ? element.GetString() : null;
}
