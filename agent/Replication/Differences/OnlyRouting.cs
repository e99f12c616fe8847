using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Differences;

/// <summary>Refuses a change with <c>only</c> that no site can keep, and hands any other to its site. The body is still unread.</summary>
internal sealed class OnlyRouting(ReplicationContext context, GroupRegistry groups, PeerVersions versions, OperatorPolicies policies)
    : IWriteStep
{
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(Route(write));

    private WriteOutcome? Route(WriteContext write)
    {
        var (site, record) = (write.Sites[0], write.Replicant);
        if (site != context.Site && versions.Of(site) is > 0 and var version && !PeerFeatures.Includes(version, PeerFeature.OwnFields))
            return Upgrade([site]);
        var (shape, problem) = RequestShape.Of(write.Request, write.Plan.Replicant);
        if (shape is { Kind: null } || (site != context.Site && record is null or { Operator: Operation.OfFleet }))
            return new WriteOutcome.Forward(site);
        if (shape is null) return problem;
        if (record is null) return OnlyWrites.Refuse(site, WhyNoReplicant(shape, site));
        if (WhyUnchangeable(write, shape, record, site) is { } reason) return OnlyWrites.Refuse(site, reason);
        if (groups.Find(record.Group)?.MembersLacking(PeerFeature.OwnFields) is { } lacking
            && Array.FindAll(lacking, record.LocalIds.ContainsKey) is [_, ..] old)
        {
            return Upgrade(old);
        }

        write.Shape = shape;
        return site == context.Site ? null : new WriteOutcome.Forward(site);
    }

    private static string WhyNoReplicant(RequestShape shape, string site) => shape is { Kind: OperationKind.Create, MetaId: "" }
        ? $"cannot create a resource. Create it with all its sites as the scope, or with the scope {site} for that site alone"
        : $"the resource is not a replicant at {site}. Replicate it first, or use the scope {site} for a resource of that site alone";

    private string? WhyUnchangeable(WriteContext write, RequestShape shape, ReplicantRecord record, string site)
    {
        var key = record.Key;
        if (shape.Kind == OperationKind.Delete)
        {
            return "cannot delete a resource. Omit the scope to delete it at all sites, or run "
                + key.Advice("remove-site", site, "--delete-replica");
        }

        if (policies.Of((ReplicationOperator)record.Operator).WhyNoOwnFields(key) is { } ofOperator) return ofOperator;
        if (!record.LocalIds.ContainsKey(site))
            return $"{site} has no replica of {key.MetaId}. To create one, run {key.Advice("add-site", site)}";
        return site != context.Site && IsNamedByOwnNumber(write, record, site)
            ? $"this number may name another resource at {site}. Use the meta-id, {key.MetaId}"
            : null;
    }

    // The request is handed on as it came.
    private bool IsNamedByOwnNumber(WriteContext write, ReplicantRecord record, string site) =>
        record.LocalIds.TryGetValue(context.Site, out var own) && own != record.LocalIds[site]
        && !Encoding.ASCII.GetString(write.Request.Exchange.Path).Split('/').Contains(Uri.EscapeDataString(record.Key.MetaId));

    private static Problem Upgrade(string[] sites) =>
        ReplicationProblems.UpgradeFirst($"own fields need a newer version of Cheops: upgrade {string.Join(" and ", sites)} first");
}
