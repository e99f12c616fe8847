using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Proto;

namespace Cheops.Agent.Translation;

/// <summary>
/// Puts into a change what makes the service itself refuse it when another resource has the name by now
/// (<see cref="ResourceProfile.Guard"/>), so that nothing can happen between looking and changing.
/// </summary>
/// <remarks>
/// Tried with a real API server: a representation, patches of each kind and what is applied may all say <c>metadata.uid</c>, also below
/// <c>/scale</c>; with another one than the object has they are answered with 409 or 422, and nothing is changed.
/// </remarks>
public static class Guards
{
    // What the query of a DELETE may say, which Kubernetes does not read when there is a body.
    private static readonly ImmutableArray<string> DeletionOptions = ["gracePeriodSeconds", "orphanDependents", "propagationPolicy"];

    /// <summary>The body with the guard; null when there is no place for it: then it must be looked first.</summary>
    /// <param name="resource">The kind of resource.</param>
    /// <param name="method">The request's method.</param>
    /// <param name="mediaType">Of its body, in lower case without parameters; empty for none.</param>
    /// <param name="target">Its target.</param>
    /// <param name="body">Its body; empty for none.</param>
    /// <param name="sameness">What the resource is known by.</param>
    /// <param name="isOwn">Whether the client's own guard, where it has one, stays: then there is no place for another.</param>
    public static ReadOnlyMemory<byte>? Put(ResourceProfile resource, string method, string mediaType, string target, ReadOnlyMemory<byte> body, string sameness, bool isOwn)
    {
        var field = method switch
        {
            "DELETE" => resource.DeletionGuard,
            "PUT" or "PATCH" when !body.IsEmpty => resource.Guard,
            _ => null,
        };
        if (field is null || sameness.Contains('\n', StringComparison.Ordinal)) return null;
        if (body.IsEmpty) return Deletion(field, target, sameness);
        if (body.Span.StartsWith(KubernetesObject.Magic)) return method == "PUT" && Object(body.Span, sameness, isOwn) is { } edited ? edited : Absent.Bytes;
        if (!RequestBodies.IsJson(mediaType)) return null;
        var first = body.Span.TrimStart(" \t\r\n"u8);
        if (mediaType.Contains("json-patch", StringComparison.Ordinal)) return first is [(byte)'[', ..] ? Test(field, first[1..], sameness) : Absent.Bytes;

        // What is applied may be YAML.
        if (first is not [(byte)'{', ..] || (isOwn && Has(field, body.Span))) return null;
        return RequestBodies.With(field, body.Span, sameness);
    }

    /// <summary>
    /// The body of a deletion with the mark by which that says that nothing is to be deleted (<see cref="ResourceProfile.Never"/>): the service
    /// does not read such a mark in the query of a request that has a body.
    /// </summary>
    /// <param name="resource">The kind of resource.</param>
    /// <param name="body">The body; with an empty one the service reads the query.</param>
    /// <returns>Null when the body has no place for it.</returns>
    public static ReadOnlyMemory<byte>? AsTrial(ResourceProfile resource, ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty || RequestMarks.AnyIn(resource, body)) return body;
        if (resource.Never.FirstOrDefault(static mark => mark is { Value: not null, Field.Segments: [not FieldPath.Each, FieldPath.Each] }) is not { Field: { } field, Value: { } value }) return null;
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

    private static byte[]? Object(ReadOnlySpan<byte> body, string sameness, bool isOwn) =>
        isOwn && KubernetesObject.Read(body) is { Uid.Length: > 0 } ? null : KubernetesEdit.WithUid(body, sameness);

    private static bool Has(FieldPath field, ReadOnlySpan<byte> body)
    {
        var root = new FieldNode<KeyPlace>();
        root.Reach(field.Segments).Known.Slot = 0;
        var reader = new ElementReader(1, root);
        reader.Feed(body);
        return reader.Values[0] is { Length: > 0 };
    }

    private static byte[] Test(FieldPath field, ReadOnlySpan<byte> rest, string sameness)
    {
        var test = Encoding.UTF8.GetBytes($$"""[{"op":"test","path":{{Quoted(JsonPatchEdit.PointerTo(field))}},"value":{{Quoted(sameness)}}}""");
        return [.. test, .. rest.TrimStart(" \t\r\n"u8) is [(byte)']', ..] ? [] : ","u8.ToArray(), .. rest];
    }

    private static byte[] Deletion(FieldPath field, string target, string sameness)
    {
        var options = new StringBuilder("""{"kind":"DeleteOptions","apiVersion":"v1",""");
        foreach (var parameter in target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var query ? target[(query + 1)..].Split('&') : [])
        {
            if (parameter.Split('=') is not [var name, { Length: > 0 } value] || !DeletionOptions.Contains(name)) continue;
            var isPlain = value is "true" or "false" || long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out _);
            options.Append(CultureInfo.InvariantCulture, $"{Quoted(name)}:{(isPlain ? value : Quoted(Uri.UnescapeDataString(value)))},");
        }

        foreach (var name in field.Segments[..^1]) options.Append(CultureInfo.InvariantCulture, $"{Quoted(name)}:{{");
        options.Append(CultureInfo.InvariantCulture, $"{Quoted(field.Segments[^1])}:{Quoted(sameness)}").Append('}', field.Segments.Length);
        return Encoding.UTF8.GetBytes(options.ToString());
    }

    private static string Quoted(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}
