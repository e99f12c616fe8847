using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Documents;

/// <summary>One state of a replica.</summary>
/// <param name="Json">Its representation with meta-ids, and with its parts under <see cref="FieldPointer.PartsMember"/>.</param>
/// <param name="Fields">The fields of it that merge.</param>
internal sealed record Document(JsonObject Json, FieldSet Fields)
{
    public static Document Nothing => new([], FieldSet.None);

    /// <summary>Whether it is as a field says, also in a list whose elements have other keys by now.</summary>
    public bool Shows(Field value) => Fields.Shows(value) || (value.Content is not null && DocumentEditor.At(Json, value.Path) is { } found
        && (value.Kind == FieldKind.Element || Field.AreSame(found.ToJsonString(), value.Content)));
}

/// <summary>Says which fields of one kind of resource merge.</summary>
internal sealed class DocumentShape
{
    /// <summary>The characters in the paths of all fields of a mergeable document. Each path repeats the names above it.</summary>
    private const long FieldPathsLengthMax = 64 * 1024 * 1024;

    private const FieldOwner SiteOwn =
        FieldOwner.Stated | FieldOwner.IdName | FieldOwner.TimeShape | FieldOwner.LinkName | FieldOwner.RevisionName;

    private static readonly ConditionalWeakTable<ResourceProfile, DocumentShape> Known = [];

    private readonly BodyChanges _ignored;

    // The kind with only the site-specific fields in its lists' elements; null when it has none.
    private readonly ResourceProfile? _ofLists;

    private DocumentShape(ResourceProfile kind)
    {
        Kind = kind;
        Parts = kind.Copy.Parts.RemoveAll(static part => part.Resource.Length > 0 || part.Add.IsEmpty || part.Remove.IsEmpty);
        var own = kind.SiteSpecific.RemoveRange(kind.Choosable);
        if (own.Any(SiteFields.IsInElements)) _ofLists = kind with { SiteSpecific = [.. own.Where(SiteFields.IsInElements)] };
        _ignored = new BodyChanges(
            [
                .. own.RemoveAll(SiteFields.IsInElements), .. kind.Sameness, .. kind.Fixed, .. kind.Rules.Fields.Identities,
                .. kind.Revision?.Fields ?? [], .. Parts.Where(static part => part.Read is null).Select(static part => part.Elements!),
            ],
            keep: kind.SiteSpecificExcept.AsSpan());
    }

    public ResourceProfile Kind { get; }

    /// <summary>The lists whose elements merge one by one, through requests of their own.</summary>
    public ImmutableArray<PartProfile> Parts { get; }

    /// <summary>Whether a response to a change cannot stand for a read.</summary>
    public bool NeedsOwnReads => !Parts.IsEmpty || Kind.Copy.Headers.Length > 0;

    public KindTraits Traits => Kind.Traits;

    public static DocumentShape Of(ResourceProfile kind) => Known.GetValue(kind, static kind => new(kind));

    /// <summary>The document of what was read; null when that is no JSON object.</summary>
    public Document? Read(ResourceContent content)
    {
        if (!content.IsJson) return null;

        if (!Parts.IsEmpty && PartFields.Of(this, content) is { Count: > 0 } parts) content.Item[FieldPointer.PartsMember] = parts;
        return Read(content.Item);
    }

    /// <returns>Null for anything but an object that can be written again.</returns>
    public Document? Read(JsonNode? json)
    {
        try
        {
            return json is JsonObject whole ? new(whole, new FieldSet(Merging(whole), Kind.Keys, FieldPathsLengthMax)) : null;
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair, or the paths are too long.
            return null;
        }
    }

    /// <summary>Whether a field is taken for its site's own where no request has asked for it: an id, a version, a time, a link.</summary>
    public bool LooksSiteOwn(Field field) => OwnerOf(field).IsAny(SiteOwn);

    /// <summary>The same, but the fields that a site's controllers have written count too.</summary>
    public bool LooksSiteOwn(Field field, Predicate<string> isOfController) => OwnerOf(field, isOfController).IsAny(SiteOwn);

    /// <summary>Whether a field would stand in the way of a new resource, as an id does. A time or a link may be the user's.</summary>
    public bool HindersCreate(Field field) => OwnerOf(field).IsAny(
        Traits.NamesAllSiteFields ? FieldOwner.Stated : FieldOwner.Timestamp | FieldOwner.IdName | FieldOwner.DocumentRevision);

    /// <summary>Finds the paths of a replica that its site's controllers have written.</summary>
    public Predicate<string> OfControllers(Document replica)
    {
        if (!Kind.Rules.Resources.MayHaveControllerFields(replica.Json)) return static _ => false;
        var whole = JsonTree.BytesOf(replica.Json);
        var others = Read(JsonTree.TryParse(Kind.Rules.Resources.WithoutControllerFields(whole, whole).Span)) ?? replica;
        return path => replica.Fields.Has(path) && !others.Fields.Has(path);
    }

    /// <summary>Whether a field has a time of creation or change. It merges only where a client has written it.</summary>
    public bool IsTimestamp(Field field) => FieldOwnership.Stated(Kind, field.Path).IsAny(FieldOwner.Timestamp);

    /// <summary>Whether a field is named like a version, in a kind of any traits.</summary>
    public static bool IsVersion(Field field) =>
        FieldOwnership.Of(FieldPointer.LastName(field.Path), default).IsAny(FieldOwner.RevisionName);

    // The values that name elements merge, since a site that gets a merged list could not do without them.
    private JsonObject Merging(JsonObject whole)
    {
        var rest = _ignored.Without(whole);
        if (_ofLists is null) return rest;
        var fitted = SiteFields.FitLists(_ofLists, JsonTree.BytesOf(rest), default, ValueSource.Replica);
        return JsonTree.TryParse((fitted ?? default).Span) as JsonObject ?? rest;
    }

    // Guesses are about a resource's own values, and so not about its parts, or the elements and the order of its lists.
    private FieldOwner OwnerOf(Field field, Predicate<string>? isOfController = null) =>
        field.Kind == FieldKind.Leaf && !FieldPointer.IsPart(field.Path)
            ? FieldOwnership.Of(Kind, field.Path, FieldContent.Of(field), isOfController)
            : FieldOwnership.Stated(Kind, field.Path, isOfController);
}
