using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Documents;

/// <summary>The bytes of one value in a body, with its quotes if it has any.</summary>
internal sealed record ValuePlace(FieldPath Field, int Start, int End);

/// <summary>Finds the strings and numbers of given fields in a JSON body in memory, so that an edit touches nothing else.</summary>
internal static class ValuePlaces
{
    private static readonly JsonReaderOptions Deep = new() { MaxDepth = Bounds.JsonDepthMax };

    /// <summary>The places in the order of the body; null when the body is not JSON.</summary>
    /// <param name="body">A representation, a patch that is merged, or a JSON Patch (RFC 6902).</param>
    /// <param name="fields">The fields of the resource.</param>
    /// <param name="isPatch">Whether the body is a JSON Patch. A field is then in the values of the operations that lead to it.</param>
    public static List<ValuePlace>? In(ReadOnlySpan<byte> body, ImmutableArray<FieldPath> fields, bool isPatch)
    {
        var places = new List<ValuePlace>();
        try
        {
            foreach (var field in fields)
            {
                var reader = new Utf8JsonReader(body, Deep);
                reader.Read();
                if (isPatch) FindInPatch(ref reader, field, places);
                else Find(ref reader, field, 0, places);
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }

        places.Sort(static (one, other) => one.Start - other.Start);
        return places;
    }

    /// <summary>The body with other bytes in its places.</summary>
    public static ReadOnlyMemory<byte> Replace(ReadOnlySpan<byte> body, List<ValuePlace> places, Func<ValuePlace, byte[]> replacement)
    {
        var (output, done) = (new ArrayBufferWriter<byte>(body.Length + 64), 0);
        foreach (var place in places)
        {
            if (place.Start < done) continue;
            output.Write(body[done..place.Start]);
            output.Write(replacement(place));
            done = place.End;
        }

        output.Write(body[done..]);
        return output.WrittenMemory;
    }

    // Reads to the end of the reader's current value, which the first 'depth' segments of the field lead to.
    private static void Find(ref Utf8JsonReader reader, FieldPath field, int depth, List<ValuePlace> places)
    {
        var segment = depth < field.Segments.Length ? field.Segments[depth] : null;
        switch (reader.TokenType)
        {
            case JsonTokenType.String or JsonTokenType.Number when segment is null:
                places.Add(new ValuePlace(field, (int)reader.TokenStartIndex, (int)reader.BytesConsumed));
                break;
            case JsonTokenType.StartArray when segment == FieldPath.Each:
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray) Find(ref reader, field, depth + 1, places);
                break;
            case JsonTokenType.StartObject when segment is not (null or FieldPath.Each):
                while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
                {
                    var leadsOn = reader.ValueTextEquals(segment);
                    reader.Read();
                    if (leadsOn) Find(ref reader, field, depth + 1, places);
                    else reader.Skip();
                }

                break;
            default:
                reader.Skip();
                break;
        }
    }

    private static void FindInPatch(ref Utf8JsonReader reader, FieldPath field, List<ValuePlace> places)
    {
        if (reader.TokenType != JsonTokenType.StartArray) return;
        while (reader.Read() && reader.TokenType == JsonTokenType.StartObject)
        {
            // The value may stand before the path.
            var (pointer, hasValue) = (default(string), false);
            var value = reader;
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var (isPath, isValue) = (reader.ValueTextEquals("path"u8), reader.ValueTextEquals("value"u8));
                reader.Read();
                if (isPath && reader.TokenType == JsonTokenType.String) pointer = reader.GetString();
                if (isValue) value = reader;
                hasValue |= isValue;
                reader.Skip();
            }

            if (pointer is null || !hasValue) continue;
            var segments = FieldPointer.Names(pointer);
            var leadsThere = segments.Length <= field.Segments.Length;
            for (var i = 0; leadsThere && i < segments.Length; i++) leadsThere = FieldPath.Covers(field.Segments[i], segments[i]);
            if (leadsThere) Find(ref value, field, segments.Length, places);
        }
    }
}
