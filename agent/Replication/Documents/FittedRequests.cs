using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Documents;

/// <summary>Values that are to be written into a replica.</summary>
/// <param name="Values">The values.</param>
/// <param name="Held">The values of users that the replica has already, and that no request may lose.</param>
/// <param name="Applied">Those of them that manifests of the request's manager have set.</param>
internal sealed record ValueWrite(List<Field> Values, List<Field> Held, List<Field> Applied)
{
    /// <summary>
    /// The members of its new elements that changes which are still to come have replaced. They get what the user's request has, since
    /// an element without them is one that nobody has asked for.
    /// </summary>
    public List<string> Awaited { get; init; } = [];

    /// <summary>Whether a request also names the values that the replica has already, since the service clears what it omits.</summary>
    public bool RepeatsValues { get; init; }
}

/// <summary>Makes the requests that write some values into a replica, and leave all its other fields as they are.</summary>
internal sealed class FittedRequests
{
    private const string Json = "application/json";

    private readonly RequestForm _form;
    private readonly ValueWrite _write;
    private readonly JsonObject _replica;
    private readonly JsonObject _target;
    private readonly string? _wrapper;

    /// <param name="form">The user's request, whose kind is preferred.</param>
    /// <param name="replica">The replica as it is.</param>
    /// <param name="write">What to write.</param>
    public FittedRequests(RequestForm form, Document replica, ValueWrite write)
    {
        (_form, _write, _replica) = (form, write, replica.Json.DeepClone().AsObject());
        _target = DocumentEditor.With(_replica, write.Values.Concat(write.Awaited.Select(form.MemberAt).OfType<Field>()));
        _replica.Remove(FieldPointer.PartsMember);
        _target.Remove(FieldPointer.PartsMember);
        _wrapper = BodyFields.WrapperOf(Kind) is { } name && _replica[name] is JsonObject && _target[name] is JsonObject ? name : null;
    }

    /// <summary>Whether the item needs a request at all.</summary>
    public bool IsNeeded => !JsonNode.DeepEquals(_replica, _target);

    private ResourceProfile Kind => _form.Shape.Kind;

    private JsonObject? Sent => _form.EditsItem ? _form.Sent?.Json : null;

    private bool IsUserPut => _form is { EditsItem: true, Request.Method: "PUT" };

    private bool IsUserPatch => _form is { EditsItem: true, IsApply: false, Request.Method: "PATCH" };

    /// <summary>
    /// The forms to try, the user's own first. Their number and order depend on the user's request alone. A PUT that no user has sent
    /// comes last, since it may erase what no read shows.
    /// </summary>
    public List<Func<MadeRequest>> Candidates(string itemPath)
    {
        if (HiddenItems.IsHidden(Kind, _target)) return [() => HiddenItems.Hiding(itemPath)];
        List<Func<MadeRequest>> forms = [.. OwnForms(itemPath), .. PatchForms(itemPath)];
        if (!IsUserPut && !Kind.Traits.TakesPatches)
            forms.Add(() => Made("PUT", itemPath, _wrapper is null ? Whole(isComplete: true) : Patch(isDeep: false), Json));
        return forms;
    }

    // The user's manifest, form or PUT, with the values to write.
    private IEnumerable<Func<MadeRequest>> OwnForms(string itemPath)
    {
        var (request, type) = (_form.Request, _form.Request.MediaType());
        var target = _form.EditsItem ? request.Target : itemPath;
        if (_form is { IsApply: true, Sent: not null })
            yield return () => Made("PATCH", WithParameter(target, _form.Rule!.Elsewhere), Manifest(), type);
        if (_form is { EditsItem: true, Form: not null })
            yield return () => new(request.Method, target, FormBody.Encode(IsUserPut ? Whole(false) : Patch(isDeep: false)), Forms.Encoded);
        if (IsUserPut) yield return () => Made("PUT", target, Whole(isComplete: false), Sent is null ? Json : type);
    }

    private IEnumerable<Func<MadeRequest>> PatchForms(string itemPath)
    {
        var request = _form.Request;
        var target = IsUserPatch ? request.Target : _form.EditsItem ? request.Target.Split('?')[0] : itemPath;
        foreach (var type in PatchTypes())
        {
            if (RequestBodies.IsJsonPatch(type) || (IsUserPatch && type == request.MediaType() && _form.Body is JsonArray))
            {
                if (type != MergePatch.MediaType) yield return () => Made("PATCH", target, Steps(), type);
                continue;
            }

            if (type != MergePatch.MediaType) yield return () => Made("PATCH", target, Patch(isDeep: false), type);
            yield return () => Made("PATCH", target, Patch(isDeep: true), type);
        }
    }

    private string[] PatchTypes()
    {
        var declared = Kind.PatchTypes().ToList();
        if (declared.Contains(MergePatch.MediaType)) return [MergePatch.MediaType];
        if (IsUserPatch && _form.Body is not null) return [_form.Request.MediaType()];
        return declared.Count > 0 ? [declared[0]] : [Json, MergePatch.MediaType];
    }

