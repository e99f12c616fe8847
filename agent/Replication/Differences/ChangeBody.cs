using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Differences;

/// <summary>The body of a PUT or PATCH in a resource's own fields: predicts what it makes of a document, and spares some fields.</summary>
internal sealed class ChangeBody
{
    private readonly RequestForm _form;
    private readonly bool _mergesElements;

    private ChangeBody(RequestForm form) =>
        (_form, _mergesElements) = (form, form.Shape.Kind.Rules.Writes.MergesElements(form.Request.MediaType()));

    public bool IsWhole => _form is { EditsItem: true, Request.Method: "PUT" };

    /// <summary>Whether it replaces each list that it has, and so repeats elements that nobody has changed.</summary>
    public bool ReplacesLists => !_mergesElements;

    public JsonArray? Steps => _form.Body as JsonArray;

    /// <summary>Null for a request whose effect only a read can show.</summary>
    public static ChangeBody? Of(ReplicationContext context, RequestForm form) =>
        form is { Request.Method: "PUT" or "PATCH", Body: JsonObject } or { Request.Method: "PATCH", Body: JsonArray }
        && (form.EditsItem ? form.Sent is not null || form.Body is JsonArray : form.Request.KindOfBody is not null)
            ? new(form)
            : null;

    /// <summary>What it makes of a document, without the service's defaults; null when its steps fail there.</summary>
    public JsonObject? After(JsonObject document) =>
        Steps is { } steps ? JsonSteps.Apply(document, steps)
        : IsWhole ? _form.Body!.DeepClone().AsObject()
        : Merge(document.DeepClone(), _form.Body!).AsObject();

    /// <summary>Whether it has a value at a path.</summary>
    public bool Names(string path) => DocumentEditor.At(_form.Body, path) is not null;

    /// <summary>The request that leaves the own values of some fields.</summary>
    /// <param name="fields">The fields.</param>
    /// <param name="replica">The replica as it is; null when it cannot be read.</param>
    public DecodedOperation Sparing(List<OwnField> fields, JsonObject? replica)
    {
        if (Steps is { } steps)
        {
            // The indexes and tests of the steps are about the common document.
            if (replica is null || JsonSteps.Apply(FieldValues.With(replica, fields, own: false), steps) is not { } wanted)
                return _form.Request;
            FieldValues.PutAll(wanted, fields, own: true);
            return JsonNode.DeepEquals(JsonSteps.Apply(replica, steps), wanted)
                ? _form.Request
                : As(JsonSteps.Between(replica, wanted, []));
        }

        var body = _form.Body!.DeepClone().AsObject();
        if (_mergesElements && !_form.IsApply)
        {
            foreach (var field in fields) FieldValues.Put(body, field, null);
        }
        else
        {
            FieldValues.PutAll(body, fields.FindAll(field => MayChange(field.Path)), own: true);
        }

        return As(body);
    }

    /// <summary>The request with another body.</summary>
    public DecodedOperation As(JsonNode body) =>
        JsonNode.DeepEquals(body, _form.Body) ? _form.Request : _form.Request.WithBody(JsonTree.BytesOf(body));

    // A manifest resets what it omits, and nothing says how deep a service merges a patch.
    private bool MayChange(string path)
    {
        if (IsWhole || _form.IsApply || Names(path)) return true;
        if (!_form.EditsItem) return false;
        var above = "";
        foreach (var segment in FieldPointer.Segments(path))
        {
            // A list that is put into a patch would replace the replica's, and a value would take the place of a removal above it.
            var holder = DocumentEditor.At(_form.Body, above);
            if (FieldPointer.IsElement(segment) && holder is not JsonArray) return false;
            above += "/" + segment;
            if (holder is not JsonObject members) continue;
            var isNamed = members.TryGetPropertyValue(FieldPointer.Unescape(segment), out var value);
            if (isNamed ? value is null && above != path : holder == _form.Body) return false;
        }

        return true;
    }

    private JsonNode Merge(JsonNode? old, JsonNode patch)
    {
        if (patch is JsonObject members)
        {
            var merged = old as JsonObject ?? [];
            foreach (var (name, value) in members)
            {
                if (_mergesElements && name.StartsWith('$')) continue;
                if (value is null) merged.Remove(name);
                else if (Merge(merged[name], value) is { Parent: null } made) merged[name] = made;
            }

            return merged;
        }

        if (!_mergesElements || patch is not JsonArray elements || old is not JsonArray list || KeyOf(elements) is not { } key)
            return patch.DeepClone();
        foreach (var element in elements)
        {
            var found = list.FirstOrDefault(one => JsonNode.DeepEquals((one as JsonObject)?[key], element![key]));
            if (_form.Shape.Kind.Rules.Writes.RemovesElement(element!.AsObject())) list.Remove(found);
            else if (Merge(found, element) is { Parent: null } made) list.Add(made);
        }

        return list;
    }

    private string? KeyOf(JsonArray elements)
    {
        foreach (var key in _form.Shape.Kind.Keys)
        {
            if (elements.Count > 0 && elements.All(element => (element as JsonObject)?[key] is JsonValue)) return key;
        }

        return null;
    }
}
