using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>The fields that a request has named with the values that the resource has afterwards.</summary>
/// <remarks>A value that the service has ignored is not named. Where in doubt, an unchanged field stays its former user's.</remarks>
internal sealed class NamedFields
{
    private readonly RequestForm _form;
    private readonly Document _result;
    private readonly FieldSet _sent = FieldSet.None;
    private readonly string[] _segments;

    // The places that are named with all that is, or was, below them.
    private readonly HashSet<string> _wholes = new(StringComparer.Ordinal);

    /// <param name="form">The request.</param>
    /// <param name="result">The resource afterwards.</param>
    public NamedFields(RequestForm form, Document result)
    {
        (_form, _result) = (form, result);
        if (form.Body is JsonObject body) _sent = FieldsIn(body);
        _wholes.UnionWith(_sent.All.Where(IsShownWhole).Select(static field => field.Path));
        _wholes.UnionWith((form.Body as JsonArray ?? []).OfType<JsonObject>().Select(PlaceSetBy).OfType<string>());
        foreach (var (name, sent) in form.Form?.Values ?? [])
        {
            if (result.Json[name] is JsonValue value && JsonTree.TextOf(value) == JsonTree.TextOf(sent))
                _wholes.Add(FieldPointer.Member("", name));
        }

        _segments = [.. form.Request.Replicant.ItemPath().Split('/').Select(static one => Field.Quote(Uri.UnescapeDataString(one)))];
        IsPlain = _sent.All.Count > 0 && _sent.All.All(field => Field.IsUnset(field.Content) || result.Fields.Has(field.Path));
    }

    /// <summary>Whether the request is about the whole resource, so that it also means what it leaves out.</summary>
    public bool IsWhole => _form.Below.Length == 0 && (_form.Request.Method == "PUT" || _form.Request.Kind == OperationKind.Create)
        && _form.Request.Method != "PATCH";

    /// <summary>Whether the request certainly leaves nothing of what was before.</summary>
    public bool Replaces => IsWhole && Kind.Traits.EchoesWrites;

    /// <summary>Whether the body has nothing but fields of the resource, so that any other new field is the service's.</summary>
    public bool IsPlain { get; }

    private ResourceProfile Kind => _form.Shape.Kind;

    /// <summary>Whether the body has a field, with any value.</summary>
    public bool Mentions(string path) => _sent.Has(path);

    /// <summary>Whether a field only repeats a part of the resource's path, which every request names.</summary>
    public bool IsInPath(Field field) => _segments.Contains(field.Content) && field.Content != "\"\""
        && (FieldPointer.Parent(field.Path).Length == 0 || (Kind.Id is { } id && field.Path == FieldPointer.Of(id)));

    public bool Has(string path)
    {
        if (_sent[path] is { Kind: not FieldKind.Leaf } sent && sent.Content == _result.Fields[path]?.Content) return true;
        for (; path.Length > 0; path = FieldPointer.Parent(path))
        {
            if (_wholes.Contains(path)) return true;
        }

        return false;
    }

    private FieldSet FieldsIn(JsonObject body)
    {
        var content = ResourceContent.Of("{}"u8).With(body);
        foreach (var part in _form.Shape.Parts.Where(static part => part.Read is null)) content.AddElements(part, body);
        return ContentFields.DocumentOf(Kind, content)?.Fields ?? FieldSet.None;
    }

    // A service may sort a list, or add defaults to its elements. Only where it merges lists may those be another user's values.
    private bool IsShownWhole(Field sent)
    {
        if (sent.Kind != FieldKind.Leaf) return false;
        if (_result.Fields[sent.Path] is not { } shown) return sent.Content == "null" && !_result.Fields.Has(sent.Path);
        var mayMerge = Kind.Traits.RecordsWriters && !IsWhole && _form.Request.MediaType() != MergePatch.MediaType;
        return Field.AreSame(sent.Content, shown.Content)
            || (!mayMerge && sent.Content is ['[', ..] && Field.Parse(sent.Content) is JsonArray list
                && Field.Parse(shown.Content!) is JsonArray result && list.Count == result.Count);
    }

    // Null for a step that sets nothing, or only a part of a list without keys.
    private string? PlaceSetBy(JsonObject step)
    {
        if (JsonTree.TextOf(step["op"]) is not ("add" or "replace")) return null;
        var (node, path) = ((JsonNode?)_result.Json, "");
        foreach (var segment in FieldPointer.Segments(JsonTree.TextOf(step["path"])))
        {
            var (list, inner) = (node as JsonArray, FieldSlot.ByIndex(node, segment).Value);
            if (list is null) path += $"/{segment}";
            else if (FieldSet.KeyOf(list, Kind.Keys) is { } key && inner is not null)
                path += $"/{FieldPointer.ElementSegment(key, inner[key]!)}";
            else return null;
            node = inner;
        }

        return JsonNode.DeepEquals(node, step["value"]) ? path : null;
    }
}
