using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Queries an <see cref="IIdMap"/> in one direction, for one service. It looks each id up with its parents.</summary>
internal sealed class IdTranslator(ServiceProfile service, Direction direction, IIdMap ids, MatchedPath? known = null)
{
    private byte[] _scratch = [];

    // The elements of a list, and the links in them, ask for the same collection again and again.
    private (string Path, string WithMetaIds) _lastCollection = ("", "");

    public ServiceProfile Service => service;

    public Direction Direction => direction;

    /// <summary>What a path of the service names. The request's own path is not matched again.</summary>
    public PathMatch Match(ReadOnlySpan<byte> path) => known is null ? service.Paths.Match(path) : known.MatchOf(path);

    /// <summary>Whether the service, or one that the resource refers to, may have ids to translate. False is certain.</summary>
    public bool CanFindAny(ResourceProfile? resource)
    {
        if (ids.HasAny(service.Name)) return true;
        foreach (var reference in resource?.References ?? [])
        {
            if (reference.Service != service.Name && ids.HasAny(reference.Service)) return true;
        }

        return false;
    }

    /// <summary>Translates a bare id in a body; false when it stays unchanged.</summary>
    /// <param name="serviceName">The service of the resource that the id names.</param>
    /// <param name="resource">Its kind, or the path of its collection.</param>
    /// <param name="id">The id.</param>
    /// <param name="near">The normalized path of the request, which names the parents.</param>
    /// <param name="translated">The other id.</param>
    public bool TryTranslate(string serviceName, string resource, ReadOnlySpan<byte> id, ReadOnlySpan<byte> near, out string translated)
    {
        var isFound = TryFind(serviceName, resource, id, near, inPath: false, out translated);
        translated = isFound ? ReplicaAddress.Parse(translated).Id : "";
        return translated.Length > 0;
    }

    /// <summary>Like <see cref="TryTranslate"/>, for the percent-encoded value of a query's parameter.</summary>
    public bool TryTranslateValue(string serviceName, string resource, ReadOnlySpan<byte> value, ReadOnlySpan<byte> near, out string id) =>
        TryTranslate(serviceName, resource, Decode(value, inQuery: true), near, out id);

    /// <summary>Like <see cref="TryTranslate"/>, for the percent-encoded segment of a path. The replica may be at another path.</summary>
    public bool TryTranslateSegment(
        string serviceName, string resource, ReadOnlySpan<byte> segment, ReadOnlySpan<byte> near, out ReplicaAddress address)
    {
        var isFound = TryFind(serviceName, resource, Decode(segment, inQuery: false), near, inPath: true, out var translated);
        address = isFound ? ReplicaAddress.Parse(translated) : default;
        return isFound && (address.Id.Length > 0 || address.Kind == AddressKind.Elsewhere);
    }

    private bool TryFind(string serviceName, string resource, ReadOnlySpan<byte> id, ReadOnlySpan<byte> near, bool inPath, out string other)
    {
        other = "";
        if (id.Length is 0 or > Bounds.LocalIdSizeMax) return false;
        if (serviceName == service.Name && service.Resources.GetValueOrDefault(resource) is { HasParents: true } kind)
        {
            // A unique id is known by its kind, unless its replicant is from before the profile.
            if (IdShape.IsUnique(Encoding.UTF8.GetString(id)) && TryMap(serviceName, resource, id, inPath, out other)) return true;
            if (ResourcePaths.AboveItemsNear(kind, Match(near)) is not { } aboveItem) return false;
            resource = aboveItem;
        }

        if (!resource.StartsWith('/')) return TryMap(serviceName, resource, id, inPath, out other);
        if (_lastCollection.Path != resource) _lastCollection = (resource, ids.MetaPathOf(serviceName, resource));

        // Agents of the earlier releases recorded the parents as the client had named them.
        return TryMap(serviceName, _lastCollection.WithMetaIds, id, inPath, out other)
            || (_lastCollection.WithMetaIds != resource && TryMap(serviceName, resource, id, inPath, out other));
    }

    private bool TryMap(string serviceName, string resource, ReadOnlySpan<byte> id, bool inPath, out string other) =>
        direction == Direction.ToLocal ? ids.TryToLocal(serviceName, resource, id, out other)
        : inPath ? ids.TryToMetaInPath(serviceName, resource, id, out other)
        : ids.TryToMeta(serviceName, resource, id, out other);

    private ReadOnlySpan<byte> Decode(ReadOnlySpan<byte> encoded, bool inQuery)
    {
        if (encoded.Length > 3 * Bounds.LocalIdSizeMax) return default;
        if (_scratch.Length < encoded.Length) _scratch = new byte[Math.Max(256, encoded.Length)];
        return PercentEncoding.Decode(encoded, _scratch, inQuery);
    }
}
