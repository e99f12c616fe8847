using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;

namespace Cheops.Agent.Translation.Json;

/// <summary>Removes operations from a JSON Patch (RFC 6902).</summary>
internal static class JsonPatchEdit
{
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

    /// <summary>The JSON Pointer of a field.</summary>
    public static string PointerTo(FieldPath field) => string.Concat(field.Segments.Select(
        name => "/" + name.Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal)));

    /// <summary>The names and indexes in a JSON Pointer.</summary>
    public static string[] SegmentsOf(string pointer) => Array.ConvertAll(
        pointer.Split('/')[1..], name => name.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal));

    // Reads to the end of the operation.
    private static bool Names(ref Utf8JsonReader reader, ImmutableArray<FieldPath> fields)
    {
        var names = false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isPointer = reader.ValueTextEquals("path"u8) || reader.ValueTextEquals("from"u8);
            reader.Read();
            if (isPointer && reader.TokenType == JsonTokenType.String) names |= IsIn(reader.GetString()!, fields);
            else reader.Skip();
        }

        return names;
    }

    private static bool IsIn(string pointer, ImmutableArray<FieldPath> fields)
    {
        var segments = SegmentsOf(pointer);
        return fields.Any(field => segments.Length >= field.Segments.Length
            && field.Segments.Zip(segments).All(pair => FieldPath.Covers(pair.First, pair.Second)));
    }
}
