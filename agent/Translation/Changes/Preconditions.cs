using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Changes;

/// <summary>
/// Adds a precondition (<see cref="ResourceProfile.Guard"/>) to a change, so that the service itself refuses it when another resource has
/// the name by now. That closes the gap between a read and the change.
/// </summary>
public static class Preconditions
{
    /// <summary>Whether changes of a kind may carry its identity.</summary>
    public static bool ApplyTo(ResourceProfile resource) =>
        resource.Sameness.Length == 1 && (resource.Guard ?? resource.DeletionGuard) is not null;

    /// <summary>The body with the precondition; null when it cannot hold one, so that the caller must read the resource first.</summary>
    /// <remarks>
    /// The media type is in lower case without parameters. With <paramref name="keepsExisting"/> a client's own precondition stays, and the
    /// body cannot hold another.
    /// </remarks>
    public static ReadOnlyMemory<byte>? Put(
        ResourceProfile resource, string method, string mediaType, string target, ReadOnlyMemory<byte> body, string identity,
        bool keepsExisting)
    {
        var field = method switch
        {
            "DELETE" => resource.DeletionGuard,
            "PUT" or "PATCH" when !body.IsEmpty => resource.Guard,
            _ => null,
        };
        if (field is null || identity.Contains('\n', StringComparison.Ordinal)) return null;
        if (body.IsEmpty) return resource.Rules.Writes.DeleteBody(field, target, identity) is { } made ? made : Absent.Bytes;
        if (resource.Rules.BinaryFormatOf(body.Span) is { } format)
        {
            if (method != "PUT" || (keepsExisting && format.ReadHead(body.Span) is { Identity.Length: > 0 })) return null;
            return format.WithIdentity(body.Span, identity) is { } edited ? edited : Absent.Bytes;
        }

        if (!RequestBodies.IsJson(mediaType)) return null;
        var text = body.Span.TrimStart(" \t\r\n"u8);
        if (RequestBodies.IsJsonPatch(mediaType)) return text is [(byte)'[', ..] ? WithTest(field, text[1..], identity) : Absent.Bytes;

        // A body with a YAML media type need not be JSON.
        if (text is not [(byte)'{', ..] || (keepsExisting && JsonFields.Read(field, body.Span) is { Length: > 0 })) return null;
        return JsonFields.With(field, body.Span, identity);
    }

    /// <summary>
    /// The body of a DELETE with the dry-run mark (<see cref="ResourceProfile.Never"/>), for a service that ignores the query of a DELETE
    /// with a body. An empty body stays empty, because the service reads the query then.
    /// </summary>
    /// <returns>Null when the body cannot hold the mark.</returns>
    public static ReadOnlyMemory<byte>? AsDryRun(ResourceProfile resource, ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty || RequestMarks.AnyIn(resource, body)) return body;
        var mark = resource.Never.FirstOrDefault(
            static one => one is { Value: not null, Field.Segments: [not FieldPath.Each, FieldPath.Each] });
        if (mark is not { Field: { } field, Value: { } value }) return null;
        try
        {
            if (JsonTree.Parse(body.Span) is not JsonObject options) return null;
            options[field.Segments[0]] = new JsonArray((JsonNode)value);
            return Encoding.UTF8.GetBytes(options.ToJsonString());
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Whether a body has the value of a replica's precondition field anywhere; null for a kind without such a field.</summary>
    public static bool? RepeatsIdentity(ResourceProfile resource, JsonNode body, JsonObject replica)
    {
        if (resource.Guard is not { } field) return null;
        return JsonTree.At(replica, field.Segments)?.ToJsonString() is ['"', _, .., '"'] identity
            && body.ToJsonString().Contains(identity[1..^1], StringComparison.Ordinal);
    }

    private static byte[] WithTest(FieldPath field, ReadOnlySpan<byte> rest, string identity)
    {
        var (path, value) = (JsonEncodedText.Encode(FieldPointer.Of(field)), JsonEncodedText.Encode(identity));
        var test = Encoding.UTF8.GetBytes($$"""[{"op":"test","path":"{{path}}","value":"{{value}}"}""");
        return [.. test, .. rest.TrimStart(" \t\r\n"u8) is [(byte)']', ..] ? [] : ","u8.ToArray(), .. rest];
    }
}
