using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Translation.Json;

/// <summary>Parses the JSON of clients and services into a mutable tree.</summary>
internal static class JsonTree
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 128 };

    // A quote within a string comes with a backslash, which is not among them.
    private static readonly SearchValues<byte> NeverEscaped =
        SearchValues.Create(" !\"#$%()*,-./0123456789:;=?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[]^_abcdefghijklmnopqrstuvwxyz{|}~"u8);

    /// <summary>
    /// Parses a text. Of duplicate members the last counts; <see cref="JsonNode"/> alone would throw when their object is first used.
    /// </summary>
    /// <exception cref="JsonException">The text is not JSON.</exception>
    public static JsonNode? Parse(ReadOnlySpan<byte> text)
    {
        try
        {
            return JsonNode.Parse(text, documentOptions: Options with { AllowDuplicateProperties = false });
        }
        catch (JsonException)
        {
            return Of(JsonElement.Parse(text, Options));
        }
    }

    /// <summary>Like <see cref="Parse"/>, but null for a text that is not JSON.</summary>
    public static JsonNode? TryParse(ReadOnlySpan<byte> text)
    {
        try
        {
            return Parse(text);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Whether a text is a JSON object, also one that <see cref="Parse"/> cannot read for half of a surrogate pair.</summary>
    public static bool IsObject(ReadOnlySpan<byte> text)
    {
        try
        {
            return TryParse(text) is JsonObject;
        }
        catch (InvalidOperationException)
        {
            return text.TrimStart(" \t\r\n"u8) is [(byte)'{', ..];
        }
    }

    /// <summary>The value at a path of member names; null when it is absent.</summary>
    public static JsonNode? At(JsonNode? node, IEnumerable<string> names) =>
        names.Aggregate(node, static (holder, name) => (holder as JsonObject)?[name]);

    /// <summary>A copy of a document with only the values at some paths of member names.</summary>
    public static JsonObject Only(JsonNode? node, IEnumerable<FieldPath> fields)
    {
        var copy = new JsonObject();
        foreach (var path in fields.Select(static field => field.Segments))
        {
            if (At(node, path) is not { } value) continue;
            var parent = path[..^1].Aggregate(copy, static (holder, name) => (holder[name] ??= new JsonObject()).AsObject());
            parent[path[^1]] = value.DeepClone();
        }

        return copy;
    }

    /// <summary>The values at a path that may have <see cref="FieldPath.Each"/>. A null is none.</summary>
    public static IEnumerable<JsonNode> AllAt(JsonNode? node, ImmutableArray<string> path) => path switch
    {
        [] => node is null ? [] : [node],
        [FieldPath.Each, ..] => (node as JsonArray ?? []).SelectMany(element => AllAt(element, path[1..])),
        [var name, ..] => AllAt((node as JsonObject)?[name], path[1..]),
    };

    /// <summary>A string's text, or any other value as it is written; empty for none.</summary>
    public static string TextOf(JsonNode? value) =>
        value is null ? "" : value.GetValueKind() == JsonValueKind.String ? value.GetValue<string>() : WrittenFormOf(value);

    /// <summary>The same as <see cref="JsonNode.ToJsonString"/>, which for most values is the text that was parsed.</summary>
    public static string WrittenFormOf(JsonNode? value) =>
        value is JsonValue scalar && scalar.TryGetValue(out JsonElement parsed) && JsonMarshal.GetRawUtf8Value(parsed) is var text
        && !text.ContainsAnyExcept(NeverEscaped)
            ? Encoding.ASCII.GetString(text)
            : value?.ToJsonString() ?? "null";

    public static byte[] BytesOf(JsonNode node) => Encoding.UTF8.GetBytes(node.ToJsonString());

    /// <summary>A node's value as an integer; null for any other node.</summary>
    public static long? NumberIn(JsonNode? value) =>
        value?.GetValueKind() == JsonValueKind.Number
        && long.TryParse(value.ToJsonString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static JsonNode? Of(JsonElement element)
    {
        if (element.ValueKind == JsonValueKind.Array) return new JsonArray([.. element.EnumerateArray().Select(Of)]);
        if (element.ValueKind != JsonValueKind.Object) return JsonValue.Create(element);
        var members = new JsonObject();
        foreach (var member in element.EnumerateObject()) members[member.Name] = Of(member.Value);
        return members;
    }
}
