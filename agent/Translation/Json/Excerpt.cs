using System.Buffers;
using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Cheops.Agent.Translation.Json;

/// <summary>Cuts a representation down to chosen fields.</summary>
public static class Excerpt
{
    private static readonly JsonDocumentOptions Reading = new() { MaxDepth = 128 };
    private static readonly JsonWriterOptions Writing =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = 256 };

    /// <summary>The representation with only those of the fields that it has. The fields name members, not elements.</summary>
    /// <returns>Null when the body is not a JSON object.</returns>
    public static ReadOnlyMemory<byte>? Of(ReadOnlyMemory<byte> body, ImmutableArray<FieldPath> fields)
    {
        try
        {
            using var whole = JsonDocument.Parse(body, Reading);
            if (whole.RootElement.ValueKind != JsonValueKind.Object) return null;
            var output = new ArrayBufferWriter<byte>(1024);
            using (var json = new Utf8JsonWriter(output, Writing))
                Write(json, whole.RootElement, [.. fields.Select(field => field.Segments)], 0);
            return output.WrittenMemory;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static void Write(Utf8JsonWriter json, JsonElement element, ImmutableArray<ImmutableArray<string>> fields, int depth)
    {
        json.WriteStartObject();
        foreach (var member in element.EnumerateObject())
        {
            ImmutableArray<ImmutableArray<string>> inside = [.. fields.Where(field => field[depth] == member.Name)];
            if (inside.IsEmpty) continue;
            var isWhole = inside.Any(field => field.Length == depth + 1);
            if (!isWhole && member.Value.ValueKind != JsonValueKind.Object) continue;
            json.WritePropertyName(member.Name);
            if (isWhole) member.Value.WriteTo(json);
            else Write(json, member.Value, inside, depth + 1);
        }

        json.WriteEndObject();
    }
}
