using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Pages;

namespace Cheops.Agent.Spread.Items;

/// <summary>The paths of the resources that a request's path belongs to. Pure.</summary>
internal static class ItemPaths
{
    /// <summary>A path without its action: <c>/pods/web</c> for <c>/pods/web/log</c>.</summary>
    public static ReadOnlySpan<byte> ItemOf(ServiceProfile profile, ReadOnlySpan<byte> path) =>
        path[..^profile.Paths.Match(path).Action.Length];

    /// <summary>
    /// The resource to which a path's last segment belongs: the parent that a profile names, else an id, as in <c>/products/31/sell</c>.
    /// </summary>
    public static byte[]? ParentOf(ServiceProfile profile, ReadOnlySpan<byte> path)
    {
        var segments = Encoding.ASCII.GetString(path).TrimEnd('/').Split('/');
        var match = profile.Paths.Match(path);
        if (segments is not [_, _, .., var id, _]) return null;
        var parent = Encoding.ASCII.GetBytes(string.Join('/', segments[..^1]) + (path.EndsWith("/"u8) ? "/" : ""));
        var isParent = match is { Kind: PathKind.Collection, Resource.IsOfParent: true }
            ? profile.Paths.Match(parent).Kind == PathKind.Item
            : match.Kind == PathKind.Convention && ListSigns.IsId(id);
        return isParent ? parent : null;
    }
}
