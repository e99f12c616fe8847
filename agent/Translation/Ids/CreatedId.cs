using System.Text;
using System.Text.Unicode;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Finds the local id of a new resource in the response to its create.</summary>
public static class CreatedId
{
    /// <summary>
    /// Finds the id in the profile's field, else in <paramref name="location"/>, else in a conventional field; null for none. That the
    /// path ends in a conventional field is only a guess.
    /// </summary>
    /// <remarks>
    /// <paramref name="path"/> is the create's path as it was sent. <paramref name="location"/> is the <c>Location</c> header, or empty.
    /// </remarks>
    public static ReplicaAddress? Find(ServiceProfile service, ReadOnlySpan<byte> path, ReadOnlySpan<byte> location, BodyIdReader body) =>
        (body.ByProfile ?? InLocation(service, path, location)) is { } given ? new ReplicaAddress(given)
        : body.ByConvention is { } guessed ? new ReplicaAddress(guessed, AddressKind.Unconfirmed)
        : null;

    /// <summary>The last segment of a <c>Location</c> that names a resource of the create's collection; null otherwise.</summary>
    /// <remarks>The location is an absolute URL or a path. A relative reference is not understood.</remarks>
    public static string? InLocation(ServiceProfile service, ReadOnlySpan<byte> path, ReadOnlySpan<byte> location)
    {
        if (location.Length > Bounds.TargetSizeMax || path.Length > Bounds.TargetSizeMax) return null;
        var start = UrlTranslator.PathStart(location);
        if (start < 0) return null;
        var there = Normalize(location[start..UrlTranslator.PathEnd(location, start)]);
        var collection = Normalize(path);
        if (collection.Length > 1 && collection[^1] == '/') collection = collection[..^1];
        if (there.Length > 1 && there[^1] == '/') there = there[..^1];
        var suffix = service.Paths.Has(PathFeatures.Suffix) ? service.Paths.Match(there).Suffix : "";
        var id = there[(there.LastIndexOf((byte)'/') + 1)..^suffix.Length];
        var above = ResourceNames.CollectionOf(there);
        if (id.IsEmpty || !(above.EndsWith(collection) || IsItemOf(service, there, collection))) return null;
        var decoded = PercentEncoding.Decode(id, new byte[id.Length]);
        var isText = Utf8.IsValid(decoded) && !decoded.ContainsAnyInRange((byte)0, (byte)31);
        return decoded.Length <= Bounds.LocalIdSizeMax && isText ? Encoding.UTF8.GetString(decoded) : null;
    }

    // Some services respond with a path of another API version, or with another path of the same collection.
    private static bool IsItemOf(ServiceProfile service, ReadOnlySpan<byte> item, ReadOnlySpan<byte> collection)
    {
        var match = service.Paths.Match(item);
        return match.Kind == PathKind.Item && match.Resource == service.Paths.Match(collection).Resource;
    }

    private static ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> path) =>
        PathNormalizer.IsPlain(path) ? path : PathNormalizer.Normalize(path, new byte[PathNormalizer.SizeMax(path.Length)]);
}
