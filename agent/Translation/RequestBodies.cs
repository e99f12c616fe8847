using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Translation;

/// <summary>
/// Changes the bodies of requests by what they are: JSON, be it a representation, a merge patch or what is to be applied; a
/// JSON Patch; an object in Kubernetes' protobuf. Everything else stays as it is.
/// </summary>
public static class RequestBodies
{
    private static readonly ConditionalWeakTable<ResourceProfile, BodyChanges> SiteSpecific = [];
    private static readonly ConditionalWeakTable<ResourceProfile, ResourceProfile> Chosen = [];
    private static readonly ConditionalWeakTable<ResourceProfile, ResourceProfile> Preferred = [];
    private static readonly ConditionalWeakTable<ResourceProfile, ResourceProfile> Replaced = [];

    /// <summary>
    /// The kind of resource as requests have it that say themselves what they want, such as a create or a patch: what a client may choose of the
    /// fields that belong to a site is chosen there, for all sites. What replaces a resource was read before, and says what its site chose.
    /// </summary>
    /// <param name="resource">The kind.</param>
    /// <param name="withPreferred">Whether that goes for what a site may not be able to give, too.</param>
    public static ResourceProfile AsChosen(ResourceProfile resource, bool withPreferred)
    {
        if (resource.Choosable.IsEmpty && (resource.Preferred.IsEmpty || !withPreferred)) return resource;
        return withPreferred
            ? Preferred.GetValue(resource, static resource => Without(resource, resource.Choosable.AddRange(resource.Preferred)))
            : Chosen.GetValue(resource, static resource => Without(resource, resource.Choosable));
    }

    /// <summary>The kind of resource as a replacement has it that one site has accepted: it has not altered what is fixed, so each site keeps that as it has it.</summary>
    public static ResourceProfile AsReplaced(ResourceProfile resource) =>
        resource.Fixed.IsEmpty ? resource : Replaced.GetValue(resource, static resource => resource with { SiteSpecific = resource.SiteSpecific.AddRange(resource.Fixed) });

    private static ResourceProfile Without(ResourceProfile resource, ImmutableArray<FieldPath> chosen) => resource with { SiteSpecific = [.. resource.SiteSpecific.Except(chosen)] };

    /// <summary>Whether a body may be read as JSON; one that does not say what it is may.</summary>
    /// <param name="mediaType">In lower case without parameters; empty for none.</param>
    public static bool IsJson(string mediaType) =>
        mediaType.Length == 0 || mediaType.Contains("json", StringComparison.Ordinal) || mediaType.EndsWith("yaml", StringComparison.Ordinal);

    /// <summary>What a request's body is for another site: without the fields that belong to one.</summary>
    public static ReadOnlyMemory<byte> WithoutSiteSpecific(ResourceProfile resource, string mediaType, ReadOnlyMemory<byte> body)
    {
        if (resource.SiteSpecific.IsEmpty || body.IsEmpty) return body;
        if (body.Span.StartsWith(KubernetesObject.Magic)) return KubernetesSiteFields.Fit(resource, body.Span, default) ?? body;
        if (mediaType.Contains("json-patch", StringComparison.Ordinal)) return JsonPatchEdit.Without(body.Span, resource.SiteSpecific) ?? body;
        return SiteSpecificEdit(resource, mediaType) is { } edit ? Edited(body.Span, edit) : body;
    }

    /// <summary>The same for a body that streams by; null when nothing is taken out of such bodies.</summary>
    public static BodyEdit? SiteSpecificEdit(ResourceProfile resource, string mediaType) =>
        resource.SiteSpecific.IsEmpty || !IsJson(mediaType) || mediaType.Contains("json-patch", StringComparison.Ordinal)
            ? null
            : new BodyEdit(SiteSpecificOf(resource));

    internal static BodyChanges SiteSpecificOf(ResourceProfile resource) => SiteSpecific.GetValue(resource, static resource => new BodyChanges(resource.SiteSpecific, keep: resource.SiteSpecificExcept.AsSpan()));

    /// <summary>Puts the id of a new resource into the body that makes it.</summary>
    /// <returns>Null when the body has no place for it.</returns>
    public static ReadOnlyMemory<byte>? WithId(ResourceProfile resource, ReadOnlyMemory<byte> body, string id)
    {
        if (resource.Id is not { } path || path.Segments.Contains(FieldPath.Each)) return null;
        var changed = body.Span.StartsWith(KubernetesObject.Magic) ? KubernetesEdit.WithName(body.Span, id) : Edited(body.Span, SetTo(path, id));
        if (changed is null) return null;
        var reader = new BodyIdReader(resource);
        reader.Feed(changed);
        return reader.ByProfile == id ? (ReadOnlyMemory<byte>?)changed : null;
    }

    /// <summary>The body with a field set to a text; JSON.</summary>
    internal static ReadOnlyMemory<byte> With(FieldPath field, ReadOnlySpan<byte> body, string value) => Edited(body, SetTo(field, value));

    /// <summary>The text, number or literal that a body has in a field; null for none. Of a list the first element that has one counts.</summary>
    internal static string? Read(FieldPath field, ReadOnlySpan<byte> body)
    {
        var root = new FieldNode<KeyPlace>();
        root.Reach(field.Segments).Known.Slot = 0;
        var reader = new ElementReader(1, root);
        reader.Feed(body);
        return reader.Values[0];
    }

    private static BodyEdit SetTo(FieldPath path, string id)
    {
        var value = new ArrayBufferWriter<byte>(id.Length + 2);
        JsonText.Write(Encoding.UTF8.GetBytes(id), value);
        return new BodyEdit(new BodyChanges([], path, value.WrittenMemory));
    }

    private static byte[] Edited(ReadOnlySpan<byte> body, BodyEdit edit)
    {
        var output = new ArrayBufferWriter<byte>(body.Length + 64);
        edit.Feed(body, output);
        edit.Complete(output);
        return output.WrittenSpan.ToArray();
    }
}
