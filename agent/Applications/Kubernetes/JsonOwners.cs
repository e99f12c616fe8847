using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Reads and writes the owners in a JSON object or merge patch.</summary>
internal static class JsonOwners
{
    /// <summary>The owners that a body names; empty when it names none, or is not understood.</summary>
    public static ImmutableArray<OwnerReference> In(FieldPath field, ReadOnlySpan<byte> body) =>
        ListIn(field, body) is not { } list ? [] : [.. list.OfType<JsonObject>().Select(Read)];

    /// <summary>
    /// Adds to a body without owners those of <paramref name="original"/> for which <paramref name="uidOf"/> gives a UID. The original may
    /// also say that there are no owners any more.
    /// </summary>
    public static ReadOnlyMemory<byte> Put(
        FieldPath field, ReadOnlyMemory<byte> body, ReadOnlySpan<byte> original, Func<OwnerReference, string?> uidOf)
    {
        var (last, list) = (field.Segments[^1], default(JsonNode));
        if (Above(field, original)?.TryGetPropertyValue(last, out list) != true || list is not (null or JsonArray)) return body;
        if (JsonTree.Parse(body.Span) is not JsonObject root) return body;
        foreach (var owner in (list as JsonArray)?.ToArray() ?? [])
        {
            if (owner is not JsonObject one || !Translate(one, uidOf)) ((JsonArray)list!).Remove(owner);
        }

        var above = root;
        foreach (var name in field.Segments[..^1]) above = above[name] as JsonObject ?? Added(above, name);
        above[last] = list?.DeepClone();

        // The order directive lists the other site's UIDs, and is optional.
        above.Remove("$setElementOrder/" + last);
        return Encoding.UTF8.GetBytes(root.ToJsonString());
    }

    /// <summary>Puts this site's UID into an owner; false when the owner is not here. A directive for the whole list stays.</summary>
    internal static bool Translate(JsonObject owner, Func<OwnerReference, string?> uidOf)
    {
        if (!owner.ContainsKey("uid")) return owner.ContainsKey("$patch");
        if (uidOf(Read(owner)) is not { } uid) return false;
        owner["uid"] = uid;
        return true;
    }

    private static JsonObject Added(JsonObject above, string name)
    {
        var added = new JsonObject();
        above[name] = added;
        return added;
    }

    internal static JsonArray? ListIn(FieldPath field, ReadOnlySpan<byte> body) => Above(field, body)?[field.Segments[^1]] as JsonArray;

    private static JsonObject? Above(FieldPath field, ReadOnlySpan<byte> body)
    {
        // Few bodies name owners, so most need no parsing.
        if (body.IndexOf(Encoding.UTF8.GetBytes(field.Segments[^1])) < 0) return null;
        try
        {
            var node = JsonTree.Parse(body);
            foreach (var name in field.Segments[..^1]) node = (node as JsonObject)?[name];
            return node as JsonObject;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    internal static OwnerReference Read(JsonObject owner) =>
        new(TextOf(owner, "apiVersion"), TextOf(owner, "kind"), TextOf(owner, "name"), TextOf(owner, "uid"));

    internal static string TextOf(JsonObject owner, string name) =>
        owner[name] is JsonValue value && value.TryGetValue(out string? text) ? text : "";
}
