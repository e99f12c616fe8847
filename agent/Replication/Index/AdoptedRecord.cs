using System.Collections.Immutable;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>Makes the record of a resource that existed before it was replicated.</summary>
internal static class AdoptedRecord
{
    /// <summary>The record, with the replica of one site.</summary>
    /// <param name="request">Supplies the replicant's key and its user. Its id stands for the replicant's create.</param>
    /// <param name="group">The replicant's group.</param>
    /// <param name="resource">The kind of resource; null when that is not known.</param>
    /// <param name="site">The site that has the resource.</param>
    /// <param name="localId">The resource's id there.</param>
    public static ReplicantRecord Of(Operation request, GroupId group, ResourceProfile? resource, string site, string localId) => new()
    {
        Key = request.Replicant,
        Resource = request.Resource,
        Group = group,
        Operator = request.Operator,
        CreatedBy = request.Id,
        CreatedUnixMs = request.AtUnixMs,
        Method = MethodOfCreate(resource, localId),
        User = request.User,
        UserGroups = request.UserGroups,
        LocalIds = ImmutableSortedDictionary<string, string>.Empty.WithComparers(StringComparer.Ordinal).Add(site, localId),
        Identities = ImmutableSortedDictionary<string, string>.Empty.WithComparers(StringComparer.Ordinal),
    };

    /// <summary>Whether clients choose the ids of a kind, so that the same id at two sites means the same resource.</summary>
    public static bool IsNamedByClients(ResourceProfile? resource, string id) =>
        resource is { IdChosenBy: IdChooser.Client } || IsCreatedByPut(resource, id);

    // A kind that names the id in a create's response, and a key by which to find it, is posted to its collection.
    private static string MethodOfCreate(ResourceProfile? resource, string id) =>
        resource?.Operations.Any(static one => one is { Creates: true, Action: "", Method: "PUT" or "POST" }) == true
        || (IsCreatedByPut(resource, id) && resource is not { Id: not null, NaturalKey.IsEmpty: false })
            ? "PUT"
            : "POST";

    // By REST convention, a resource whose id is a name and not a number was created by a PUT.
    private static bool IsCreatedByPut(ResourceProfile? resource, string id) =>
        resource is not { IdChosenBy: IdChooser.Client } && IdShape.Of(id) == IdKind.Name;
}
