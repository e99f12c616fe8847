using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Strong;

/// <summary>Hands a write on from a site whose replica is not current, unless another of its sites has handed it here.</summary>
internal sealed class CurrentReplicaRouting(string site, CurrentReplicas replicas, IMesh mesh) : IWriteStep
{
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(Route(write));

    private WriteOutcome.Forward? Route(WriteContext write)
    {
        var request = write.Request;
        if (write.Replicant is not { } record || !replicas.IsUnfitAt(record, site)) return null;
        if (request.Exchange.Origin.Link is { } link && write.Sites.Contains(link.FromSite)) return null;
        if (RequestShape.Of(request, write.Plan.Replicant).Shape?.Kind is null || request.Profile.IsOfSite(request.User?.Name)) return null;

        // A site that has not executed the create may not know the replicant, and would respond with 404.
        if (replicas.Others(record.Key, write.Sites).Find(record.LocalIds.ContainsKey) is not { } other) return null;

        // This site would have to follow a write whose credential it has withheld.
        if (NamingSites.Withholds(request, mesh.Sites.Named(other))) return null;
        replicas.PrepareForOthers(request);
        return new WriteOutcome.Forward(other);
    }
}
