using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Refuses a write that would hit a resource that only has the replicant's name, at this site or at a site with an old agent.
/// </summary>
internal sealed class CheckReplica(string site, ResourceIndex index, OwnResources own) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Operation.Replicant.MetaId.Length > 0;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, key, group) = (write.Operation, write.Operation.Replicant, write.Group);

        // Another site has forwarded the deletion here only because this one is the nearest of its scope.
        if (write is { Plan.Replicant: null, Request.Exchange.Origin.Link: not null, Operation.Kind: OperationKind.Delete }
            && await own.ExistsAsync(operation) == true && index.Find(key) is null)
        {
            return ReplicationProblems.NoReplicaHere(
                $"{key} is not replicated: {site} has a resource of its own with that name. Nothing was deleted. To delete that resource, "
                + $"name {site} alone in the scope");
        }

        if ((write.Replicant ?? index.Find(group.Id, key)) is not { } record) return null;
        if (write.Plan.Replicant is null && !record.LocalIds.IsEmpty && group.Sites.Contains(site) && HasNoReplica(site)
            && await own.WhyNotDecidedAsync(operation, record) is { } problem)
        {
            return problem;
        }

        if (operation.Kind == OperationKind.Create) return null;
        string[] old =
        [
            .. group.MembersLacking(PeerFeature.ReplicaIdentity)
                .Where(member => HasNoReplica(member) && group.RemainingSites.Contains(member)),
        ];
        return old.Length == 0 ? null : ReplicationProblems.UpgradeFirst(
            $"{key} has no replica at {string.Join(" and ", old)}, "
            + $"whose agent is too old and would change any other resource of that name. Upgrade {string.Join(" and ", old)} first");

        bool HasNoReplica(string member) => !record.LocalIds.ContainsKey(member) && !group.BacklogOf(record.Key).IsAwaitedAt(member);
    }
}
