using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>Compares one site's content of a resource with the wanted one, in both directions, and edits the one into the other.</summary>
internal sealed class ContentComparison
{
    // For each kind, the ignored fields of the last comparison. Nearly all have the same.
    private static readonly ConditionalWeakTable<ResourceProfile, IgnoredFields> LastIgnored = [];

    private readonly ResourceProfile _resource;
    private readonly BodyChanges _ignored;
    private readonly bool _isNamed;
    private readonly ResourceContent _own;
    private readonly ResourceContent _wanted;
    private readonly JsonObject _ownFields;
    private readonly JsonObject _wantedFields;

    /// <param name="resource">The kind.</param>
    /// <param name="isNamed">Whether clients name the resource, so that its id is the same at each site.</param>
    /// <param name="ignored">Fields that differ on purpose, beside those of the profile.</param>
    /// <param name="own">This site's content, with meta-ids.</param>
    /// <param name="wanted">Another site's content, with meta-ids.</param>
    public ContentComparison(
        ResourceProfile resource, bool isNamed, ImmutableArray<FieldPath> ignored, ResourceContent own, ResourceContent wanted)
    {
        (_resource, _isNamed, _own, _wanted) = (resource, isNamed, own, wanted);
        _ignored = Ignored(resource, isNamed, ignored);
        _ownFields = ComparedFields(own);
        _wantedFields = ReferenceEquals(own, wanted) ? _ownFields : ComparedFields(wanted);
    }

    /// <summary>The fields of one content that a comparison looks at, without its parts.</summary>
    public static JsonObject FieldsOf(ResourceProfile resource, bool isNamed, ImmutableArray<FieldPath> ignored, ResourceContent content) =>
        new ContentComparison(resource, isNamed, ignored, content, content)._ownFields;

    /// <summary>Whether a field differs that a request for the item itself could change.</summary>
    public bool ItemDiffers => DocumentDiff.OfReads.Between(_wantedFields, _ownFields).Any();

    /// <summary>The first fields, parts and data that differ, by name; empty when the two are equal.</summary>
    public ImmutableArray<string> Differences()
    {
        var copy = _resource.Copy;
        var found = DocumentDiff.OfReads.Between(_wantedFields, _ownFields)
            .Take(ResourceDiff.ReportedMax).Select(field => field.Display())
            .Concat(copy.States.Select(state => state.Value).Concat(copy.RefusedWith)
                .Where(value => _own.Has(value) != _wanted.Has(value)).Select(value => value.Field.Text))
            .Concat(copy.Compares.Where(IsDerivedDifferently).Select(field => field.Text))
            .Concat(_resource.Rest is { } rest && HasFailed(_own, rest) != HasFailed(_wanted, rest) ? [rest.Status.Text] : [])
            .Concat(copy.Parts
                .Where(part => _own.ElementsBeyond(_wanted, part).Count + _wanted.ElementsBeyond(_own, part).Count > 0)
                .Select(part => part.Name))
            .Concat(IsCompared || _resource.IsVerbatim ? _own.DataDifferingFrom(_wanted).Concat(_wanted.DataDifferingFrom(_own)) : []);
        return [.. found.Distinct().Take(ResourceDiff.ReportedMax)];
    }

    /// <summary>This site's representation with the wanted values where they differ, and the merge patch that makes that change.</summary>
    public (JsonObject Whole, JsonObject Patch) Edit()
    {
        List<Difference> edits = [.. EditsIn(new(_ownFields, _wantedFields), _own.Item, _wanted.Item)];
        return (DocumentEditor.With(_own.Item, edits), MergePatch.Of(edits));
    }

    // A resource that its service builds, such as a server, is mostly that service's own work. Only the profile can say what is not.
    private bool IsCompared => _resource.Copy.Refused.Length == 0 && (_isNamed || (_resource.Rest is null && _own.IsJson));

    private static bool HasFailed(ResourceContent content, RestProfile rest) =>
        rest.Failed.Contains(JsonTree.TextOf(JsonTree.At(content.Item, rest.Status.Segments)));

    // A service of another version may not show the field at all.
    private bool IsDerivedDifferently(FieldPath field) =>
        Shows(_own.Item, field, out var here) && Shows(_wanted.Item, field, out var there) && !JsonNode.DeepEquals(here, there);

