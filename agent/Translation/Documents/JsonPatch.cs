using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Documents;

/// <summary>Makes, applies and filters JSON Patches (RFC 6902).</summary>
internal static class JsonPatch
{
    /// <summary>The patch that makes some differences.</summary>
    public static JsonArray Of(IEnumerable<Difference> differences) =>
        new([.. differences.Select(static difference => Step(difference.Kind, difference.Path, difference.After))]);

    /// <summary>Copies of some steps, and then the steps that turn one document into another.</summary>
    public static JsonArray Followed(IEnumerable<JsonNode?> steps, JsonObject before, JsonObject after) =>
        new([.. steps.Concat(Of(DocumentDiff.Exact.Between(before, after))).Select(static step => step?.DeepClone())]);

    public static JsonNode Step(DifferenceKind kind, string path, JsonNode? value) => kind switch
    {
        DifferenceKind.Added => new JsonObject { ["op"] = "add", ["path"] = path, ["value"] = value?.DeepClone() },
        DifferenceKind.Replaced => new JsonObject { ["op"] = "replace", ["path"] = path, ["value"] = value?.DeepClone() },
        _ => new JsonObject { ["op"] = "remove", ["path"] = path },
    };

    /// <summary>A copy of a document after some steps; null when one of them fails.</summary>
    public static JsonObject? Apply(JsonObject document, IEnumerable<JsonNode?> steps)
    {
        var edited = document.DeepClone().AsObject();
        return steps.All(step => step is JsonObject members && TryApply(edited, members)) ? edited : null;
    }

    /// <summary>
    /// Removes every operation, tests included, whose <c>path</c> or <c>from</c> is one of the fields or lies inside one.
    /// </summary>
    /// <returns>The remaining operations, byte for byte; null when the body is not a JSON Patch.</returns>
    public static byte[]? Without(ReadOnlySpan<byte> patch, ImmutableArray<FieldPath> fields)
    {
        var kept = new ArrayBufferWriter<byte>(patch.Length);
        kept.Write("["u8);
        try
        {
            var reader = new Utf8JsonReader(patch);
            if (!reader.Read() || reader.TokenType != JsonTokenType.StartArray) return null;
            while (reader.Read() && reader.TokenType == JsonTokenType.StartObject)
            {
                var start = (int)reader.TokenStartIndex;
                if (Names(ref reader, fields)) continue;
                if (kept.WrittenCount > 1) kept.Write(","u8);
                kept.Write(patch[start..(int)reader.BytesConsumed]);
            }

            if (reader.TokenType != JsonTokenType.EndArray || reader.Read()) return null;
        }
        catch (JsonException)
        {
            return null;
        }

        kept.Write("]"u8);
        return kept.WrittenSpan.ToArray();
    }

    /// <summary>Takes one step in the document itself.</summary>
    public static bool TryApply(JsonObject document, JsonObject step)
    {
        var (verb, path, from) = (JsonTree.TextOf(step["op"]), JsonTree.TextOf(step["path"]), JsonTree.TextOf(step["from"]));
        var value = verb is "move" or "copy" ? At(document, from) : step["value"];
        return verb switch
        {
            "test" => JsonNode.DeepEquals(At(document, path), value),
            "remove" => SlotAt(document, path).Remove(),
            "add" or "copy" => Add(document, path, value),
            "replace" => SlotAt(document, path).Remove() && Add(document, path, value),
            "move" => SlotAt(document, from).Remove() && Add(document, path, value),
            _ => false,
        };
    }

    // The empty path names the document itself, which no step may replace.
    private static bool Add(JsonObject document, string path, JsonNode? value) =>
        path.Length > 0 && SlotAt(document, path).Add(value?.DeepClone());

    /// <summary>The value at a plain JSON Pointer; null when it is absent.</summary>
    public static JsonNode? At(JsonNode? node, string path)
    {
        foreach (var segment in FieldPointer.Segments(path)) node = FieldSlot.ByIndex(node, segment).Value;
        return node;
    }

    private static FieldSlot SlotAt(JsonObject document, string path) =>
        FieldSlot.ByIndex(At(document, FieldPointer.Parent(path)), FieldPointer.LastSegment(path));

    // Reads to the end of the operation.
    private static bool Names(ref Utf8JsonReader reader, ImmutableArray<FieldPath> fields)
    {
        var names = false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isPointer = reader.ValueTextEquals("path"u8) || reader.ValueTextEquals("from"u8);
            reader.Read();
            if (isPointer && reader.TokenType == JsonTokenType.String) names |= FieldPointer.IsAmong(reader.GetString()!, fields);
            else reader.Skip();
        }

        return names;
    }
}
