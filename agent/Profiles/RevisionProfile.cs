using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>Where a change names the revision that it replaces. Each site issues revisions of its own.</summary>
/// <param name="Fields">Fields of the body. The first that a representation has holds its revision; without any, its headers do.</param>
/// <param name="Parameters">Parameters of the query.</param>
/// <param name="Headers">Headers, such as <c>If-Match</c>.</param>
public sealed record RevisionProfile(ImmutableArray<FieldPath> Fields, ImmutableArray<string> Parameters, ImmutableArray<string> Headers)
{
    /// <summary>
    /// The field of a read's whole response that has the revision, where that is none of <see cref="Fields"/>; else null.
    /// </summary>
    public FieldPath? Shown { get; init; }

    /// <summary>Reads the member <c>revision</c>; null when there is none.</summary>
    internal static RevisionProfile? Read(ProfileObject document)
    {
        if (document.Object("revision") is not { } revision) return null;
        var read = new RevisionProfile(
            revision.Each("field", ReadField, "a field by names alone, such as _rev or meta.version"),
            revision.Each("parameter", ReadName, "the name of a parameter, such as rev"),
            revision.Each("header", ReadName, "the name of a header, such as If-Match"))
        {
            Shown = revision.Each("read", ReadField, "a field by names alone, such as data.metadata.version").FirstOrDefault(),
        };
        if (!revision.Has("field") && !revision.Has("parameter") && !revision.Has("header"))
            revision.Mistake(revision.Path, "it names no 'field', 'parameter' or 'header'");
        revision.Done();
        return read;
    }

    /// <summary>The kind with its revision among the site-specific fields, so that no copy has it and no comparison sees it.</summary>
    /// <remarks>It counts as choosable too: a patch keeps the field, so that each site can put its own value there.</remarks>
    internal static ResourceProfile AddTo(ResourceProfile resource) => resource.Revision switch
    {
        { Shown: { } shown } =>
            resource.View is null ? resource with { SiteSpecific = [.. resource.SiteSpecific.Union([shown])] } : resource,
        { Fields: var fields } =>
            resource with { SiteSpecific = [.. resource.SiteSpecific.Union(fields)], Choosable = [.. resource.Choosable.Union(fields)] },
        null => resource,
    };

    /// <summary>A field that names one value; null for any other text.</summary>
    internal static FieldPath? ReadField(string text) =>
        FieldPath.Parse(text) is { } field && !field.Segments.Any(static name => name == FieldPath.Each || FieldPath.IsFamily(name))
            ? field
            : null;

    /// <summary>The name of a parameter or header; null for any other text.</summary>
    internal static string? ReadName(string text) =>
        text.Length > 0 && text.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or '$') ? text : null;
}
