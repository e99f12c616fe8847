using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Changes;

/// <summary>
/// Edits request bodies by their format: JSON (a representation or a patch that is merged), JSON Patch, or the application's binary format.
/// Any other body stays unchanged.
/// </summary>
public static class RequestBodies
{
    private static readonly ConditionalWeakTable<ResourceProfile, BodyChanges> SiteSpecific = [];
    private static readonly ConditionalWeakTable<ResourceProfile, ResourceProfile> Chosen = [];
    private static readonly ConditionalWeakTable<ResourceProfile, ResourceProfile> Preferred = [];
    private static readonly ConditionalWeakTable<ResourceProfile, ResourceProfile> Replaced = [];

    /// <summary>
    /// The kind as a create or patch sees it: the site-specific fields that a client may choose count as chosen for all sites. With
    /// <paramref name="withPreferred"/>, so do those that a site may be unable to grant.
    /// </summary>
    /// <remarks>This does not hold for a replacement. Its body was read from one site, and has that site's choices.</remarks>
    public static ResourceProfile AsChosen(ResourceProfile resource, bool withPreferred)
    {
        if (resource.Choosable.IsEmpty && (resource.Preferred.IsEmpty || !withPreferred)) return resource;
        return withPreferred
            ? Preferred.GetValue(resource, static resource => Without(resource, resource.Choosable.AddRange(resource.Preferred)))
            : Chosen.GetValue(resource, static resource => Without(resource, resource.Choosable));
    }

    /// <summary>
    /// The kind as an accepted replacement sees it. The replacement has not altered fixed fields, so each site keeps its own.
    /// </summary>
    public static ResourceProfile AsReplaced(ResourceProfile resource) => resource.Fixed.IsEmpty
        ? resource
        : Replaced.GetValue(resource, static resource => resource with { SiteSpecific = resource.SiteSpecific.AddRange(resource.Fixed) });

    private static ResourceProfile Without(ResourceProfile resource, ImmutableArray<FieldPath> chosen) =>
        resource with { SiteSpecific = [.. resource.SiteSpecific.Except(chosen)] };

    /// <summary>
    /// Whether a body may be read as JSON. The media type is in lower case without parameters; an empty one counts as JSON.
    /// </summary>
    public static bool IsJson(string mediaType) =>
        mediaType.Length == 0 || mediaType.Contains("json", StringComparison.Ordinal)
        || mediaType.EndsWith("yaml", StringComparison.Ordinal);

    /// <summary>Whether a media type is that of a JSON Patch (RFC 6902).</summary>
    public static bool IsJsonPatch(string mediaType) => mediaType.Contains("json-patch", StringComparison.Ordinal);

    /// <summary>A request's body for another site, without the site-specific fields but those that its lists need.</summary>
    public static ReadOnlyMemory<byte> WithoutSiteSpecific(ResourceProfile resource, string mediaType, ReadOnlyMemory<byte> body) =>
        WithoutSiteSpecific(resource, mediaType, body, ValueSource.Client);

    /// <inheritdoc cref="WithoutSiteSpecific(ResourceProfile, string, ReadOnlyMemory{byte})"/>
    internal static ReadOnlyMemory<byte> WithoutSiteSpecific(
        ResourceProfile resource, string mediaType, ReadOnlyMemory<byte> body, ValueSource source)
    {
        if (resource.SiteSpecific.IsEmpty || body.IsEmpty) return body;
        if (resource.Rules.BinaryFormatOf(body.Span) is { } format) return format.Fit(body.Span, default, SiteSpecificOf(resource)) ?? body;
        if (IsJsonPatch(mediaType)) return JsonPatch.Without(body.Span, resource.SiteSpecific) ?? body;
        if (SiteSpecificEdit(resource, mediaType) is not { } edit) return body;
        var isNeeded = SiteFields.ValuesInLists(resource, body).Exists(source.Sends);
        return isNeeded && SiteFields.FitLists(resource, body, default, source) is { } fitted ? fitted : JsonFields.Edit(body.Span, edit);
    }

    /// <summary>The edit that removes the site-specific fields from a streamed body; null when such a body stays unchanged.</summary>
    public static BodyEdit? SiteSpecificEdit(ResourceProfile resource, string mediaType) =>
        resource.SiteSpecific.IsEmpty || !IsJson(mediaType) || IsJsonPatch(mediaType) ? null : new BodyEdit(SiteSpecificOf(resource));

    internal static BodyChanges SiteSpecificOf(ResourceProfile resource) => SiteSpecific.GetValue(
        resource, static resource => new BodyChanges(resource.SiteSpecific, keep: resource.SiteSpecificExcept.AsSpan()));

    /// <summary>Puts the id of a new resource into the body of its create; null when the body cannot hold it.</summary>
    public static ReadOnlyMemory<byte>? WithId(ResourceProfile resource, ReadOnlyMemory<byte> body, string id)
    {
        if (resource.Id is not { } path || path.Segments.Contains(FieldPath.Each)) return null;
        var changed = resource.Rules.BinaryFormatOf(body.Span) is { } format
            ? format.WithId(body.Span, id)
            : JsonFields.With(path, body.Span, id);
        if (changed is null) return null;
        var reader = new BodyIdReader(resource);
        reader.Feed(changed);
        return reader.ByProfile == id ? (ReadOnlyMemory<byte>?)changed : null;
    }
}
