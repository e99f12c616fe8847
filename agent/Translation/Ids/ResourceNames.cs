using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Translation.Ids;

/// <summary>The names under which an <see cref="IIdMap"/> keeps the ids of resources.</summary>
public static class ResourceNames
{
    /// <summary>
    /// The name for the resource at a normalized path with meta-ids: its name in the profile, or under the REST convention its collection's
    /// path.
    /// </summary>
    public static string Of(in PathMatch match, ReadOnlySpan<byte> path)
    {
        if (match.Kind != PathKind.Convention) return match.Resource?.Name ?? "";
        return Encoding.UTF8.GetString(CollectionOf(path));
    }

    // The collection of both '/a/b/7' and '/a/b/7/' is '/a/b'.
    internal static ReadOnlySpan<byte> CollectionOf(ReadOnlySpan<byte> path)
    {
        if (path.Length > 1 && path[^1] == '/') path = path[..^1];
        return path[..Math.Max(0, path.LastIndexOf((byte)'/'))];
    }
}
