using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Which way ids are translated.</summary>
public enum Direction
{
    /// <summary>From meta-ids to this site's ids, for requests to the service instance here.</summary>
    ToLocal,
    /// <summary>From this site's ids to meta-ids, for responses of the service instance here.</summary>
    ToMeta,
}

/// <summary>
/// Maps meta-ids to the local ids of this site's replicas, and back. Ids are bare UTF-8, neither percent-encoded nor escaped. Thread-safe,
/// and never blocks.
/// </summary>
/// <remarks>
/// An id means something only with its kind and its parents. <c>resource</c> is the kind's name in its profile where that says all: for a
/// unique id, or a kind without parents. Otherwise it is the normalized path above the item, with meta-ids, such as <c>/v1/orders</c>.
/// That keeps order 7 and item 7 apart, and tag 1 of two repositories. A local id is the text of a <see cref="ReplicaAddress"/>.
/// </remarks>
public interface IIdMap
{
    /// <summary>Finds a replica's local id; false when this site has no replica with the meta-id, or both ids are equal.</summary>
    bool TryToLocal(string service, string resource, ReadOnlySpan<byte> metaId, out string localId);

    /// <summary>Finds a replica's meta-id; false when the local id is not a replica's, or both ids are equal.</summary>
    bool TryToMeta(string service, string resource, ReadOnlySpan<byte> localId, out string metaId);

    /// <summary>Like <see cref="TryToMeta"/>, for the last segment of a path. A replica's path need not have its id.</summary>
    bool TryToMetaInPath(string service, string resource, ReadOnlySpan<byte> segment, out string metaId) =>
        TryToMeta(service, resource, segment, out metaId);

    /// <summary>A normalized path of this site with the meta-id of each replica that it leads through, or ends in.</summary>
    string MetaPathOf(string service, string path)
    {
        var above = "";
        foreach (var segment in path.Split('/').Skip(1))
        {
            var isReplica = TryToMetaInPath(service, above, Encoding.UTF8.GetBytes(Uri.UnescapeDataString(segment)), out var metaId);
            above = $"{above}/{(isReplica ? Uri.EscapeDataString(metaId) : segment)}";
        }

        return above;
    }

    /// <summary>Whether a resource of a service may have a local id that differs from its meta-id. False is certain and cheap.</summary>
    bool HasAny(string service);

    /// <summary>Like <see cref="HasAny"/>, but also for the services that this service's resources refer to.</summary>
    bool HasAnyFor(ServiceProfile profile, string service)
    {
        if (HasAny(service)) return true;
        foreach (var other in profile.RefersTo)
        {
            if (HasAny(other)) return true;
        }

        return false;
    }
}
