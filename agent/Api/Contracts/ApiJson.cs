using System.Buffers;
using System.Collections;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Cheops.Proto;

namespace Cheops.Agent.Api.Contracts;

/// <summary>Writes and reads the API's bodies. A record's metadata is built when it is first used.</summary>
/// <remarks>
/// A property that is not nullable is always written, and keeps its initializer when a response lacks it. A nullable one is left out when
/// null, unless it has <c>JsonIgnoreCondition.Never</c>. <c>Omitted.IfEmpty</c> gives null for an empty text or list. Invalid JSON, a
/// missing required member, a wrong type or an unexpected null ends a command that reads the body with exit code 3.
/// </remarks>
internal static class ApiJson
{
    private static readonly JsonSerializerOptions Options = new(ApiJsonContext.Default.Options)
    {
        TypeInfoResolver = ApiJsonContext.Default.WithAddedModifier(RefuseNullElements),
    };

    // The JSON is never HTML, so quotes and ampersands of a scope stay readable. The tree of a scope is the deepest body.
    private static readonly JsonWriterOptions Layout = new()
    {
        Indented = true,
        MaxDepth = Bounds.ScopeLengthMax,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>A body in UTF-8, with a line feed at its end. Each list is enumerated once, as its elements are written.</summary>
    public static ReadOnlyMemory<byte> Write(ApiBody body)
    {
        var buffer = new ArrayBufferWriter<byte>(1024);
        using (var writer = new Utf8JsonWriter(buffer, Layout)) JsonSerializer.Serialize(writer, body, Options.GetTypeInfo(body.GetType()));
        buffer.Write("\n"u8);
        return buffer.WrittenMemory;
    }

    /// <summary>The same as text.</summary>
    public static string Print(ApiBody body) => Encoding.UTF8.GetString(Write(body).Span);

    /// <summary>Reads a body, and passes over the members that this version does not know.</summary>
    /// <returns>Null if the text is no JSON object, lacks a required member, or has a value of the wrong type.</returns>
    public static T? TryRead<T>(string text)
        where T : ApiBody
    {
        try
        {
            return JsonSerializer.Deserialize(text, Options.GetTypeInfo<T>());
        }
        catch (JsonException)
        {
            return null;
        }
    }

    // The serializer holds properties to their nullability, but not the elements of collections. No body has null among those.
    private static void RefuseNullElements(JsonTypeInfo type)
    {
        if (type.Kind is not (JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)) return;
        type.OnDeserialized = static collection =>
        {
            foreach (var element in collection is IDictionary map ? map.Values : (IEnumerable)collection)
            {
                if (element is null) throw new JsonException("an element is null");
            }
        };
    }
}