    private static string WithParameter(string target, string parameter)
    {
        var parts = target.Split('?', 2);
        return parameter.Length == 0 ? target : $"{parts[0]}?{string.Join('&', [parameter, .. parts[1..]])}";
    }

    private static MadeRequest Made(string method, string target, JsonNode body, string type) =>
        new(method, target, JsonTree.BytesOf(body), type.Length > 0 ? type : Json);

    private JsonObject Inner(JsonObject? document) => (_wrapper is null ? document : document?[_wrapper] as JsonObject) ?? [];

    private JsonObject Wrapped(JsonObject members) => _wrapper is null ? members : new JsonObject { [_wrapper] = members };

    private JsonObject WithUnread() => DocumentEditor.With(
        _target, _write.Held.Where(held => held.IsWriteOnly && !_write.Values.Exists(value => value.Path == held.Path)));

    // A service may refuse members that it has only shown, so the body has those that some user has written.
    private JsonObject Whole(bool isComplete)
    {
        if (Kind.Traits.EchoesWrites) return _target;

        var (whole, members) = (Inner(WithUnread()), new JsonObject());
        foreach (var (name, value) in whole)
        {
            var path = PathOf(name);
            if (isComplete || Sent is null || Inner(Sent).ContainsKey(name) || _write.Values.Exists(IsIn)
                || (_wrapper is null && _write.Held.Exists(IsIn)))
            {
                members[name] = value?.DeepClone();
            }

            bool IsIn(Field field) => FieldPointer.IsWithin(field.Path, path);
        }

        return Wrapped(members);
    }

    // Nothing says how deep a service merges a PATCH. Whole members suit both kinds, unless something within one is to be removed.
    private JsonObject Patch(bool isDeep)
    {
        var (before, after) = (Inner(_replica), Inner(_target));
        var patch = MergePatch.Of(isDeep ? DocumentDiff.Exact.Between(before, after) : DocumentDiff.Exact.ByMember(before, after));

        // A service may require members that the user has only repeated.
        var whole = Inner(WithUnread());
        foreach (var (name, sent) in Kind.Traits.EchoesWrites ? [] : Inner(Sent))
        {
            // A mask must not take the place of what it hides.
            if (!patch.ContainsKey(name) && whole[name] is { } value && (JsonNode.DeepEquals(value, sent) || !IsHidden(name)))
                patch[name] = value.DeepClone();

            // A service may show as null what only an empty list clears.
            if (patch.ContainsKey(name) && patch[name] is null && sent is JsonArray { Count: 0 }) patch[name] = new JsonArray();
        }

        return Guarded(Wrapped(WithRepeatedValues(patch)));

        bool IsHidden(string name) => CredentialNames.Has(name) || !Inner(_replica).ContainsKey(name);
    }

    private JsonObject WithRepeatedValues(JsonObject patch)
    {
        foreach (var (name, value) in _write.RepeatsValues ? Inner(_target) : [])
        {
            var path = PathOf(name);
            if (value is not null && !patch.ContainsKey(name) && _write.Values.Exists(field => FieldPointer.IsWithin(field.Path, path)))
                patch[name] = value.DeepClone();
        }

        return patch;
    }

    private string PathOf(string member) => FieldPointer.Member(_wrapper is null ? "" : FieldPointer.Member("", _wrapper), member);

    private JsonArray Steps() => JsonPatch.Of(DocumentDiff.Exact.ByMember(_replica, _target));

    // The manifest keeps its fields, and so its manager keeps owning them. Each gets the merged value.
    private JsonObject Manifest()
    {
        var (target, fields) = (new FieldSet(_target, Kind.Keys), new Dictionary<string, Field>(StringComparer.Ordinal));
        var named = _form.Sent!.Fields.All.Concat(_write.Applied).Concat(_write.Values.Where(static value => !value.IsDerived));
        foreach (var field in named)
        {
            if (target[field.Path] is { } merged) fields[field.Path] = merged;
            else if (field is { Kind: FieldKind.Empty, Content: "{}" } && target.Has(FieldPointer.Parent(field.Path)))
                fields[field.Path] = field;
        }

        // These are in no merge, and the service would take their absence for a change.
        foreach (var field in new FieldSet(Sent!, Kind.Keys).All)
        {
            if (FieldPointer.IsAmong(field.Path, Kind.Fixed.AddRange(Kind.Preferred)) && target[field.Path] is { } own)
                fields[field.Path] = own;
        }

        return Guarded(DocumentEditor.With([], fields.Values));
    }

    // With the replica's version, the service refuses the request if a controller has written since the read.
    private JsonObject Guarded(JsonObject body) =>
        Kind.Rules.Fields.Version is { } field && JsonTree.At(_replica, field.Segments) is { } version
            ? DocumentEditor.With(body, [new Field(FieldPointer.Of(field), version.ToJsonString())])
            : body;
}
