using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Reads the id of one element of a list.</summary>
public static class ElementIds
{
    /// <summary>
    /// The element's id; null when it has none. <paramref name="resource"/> is null for a kind that the profile does not know.
    /// </summary>
    public static string? Of(ReadOnlySpan<byte> element, ResourceProfile? resource, ListProfile lists)
    {
        // A replicant's key has all but the last segment of such an id in its path.
        if (resource is { HasSlashes: true, Id: { } whole })
            return ElementFields.Read(element, whole.Segments.AsSpan(), out _)?.Split('/') is [.., [_, ..] last] ? last : null;

        if (resource?.Id is { } id)
        {
            // Elements mostly lack the member that wraps a single resource.
            var path = id.Segments.AsSpan();
            return ElementFields.Read(element, path, out _) ?? (path.Length > 1 ? ElementFields.Read(element, path[1..], out _) : null);
        }

        foreach (var field in lists.Ids)
        {
            if (ElementFields.Read(element, field.Segments.AsSpan(), out _) is { } found) return found;
        }

        return null;
    }
}
