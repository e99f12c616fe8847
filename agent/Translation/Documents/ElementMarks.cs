using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Translation.Documents;

/// <summary>Names a place in a list so that it is found in another site's list, which may have more elements or fewer.</summary>
/// <remarks>
/// An element is <c>HASH</c> of its key. In a list without keys it is <c>HASH.N.LENGTH</c> of its value, with the number of equal elements
/// before it. The gap for a new element is <c>BEFORE-AFTER</c>, and the gap at the front is <c>-</c>.
/// </remarks>
internal static class ElementMarks
{
    /// <summary>The mark of an element; empty when the list has none there.</summary>
    public static string Of(JsonArray list, int index, ImmutableArray<string> keys)
    {
        if (index < 0 || index >= list.Count) return "";
        if (FieldSet.KeyOf(list, keys) is { } key) return HashOf(key, list[index]![key]);
        var equals = list.Take(index).Count(one => JsonNode.DeepEquals(one, list[index]));
        return string.Create(CultureInfo.InvariantCulture, $"{HashOf("", list[index])}.{equals}.{list.Count}");
    }

    /// <summary>The mark of the gap before an index.</summary>
    public static string OfGap(JsonArray list, int index, ImmutableArray<string> keys) =>
        index == 0 ? "-" : $"{Of(list, index - 1, keys)}-{Of(list, index, keys)}";

    /// <summary>The index of a marked element; null when the list lacks it.</summary>
    public static int? Find(JsonArray list, string mark, ImmutableArray<string> keys)
    {
        var parts = mark.Split('.');
        var found = Enumerable.Range(0, list.Count).Where(at => parts.Length > 1
            ? HashOf("", list[at]) == parts[0]
            : keys.Any(key => (list[at] as JsonObject)?[key] is JsonValue value && HashOf(key, value) == mark)).ToList();
        return found.Count == 0 ? null : found[Math.Min(NumberAt(parts, 1), found.Count - 1)];
    }

    /// <summary>
    /// The index of a marked gap: behind the element before it, else before the one behind it, else nearest to the index.
    /// </summary>
    public static int FindGap(JsonArray list, string mark, int index, ImmutableArray<string> keys) =>
        (mark.Split('-') is [{ Length: > 0 } before, var after] ? Find(list, before, keys) + 1 ?? Find(list, after, keys) : null)
        ?? Math.Clamp(index, 0, list.Count);

    /// <summary>Whether the mark is of a list without keys that was as long as this one, so that its positions still compare.</summary>
    public static bool HasSameLength(JsonArray list, string mark) =>
        mark.Split('.') is { Length: 3 } parts && NumberAt(parts, 2) == list.Count;

    private static int NumberAt(string[] parts, int at) =>
        at < parts.Length && int.TryParse(parts[at], NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static string HashOf(string key, JsonNode? value) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{key}={value?.ToJsonString()}")).AsSpan(0, 6));
}
