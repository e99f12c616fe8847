using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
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
    private readonly ElementMerge? _lists;

    private ChangeBody(RequestForm form)
    {
        var (kind, rules) = (form.Shape.Kind, form.Shape.Kind.Rules.Writes);
        var merges = rules.MergesElements(form.Request.MediaType());
        (_form, _lists) = (form, merges ? new(kind.Keys, rules.RemovesElement) { Replaces = rules.ReplacesCounterpart } : null);
    }

    public bool IsWhole => _form is { EditsItem: true, Request.Method: "PUT" };

    /// <summary>Whether it replaces each list that it has, and so repeats elements that nobody has changed.</summary>
    public bool ReplacesLists => _lists is null;

    public JsonArray? Steps => _form.Body as JsonArray;

    /// <summary>Whether it is a patch that sets or removes at most one value, and so repeats nothing.</summary>
    public bool HasOneValue => Steps is { } steps
        ? FittedPatch.ChangesIn(steps).ToList() is { Count: <= 1 } changes
            && changes.TrueForAll(static step => step["value"] is null or JsonValue && step["from"] is null)
        : !IsWhole && !ReplacesAny(_form.Body) && _form.Sent?.Fields.All.Count(IsValue) <= 1;

    /// <summary>The elements of lists with which it merges some members.</summary>
    public IEnumerable<string> MergedElements => ReplacesLists || _form is not { IsApply: false, Sent.Fields: var sent }
        ? []
        : from element in sent.All
          where element.Kind == FieldKind.Element && !element.Path.Contains("/$", StringComparison.Ordinal)
              && !_lists!.Replaces(DocumentEditor.At(_form.Body, element.Path))
              && !(DocumentEditor.At(_form.Body, element.Path) is JsonObject members && Rules.RemovesElement(members))
          select element.Path;

    private IWriteRules Rules => _form.Shape.Kind.Rules.Writes;

    /// <summary>Null for a request whose effect only a read can show.</summary>
    public static ChangeBody? Of(RequestForm form) =>
        form is { Request.Method: "PUT" or "PATCH", Body: JsonObject } or { Request.Method: "PATCH", Body: JsonArray }
        && (form.EditsItem ? form.Sent is not null || form.Body is JsonArray : form.Request.KindOfBody is not null)
            ? new(form)
            : null;

    /// <summary>What it makes of a document, without the service's defaults; null when its steps fail there.</summary>
    public JsonObject? After(JsonObject document) =>
        Steps is { } steps ? JsonPatch.Apply(document, steps)
        : IsWhole ? _form.Body!.DeepClone().AsObject()
        : MergePatch.Apply(document, _form.Body!.AsObject(), _lists);

    /// <summary>Whether it has a value at a path.</summary>
    public bool Names(string path) => DocumentEditor.At(_form.Body, path) is not null;

    /// <summary>Whether it names only these fields and bookkeeping, and leaves all others of any replica as they are.</summary>
    public bool IsConfinedTo(List<string> paths)
    {
        return !ReplacesLists && _form is { EditsItem: true, IsApply: false } && IsConfined(_form.Body, "");

        bool IsConfined(JsonNode? value, string path) => paths.Contains(path) || FieldPointer.IsAmong(path, _form.Shape.Kind.Bookkeeping)
            || (value is JsonObject { Count: > 0 } members
                && members.All(member => IsConfined(member.Value, FieldPointer.Member(path, member.Key))));
    }

    /// <summary>The request that leaves the own values of some fields.</summary>
    /// <param name="fields">The fields.</param>
    /// <param name="replica">The replica as it is; null when it cannot be read.</param>
    /// <param name="ofControllers">Further fields to leave, which have no common values.</param>
    public DecodedOperation Sparing(List<OwnField> fields, JsonObject? replica, List<OwnField>? ofControllers = null)
    {
        List<OwnField> kept = [.. fields, .. ofControllers ?? []];
        if (Steps is { } steps) return replica is null ? _form.Request : SparingSteps(steps, replica, fields, kept);

        var body = _form.Body!.DeepClone().AsObject();
        if (!ReplacesLists && !_form.IsApply)
        {
            var replaced = kept.FindAll(field => IsInReplacement(field.Path));
            foreach (var field in kept.Except(replaced)) DocumentEditor.Remove(body, field.Path);
            FieldValues.PutAll(body, replaced, own: true);
        }
        else
        {
            FieldValues.PutAll(body, kept.FindAll(field => MayChange(field.Path)), own: true);
        }

        return As(body);
    }

    /// <summary>The request with another body.</summary>
    public DecodedOperation As(JsonNode body) =>
        JsonNode.DeepEquals(body, _form.Body) ? _form.Request : _form.Request.WithBody(JsonTree.BytesOf(body));

    // The indexes and tests of the steps are about the common document.
    private DecodedOperation SparingSteps(JsonArray steps, JsonObject replica, List<OwnField> fields, List<OwnField> kept)
    {
        if (JsonPatch.Apply(FieldValues.With(replica, fields, own: false), steps) is not { } wanted) return _form.Request;
        FieldValues.PutAll(wanted, kept, own: true);
        if (JsonNode.DeepEquals(JsonPatch.Apply(replica, steps), wanted)) return _form.Request;

        // Steps in a site's own fields stay, since each is fitted to the site by its own rule.
        var ofSite = FittedPatch.ChangesIn(steps).Where(step => FieldPointer.IsAmong($"{step["path"]}", _form.Shape.Kind.SiteSpecific)
            && !FieldPointer.IsAmong($"{step["path"]}", _form.Shape.Kind.Choosable)).ToList();
        return As(JsonPatch.Apply(replica, ofSite) is { } begun
            ? JsonPatch.Followed(ofSite, begun, wanted)
            : JsonPatch.Followed([], replica, wanted));
    }

    // A name says which resource is meant, and a directive how to merge.
    private bool IsValue(Field field) => field.Kind == FieldKind.Leaf && !FieldPointer.IsAmong(field.Path, _form.Shape.Kind.NaturalKey)
        && (ReplacesLists || !field.Path.Contains("/$", StringComparison.Ordinal));

    private bool ReplacesAny(JsonNode? value) => _lists?.Replaces(value) == true || value switch
    {
        JsonObject members => members.Any(member => ReplacesAny(member.Value)),
        JsonArray list => ReplacesLists || list.Any(ReplacesAny),
        _ => false,
    };

    private bool IsInReplacement(string path) =>
        FieldPointer.Parent(path) is { Length: > 0 } above
        && (_lists!.Replaces(DocumentEditor.At(_form.Body, above)) || IsInReplacement(above));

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
}
