using System.Text;

namespace Cheops.Agent.Profiles;

/// <summary>What a request reads, as far as its path tells.</summary>
public enum ReadKind
{
    /// <summary>Something that every site has of its own, by nature.</summary>
    OfEverySite,
    /// <summary>A list of resources.</summary>
    List,
    /// <summary>One resource, or something below it.</summary>
    One,
    /// <summary>Only the answer tells whether it is a list.</summary>
    Unknown,
}

/// <summary>Tells what paths read.</summary>
public static class Reading
{
    /// <summary>What a path reads.</summary>
    /// <param name="service">What is known of the service.</param>
    /// <param name="path">The path, without its query.</param>
    public static ReadKind KindOf(this ServiceProfile service, ReadOnlySpan<byte> path)
    {
        if (path.Length <= 1 || service.IsDiscovery(path)) return ReadKind.OfEverySite;
        foreach (var one in service.OfEverySite)
        {
            if (one.Has(path)) return ReadKind.OfEverySite;
        }

        // A collection may be listed by a path that else names one of its resources.
        foreach (var below in service.Lists.Below)
        {
            if (path.EndsWith(Encoding.UTF8.GetBytes(below)) && service.Paths.Match(path[..^below.Length]).Kind == PathKind.Collection)
                return ReadKind.List;
        }

        var match = service.Paths.Match(path);
        if (match.Resource?.Visibility == Visibility.None) return ReadKind.OfEverySite;
        return match.Kind switch
        {
            PathKind.Collection => ReadKind.List,
            PathKind.Item or PathKind.Action => ReadKind.One,
            _ => ReadKind.Unknown,
        };
    }

    /// <summary>Whether a path is that of a document which lists the versions of the API.</summary>
    public static bool IsDiscovery(this ServiceProfile service, ReadOnlySpan<byte> path)
    {
        if (service.Discovery is not { } discovery) return false;
        foreach (var one in discovery.Paths)
        {
            if (one.Has(path)) return true;
        }

        return path.Length <= 1;
    }

    /// <summary>
    /// Whether a target names a joint version: the scope had several sites when the client last asked, even if it has one now.
    /// </summary>
    public static bool NamesSeveral(this ServiceProfile service, ReadOnlySpan<byte> target) =>
        service.Lists.Events?.NamesJointVersion(target) == true;

    /// <summary>Whether a target looks for resources by what tells them apart, such as their name, in a collection.</summary>
    public static bool LooksUp(this ServiceProfile service, ReadOnlySpan<byte> target)
    {
        var question = target.IndexOf((byte)'?');
        if (question < 0 || service.KindOf(target[..question]) != ReadKind.List) return false;
        var path = target[..question];
        foreach (var below in service.Lists.Below)
        {
            if (path.EndsWith(Encoding.UTF8.GetBytes(below))) path = path[..^below.Length];
        }

        if (service.Paths.Match(path).Resource is not { } resource) return false;
        foreach (var parameter in Encoding.ASCII.GetString(target[(question + 1)..]).Split('&'))
        {
            var name = parameter.Split('=')[0];
            if (resource.NaturalKey.Any(field => field.Segments[^1] == name)) return true;
        }

        return false;
    }
}
