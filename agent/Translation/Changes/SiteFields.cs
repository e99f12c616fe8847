using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Changes;

/// <summary>Fits a representation that replaces a resource to another site: the replica there keeps its own site-specific fields.</summary>
/// <remarks>
/// Services may insist on that. Some require the version that is replaced, or refuse to lose an address. An element of a list that the
/// replica does not have keeps the values without which it would mean nothing (<see cref="ValueRole"/>).
/// </remarks>
public static class SiteFields
{
    private static readonly JsonDocumentOptions Reading = new() { MaxDepth = 128 };
    private static readonly JsonWriterOptions Writing =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = 256 };

    /// <summary>Fits what was read from one site's replica to the replica of another site.</summary>
    /// <returns>Null when either body cannot be read.</returns>
    public static ReadOnlyMemory<byte>? Fit(ResourceProfile resource, ReadOnlyMemory<byte> sent, ReadOnlyMemory<byte> replica) =>
        Fit(resource, sent, replica, ValueSource.Replica);

    /// <summary>Fits the body that the deciding site got to the replica of another site.</summary>
    /// <returns>Null when either body cannot be read.</returns>
    internal static ReadOnlyMemory<byte>? Fit(
        ResourceProfile resource, ReadOnlyMemory<byte> sent, ReadOnlyMemory<byte> replica, ValueSource source) =>
        resource.Rules.BinaryFormatOf(sent.Span) is { } format
            ? format.Fit(sent.Span, replica.Span, RequestBodies.SiteSpecificOf(resource)) ?? Absent.Bytes
            : FitJson(resource, sent, replica, source, isWhole: true);

    /// <summary>
    /// Fits the lists of a create or a patch, which replace a replica's, and removes the other site-specific fields. The replica may be
    /// empty. Null when either body cannot be read.
    /// </summary>
    internal static ReadOnlyMemory<byte>? FitLists(
        ResourceProfile resource, ReadOnlyMemory<byte> sent, ReadOnlyMemory<byte> replica, ValueSource source) =>
        FitJson(resource, sent, replica.IsEmpty ? "{}"u8.ToArray() : replica, source, isWhole: false);

    /// <summary>Whether a field is a member of the elements of a list.</summary>
    internal static bool IsInElements(FieldPath field) => field.Segments.Contains(FieldPath.Each) && field.Segments[^1] != FieldPath.Each;

    /// <summary>Those of some fields that may be the place of a value.</summary>
    internal static IEnumerable<FieldPath> PlacesOf(ElementValue value, ImmutableArray<FieldPath> fields) =>
        fields.Where(field => IsInElements(field) && FieldPath.Covers(field.Segments[^1], value.Member));

    /// <summary>The site-specific values in the elements of a body's lists; none for a body that is no JSON.</summary>
    internal static List<ElementValue> ValuesInLists(ResourceProfile resource, ReadOnlyMemory<byte> body)
    {
        var values = new List<ElementValue>();
        if (!resource.SiteSpecific.Any(IsInElements) || !body.Span.TrimStart(" \t\r\n"u8).StartsWith("{"u8)) return values;
        try
        {
            using var document = JsonDocument.Parse(body, Reading);
            Add(document.RootElement, RequestBodies.SiteSpecificOf(resource).Root);
            return values;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return [];
        }

        void Add(JsonElement value, FieldNode<FieldEdit>? node)
        {
            if (node is not { Data.IsRemoved: false }) return;
            if (value.ValueKind == JsonValueKind.Object)
            {
                foreach (var member in value.EnumerateObject()) Add(member.Value, node.Find(member.Name));
            }

            foreach (var element in node.Each is { } each ? ListElement.In(value, each, resource.Keys) : [])
            {
                values.AddRange(element.Values);
                Add(element.Json, node.Each);
            }
        }
    }

    private static ReadOnlyMemory<byte>? FitJson(
        ResourceProfile resource, ReadOnlyMemory<byte> sent, ReadOnlyMemory<byte> replica, ValueSource source, bool isWhole)
    {
        try
        {
            using var from = JsonDocument.Parse(sent, Reading);
            using var own = JsonDocument.Parse(replica, Reading);
            var output = new ArrayBufferWriter<byte>(sent.Length + 256);
            using (var json = new Utf8JsonWriter(output, Writing))
            {
                new Fitting(json, resource, source, isWhole)
                    .Write(from.RootElement, own.RootElement, RequestBodies.SiteSpecificOf(resource).Root, element: null);
            }

            return output.WrittenMemory;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private sealed class Fitting(Utf8JsonWriter json, ResourceProfile resource, ValueSource source, bool isWhole)
    {
        public void Write(JsonElement sent, JsonElement own, FieldNode<FieldEdit>? node, ListElement? element)
        {
            if (node is not null && sent.ValueKind == JsonValueKind.Object) WriteMembers(sent, own, node, element);
            else if (node?.Each is { } each && sent.ValueKind == JsonValueKind.Array) WriteElements(sent, own, each);
            else Copy(sent);
        }

        // A value stays as it was written. Encoding it anew would change its escapes, and fail on half of a surrogate pair.
        private void Copy(JsonElement value) => json.WriteRawValue(JsonMarshal.GetRawUtf8Value(value), skipInputValidation: true);

        private void WriteMembers(JsonElement sent, JsonElement own, FieldNode<FieldEdit> node, ListElement? element)
        {
            json.WriteStartObject();
            foreach (var member in sent.EnumerateObject())
            {
                var inside = node.Find(member.Name);
                var value = own.ValueKind == JsonValueKind.Object && own.TryGetProperty(member.Name, out var found) ? found : default;
                var hasOwn = value.ValueKind != JsonValueKind.Undefined && (isWhole || element is not null);
                var isOwn = inside?.Data is { IsRemoved: true } edit && !IsKept(member, edit) && !IsForAll(member, element, hasOwn);
                if (isOwn && !hasOwn) continue;
                json.WritePropertyName(member.Name);
                if (isOwn) Copy(value);
                else Write(member.Value, value, inside, element);
            }

            json.WriteEndObject();
        }

        private void WriteElements(JsonElement sent, JsonElement own, FieldNode<FieldEdit> each)
        {
            var elements = each.Data.IsRemoved && !isWhole ? [] : ListElement.In(sent, each, resource.Keys);
            var pairs = new ElementPairs(elements, ListElement.In(own, each, resource.Keys), source);
            json.WriteStartArray();
            foreach (var element in elements) Write(element.Json, pairs.Of(element)?.Json ?? default, each, element);
            json.WriteEndArray();
        }

        private static bool IsKept(JsonProperty member, FieldEdit edit) =>
            edit.Kept is { } kept && member.Value.ValueKind == JsonValueKind.String && member.Value.ValueEquals(kept);

        private bool IsForAll(JsonProperty member, ListElement? element, bool hasOwn)
        {
            if (element?.Values.Find(one => member.NameEquals(one.Member) && one.Text == ListElement.TextOf(member.Value)) is not { } value)
                return false;
            return source.IsNew(value) ? source.Sends(value) || PlacesOf(value, resource.Choosable).Any() : !hasOwn && source.Sends(value);
        }
    }
}
