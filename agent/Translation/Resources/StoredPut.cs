using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>A read that has every value of a PUT's body, and what else it has. The PUT may be meant to remove that.</summary>
/// <param name="Further">The other fields with their values, but for those that a service sets itself at every write.</param>
internal sealed record StoredPut(IReadOnlyList<(string Path, string? Value)> Further)
{
    /// <summary>Most objects above a resource in a read that wraps it.</summary>
    private const int WrappersMax = 2;

    private const FieldOwner OfService = FieldOwner.Timestamp | FieldOwner.EventTime | FieldOwner.RevisionNumber | FieldOwner.RevisionTag
        | FieldOwner.AssignedId;

    /// <summary>Holds a body against a read. Null when the read lacks a value, or either is no JSON.</summary>
    /// <param name="kind">The kind of resource; null for an unknown one.</param>
    /// <param name="id">The resource's id, which a service may add.</param>
    /// <param name="read">The response's body.</param>
    /// <param name="sent">The request's body.</param>
    /// <param name="covers">Whether a representation has every value of the request's body.</param>
    public static StoredPut? In(
        ResourceProfile? kind, string id, ReadOnlyMemory<byte> read, ReadOnlyMemory<byte> sent, Predicate<ReadOnlyMemory<byte>> covers)
    {
        try
        {
            if (JsonTree.TryParse(read.Span) is not { } shown || JsonTree.TryParse(sent.Span) is not { } body) return null;
            if (!covers(read))
            {
                if (Unwrap(shown, body) is not { } inner || !covers(JsonTree.BytesOf(inner))) return null;
                shown = inner;
            }

            return new([.. ResourceDiff.BeyondPut(kind, id, shown, body)
                .Where(static found => !FieldOwnership.Of(found.Name, FieldContent.Of(found.After)).IsAny(OfService))
                .Select(static found => (found.Display(), found.After?.ToJsonString()))]);
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair.
            return null;
        }
    }

    /// <summary>Whether a read has other values than a body. A field that it lacks may be one that no read shows, as a password.</summary>
    /// <param name="read">The response's body.</param>
    /// <param name="sent">The request's body.</param>
    /// <param name="covers">Whether a representation has every value of a body.</param>
    public static bool Contradicts(ReadOnlyMemory<byte> read, ReadOnlyMemory<byte> sent, Func<byte[], byte[], bool> covers)
    {
        try
        {
            if (JsonTree.TryParse(read.Span) is not { } shown || JsonTree.TryParse(sent.Span) is not { } body) return false;
            shown = Unwrap(shown, body) ?? shown;
            RemoveUnshown(body, shown);
            return !covers(JsonTree.BytesOf(shown), JsonTree.BytesOf(body));
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair.
            return false;
        }
    }

    /// <summary>Whether a field of an earlier read is gone.</summary>
    public bool LacksFieldOf(StoredPut earlier) =>
        earlier.Further.Select(static one => one.Path).Except(Further.Select(static one => one.Path)).Any();

    private static void RemoveUnshown(JsonNode? sent, JsonNode? shown)
    {
        if ((sent, shown) is not (JsonObject fields, JsonObject present)) return;
        foreach (var (name, value) in fields.ToList())
        {
            if (present.ContainsKey(name)) RemoveUnshown(value, present[name]);
            else fields.Remove(name);
        }
    }

    // Only one object may have the body's fields. Of two, one may be an earlier version.
    private static JsonObject? Unwrap(JsonNode shown, JsonNode body) =>
        body is JsonObject sent && ObjectsIn(shown, WrappersMax).Where(one => HasFieldOf(one, sent)).Take(2).ToList() is [var only]
            ? only
            : null;

    private static IEnumerable<JsonObject> ObjectsIn(JsonNode? node, int depth) => node is JsonObject members && depth >= 0
        ? members.SelectMany(member => ObjectsIn(member.Value, depth - 1)).Prepend(members)
        : [];

    private static bool HasFieldOf(JsonObject shown, JsonObject sent) => sent.Any(member => member.Value is JsonObject inner
        ? shown[member.Key] is JsonObject counterpart && HasFieldOf(counterpart, inner)
        : shown.ContainsKey(member.Key));
}
