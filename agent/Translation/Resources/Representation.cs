using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>Compares the body of a request with the resource that it is about.</summary>
public static class Representation
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 128 };

    /// <summary>
    /// Whether a resource already has all that a request sets. <paramref name="sent"/> is a representation, or a patch that is merged.
    /// </summary>
    /// <returns>Null when either body is not JSON, so that there is no evidence.</returns>
    public static bool? Covers(IWriteRules rules, ReadOnlyMemory<byte> resource, ReadOnlyMemory<byte> sent, string mediaType) =>
        Compare(resource, sent, (whole, part) => rules.Covers(mediaType, whole, part));

    /// <summary>
    /// Whether a resource nowhere contradicts a request. A value that the service hides, fills in or adds to a list is no contradiction.
    /// </summary>
    /// <returns>Null when either body is not JSON, so that there is no evidence.</returns>
    public static bool? Agrees(FieldConventions fields, ReadOnlyMemory<byte> resource, ReadOnlyMemory<byte> sent) =>
        Compare(resource, sent, (whole, part) => Agrees(whole, part, fields.ElementKeys));

    private static bool? Compare(ReadOnlyMemory<byte> resource, ReadOnlyMemory<byte> sent, Func<JsonElement, JsonElement, bool> compare)
    {
        if (resource.IsEmpty || sent.IsEmpty) return null;
        try
        {
            using var whole = JsonDocument.Parse(resource, Options);
            using var part = JsonDocument.Parse(sent, Options);
            return compare(whole.RootElement, part.RootElement);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Whether a value nowhere contradicts the one that a request has in its place.</summary>
    internal static bool Agrees(JsonElement whole, JsonElement part, ImmutableArray<string> keys)
    {
        if (whole.ValueKind is JsonValueKind.Null || part.ValueKind is JsonValueKind.Null) return true;
        if (whole.ValueKind != part.ValueKind) return false;
        return part.ValueKind switch
        {
            JsonValueKind.Object => part.EnumerateObject().All(
                member => !whole.TryGetProperty(member.Name, out var value) || Agrees(value, member.Value, keys)),
            JsonValueKind.Array => part.EnumerateArray().All(element => JsonElements.FindByKey(whole, element, keys) is { } counterpart
                ? Agrees(counterpart, element, keys)
                : whole.EnumerateArray().Any(one => Agrees(one, element, keys))),
            _ => JsonElements.AreSame(whole, part),
        };
    }
}