    // A field within a member that is null is null too.
    private static bool Shows(JsonObject item, FieldPath field, out JsonNode? value)
    {
        value = item;
        foreach (var name in field.Segments)
        {
            if (value is null) break;
            if (value is not JsonObject holder || !holder.TryGetPropertyValue(name, out value)) return false;
        }

        return true;
    }

    private JsonObject ComparedFields(ResourceContent content)
    {
        if (_resource.Copy.Fields is { IsEmpty: false } named) return Without(JsonTree.BytesOf(content.Select(named)));
        if (!IsCompared) return [];
        var fields = WithoutControllerFields(content) is { } body ? Without(body.Span) : CopyWithout(content.Item);

        if (_resource.Traits.NamesAllSiteFields) return fields;
        var members = (BodyFields.WrapperOf(_resource) is { } wrapper ? fields[wrapper] as JsonObject : null) ?? fields;
        var isNamedBesideId = _resource.Id is { } id && !FieldOwnership.Of(id.Segments[^1], default).IsAny(FieldOwner.IdName);
        OwnValues.Remove(members, isOfService: !_isNamed || isNamedBesideId);
        return fields;
    }

    // A field that a controller owns at either site is no difference. Null where one content is looked at, and has no such fields.
    private ReadOnlyMemory<byte>? WithoutControllerFields(ResourceContent content)
    {
        var (rules, isAlone) = (_resource.Rules.Resources, ReferenceEquals(_own, _wanted));
        if (isAlone && !rules.MayHaveControllerFields(content.Item)) return null;
        var body = JsonTree.BytesOf(content.Item);
        return isAlone
            ? rules.WithoutControllerFields(body, body)
            : rules.WithoutControllerFields(
                rules.WithoutControllerFields(body, JsonTree.BytesOf(_own.Item)), JsonTree.BytesOf(_wanted.Item));
    }

    private JsonObject Without(ReadOnlySpan<byte> body) =>
        JsonTree.TryParse(JsonFields.Edit(body, new BodyEdit(_ignored))) as JsonObject ?? [];

    private JsonObject CopyWithout(JsonObject item) =>
        _ignored.Without(item) is var rest && rest != item ? rest : item.DeepClone().AsObject();

    private static BodyChanges Ignored(ResourceProfile resource, bool isNamed, ImmutableArray<FieldPath> onPurpose)
    {
        if (LastIgnored.TryGetValue(resource, out var last) && last.IsNamed == isNamed && last.OnPurpose.SequenceEqual(onPurpose))
            return last.Changes;
        var changes = new BodyChanges(
            [
                .. resource.Copy.Fields.IsEmpty ? ResourceDiff.IgnoredFields(resource) : resource.Bookkeeping, .. onPurpose,
                .. resource.Copy.Parts.Where(static part => part.Read is null).Select(static part => part.Elements!),
                .. isNamed ? [] : BodyFields.IdsOf(resource),
            ],
            keep: resource.SiteSpecificExcept.AsSpan());
        LastIgnored.AddOrUpdate(resource, new(isNamed, onPurpose, changes));
        return changes;
    }

    // The compared fields say where to edit, and the representations have the values.
    private static IEnumerable<Difference> EditsIn(Difference compared, JsonObject own, JsonObject? wanted) =>
        DocumentDiff.OfReads.ByMember(compared).SelectMany(member => EditsOf(member, own, wanted));

    private static IEnumerable<Difference> EditsOf(Difference member, JsonObject own, JsonObject? wanted)
    {
        var value = wanted?[member.Name];

        // An object that the wanted content lacks stays if it has values of this site's own.
        if (own[member.Name] is JsonObject inner && (value is JsonObject || (value is null && !JsonNode.DeepEquals(inner, member.Before))))
            return EditsIn(member, inner, value as JsonObject);

        var kind = wanted?.ContainsKey(member.Name) == true ? DifferenceKind.Replaced : DifferenceKind.Removed;
        return [member with { After = value, Kind = kind }];
    }

    private sealed record IgnoredFields(bool IsNamed, ImmutableArray<FieldPath> OnPurpose, BodyChanges Changes);
}
