using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>Turns the response to a read of an item into the body that writes it, for a service whose two forms differ.</summary>
/// <remarks>Replication sees only the written form. So comparisons, copies, repairs and merges need not know of wrappers.</remarks>
public sealed record ResourceView
{
    private const string AField = "a field by names alone, such as data.data";

    /// <summary>The field of a read that has the resource; null for the whole response.</summary>
    public FieldPath? Field { get; init; }

    /// <summary>Whether that field has bytes in Base64, which a write sends as its body.</summary>
    public bool IsBase64 { get; init; }

    /// <summary>The field by which a 404 shows that the resource still exists, without a value; null for none.</summary>
    public FieldPath? ExistsIf { get; init; }

    /// <summary>The field in which a write has the resource; null for the whole body.</summary>
    public FieldPath? Wrapper { get; init; }

    /// <summary>The parameters of a write of bytes, each with the field of a read that shows its value.</summary>
    public ImmutableArray<(string Name, FieldPath Field)> Parameters { get; init; } = [];

    /// <summary>Whether a write takes what a read shows.</summary>
    public bool IsWritable { get; init; } = true;

    /// <summary>Reads the members <c>read</c> and <c>write</c>.</summary>
    internal static ResourceView? Read(ProfileObject resource, ResourceView? otherwise)
    {
        var view = otherwise;
        if (resource.Object("read") is { } read)
        {
            view = (view ?? new()) with
            {
                Field = FieldIn(read, "field"),
                IsBase64 = read.Choice("encoding", false, ("json", false), ("base64", true)),
                ExistsIf = FieldIn(read, "existsIf"),
            };
            if (view is { IsBase64: true, Field: null }) read.Mistake(read.Path, "'field' is missing: the field that has the bytes");
            read.Done();
        }

        if (!resource.Has("write")) return view;
        view = (view ?? new()) with { Wrapper = null, Parameters = [], IsWritable = true };
        return resource.IsText("write")
            ? view with { IsWritable = resource.Choice("write", true, ("asRead", true), ("none", false)) }
            : ReadWrite(resource.Object("write")!, view);
    }

    /// <summary>A response's document. A list with one element counts as that element. Null for anything but JSON.</summary>
    public static JsonNode? DocumentIn(ReadOnlySpan<byte> response) =>
        JsonTree.TryParse(response) is var document && document is JsonArray and [JsonObject only] ? only : document;

    /// <summary>
    /// Whether a body is one resource, and what its path shows is a list of others. Some stores wrap the item of a name in a list, and some
    /// lists are written within an object.
    /// </summary>
    public static bool AddsToList(ReadOnlySpan<byte> body, ReadOnlySpan<byte> read, string name) =>
        JsonTree.TryParse(body) is JsonObject sent && !sent.Any(static member => member.Value is JsonArray)
        && JsonTree.TryParse(read) is JsonArray list && list.All(static element => element is JsonObject)
        && !(list is [JsonObject only] && only.Any(member => JsonTree.TextOf(member.Value).Split('/')[^1] == name));

    /// <summary>Whether the body of a 404 shows that the resource exists.</summary>
    public bool ShowsExistence(ReadOnlySpan<byte> response) =>
        ExistsIf is not null && JsonTree.At(DocumentIn(response), ExistsIf.Segments) is not null;

    /// <summary>The written form of a read's body; null when the response has another form than the profile says.</summary>
    public byte[]? Of(ReadOnlySpan<byte> response)
    {
        if (Field is null && Wrapper is null && !IsWritable) return response.ToArray();
        try
        {
            return DocumentIn(response) is JsonObject document ? Of(document) : null;
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair.
            return null;
        }
    }

    /// <summary>The values that a read shows of the <see cref="Parameters"/>, by their names.</summary>
    public IEnumerable<(string Name, string Value)> ParametersIn(ReadOnlyMemory<byte> response)
    {
        var document = Parameters.IsEmpty ? null : DocumentIn(response.Span);
        foreach (var (name, field) in Parameters)
        {
            if (JsonTree.At(document, field.Segments) is JsonValue value) yield return (name, JsonTree.TextOf(value));
        }
    }

    /// <summary>A write's body without the options that stand beside its wrapper, which no read shows.</summary>
    public ReadOnlyMemory<byte> WithoutOptions(ReadOnlyMemory<byte> body) =>
        Wrapper is not null && JsonTree.At(JsonTree.TryParse(body.Span), Wrapper.Segments) is { } resource
            ? JsonTree.BytesOf(Wrap(resource)!)
            : body;

    private byte[]? Of(JsonObject document)
    {
        JsonNode? resource = document;
        if (Field is { Segments: [.. var above, var name] }
            && (JsonTree.At(document, [.. above]) as JsonObject)?.TryGetPropertyValue(name, out resource) != true)
        {
            return null;
        }

        return IsBase64 ? Decode(resource) : JsonTree.BytesOf(Wrap(resource) ?? new JsonObject());
    }

    private JsonNode? Wrap(JsonNode? resource)
    {
        resource = resource?.DeepClone();
        foreach (var name in (Wrapper?.Segments ?? []).Reverse()) resource = new JsonObject { [name] = resource };
        return resource;
    }

    private static byte[]? Decode(JsonNode? value) => value is null ? []
        : value.GetValueKind() == JsonValueKind.String && JsonTree.TextOf(value) is var text && Base64.IsValid(text)
            ? Convert.FromBase64String(text)
            : null;

    private static ResourceView ReadWrite(ProfileObject write, ResourceView view)
    {
        var parameters = ImmutableArray.CreateBuilder<(string, FieldPath)>();
        var given = write.Object("parameters");
        foreach (var (name, _, path) in given?.Members.ToArray() ?? [])
        {
            if (RevisionProfile.ReadName(name) is null) write.Mistake(path, $"'{name}' is not the name of a parameter");
            else if (FieldIn(given!, name) is { } field) parameters.Add((name, field));
        }

        view = view with { Wrapper = FieldIn(write, "field"), Parameters = parameters.ToImmutable() };
        if (view.IsBase64 ? view.Wrapper is not null : given is not null)
            write.Mistake(write.Path, "'parameters' go with \"encoding\": \"base64\" in 'read', and 'field' goes with JSON");
        write.Done();
        return view;
    }

    private static FieldPath? FieldIn(ProfileObject document, string member) =>
        document.Each(member, RevisionProfile.ReadField, AField).FirstOrDefault();
}
