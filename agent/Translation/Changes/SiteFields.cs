using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Changes;

/// <summary>Fits a representation that replaces a resource to another site: the replica there keeps its own site-specific fields.</summary>
/// <remarks>Services may insist on that. Some require the version that is replaced, or refuse to lose an address.</remarks>
public static class SiteFields
{
    private static readonly JsonDocumentOptions Reading = new() { MaxDepth = 128 };
    private static readonly JsonWriterOptions Writing =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = 256 };

    /// <summary>
    /// Fits the body that the deciding site got to the replica of another site. Elements of lists correspond by position.
    /// </summary>
    /// <returns>Null when either body cannot be read.</returns>
    public static ReadOnlyMemory<byte>? Fit(ResourceProfile resource, ReadOnlyMemory<byte> sent, ReadOnlyMemory<byte> replica)
    {
        var siteSpecific = RequestBodies.SiteSpecificOf(resource);
        if (resource.Rules.BinaryFormatOf(sent.Span) is { } format)
            return format.Fit(sent.Span, replica.Span, siteSpecific) ?? Absent.Bytes;
        try
        {
            using var from = JsonDocument.Parse(sent, Reading);
            using var own = JsonDocument.Parse(replica, Reading);
            var output = new ArrayBufferWriter<byte>(sent.Length + 256);
            using (var json = new Utf8JsonWriter(output, Writing)) Write(json, from.RootElement, own.RootElement, siteSpecific.Root);
            return output.WrittenMemory;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    // A value stays as it was written. Encoding it anew would change its escapes, and fail on half of a surrogate pair.
    private static void Copy(Utf8JsonWriter json, JsonElement value) =>
        json.WriteRawValue(JsonMarshal.GetRawUtf8Value(value), skipInputValidation: true);

    private static void Write(Utf8JsonWriter json, JsonElement sent, JsonElement own, FieldNode<FieldEdit>? node)
    {
        if (node is null)
        {
            Copy(json, sent);
        }
        else if (sent.ValueKind == JsonValueKind.Object)
        {
            json.WriteStartObject();
            foreach (var member in sent.EnumerateObject())
            {
                var inside = node.Find(Encoding.UTF8.GetBytes(member.Name));
                var value = own.ValueKind == JsonValueKind.Object && own.TryGetProperty(member.Name, out var found) ? found : default;
                var isOwn = inside?.Data is { IsRemoved: true } edit
                    && !(edit.Kept is { } kept && member.Value.ValueKind == JsonValueKind.String && member.Value.ValueEquals(kept));
                if (isOwn && value.ValueKind == JsonValueKind.Undefined) continue;
                json.WritePropertyName(member.Name);
                if (isOwn) Copy(json, value);
                else Write(json, member.Value, value, inside);
            }

            json.WriteEndObject();
        }
        else if (sent.ValueKind == JsonValueKind.Array)
        {
            json.WriteStartArray();
            var at = 0;
            foreach (var element in sent.EnumerateArray())
            {
                Write(json, element, own.ValueKind == JsonValueKind.Array && at < own.GetArrayLength() ? own[at] : default, node.Each);
                at++;
            }

            json.WriteEndArray();
        }
        else
        {
            Copy(json, sent);
        }
    }
}
