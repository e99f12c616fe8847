using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Marks a write as optimistic where a site is far: its questions to the other sites then leave beside its proposal, and not a round trip
/// before it. If a site objects, nothing is executed, and the pipeline runs the write again.
/// </summary>
/// <remarks>A policy leaves this out unless its steps can run twice, and need no barrier.</remarks>
internal sealed class ChooseOptimism(ReplicationContext context, ResourceIndex index, LocalInstance instance) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => !write.WasObjected && !write.IsDeletion && write.Request.Mode != ScopeMode.Deep;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var sites = write.Group.Sites;
        if (write.Source is SiteSource.Plan or SiteSource.DefaultScope && context.IsAnyFar(sites) && sites.Contains(context.Site)
            && !write.Group.MembersLacking(PeerFeature.OptimisticWrites).Any(sites.Contains) && await AdoptsNothingAsync(write)
            && write.Operation.AsOptimistic() is var optimistic && optimistic.ExceededLimit() is null)
        {
            write.Operation = optimistic;
        }

        return null;
    }

    // An adoption or a repair changes things before the write is proposed.
    private async Task<bool> AdoptsNothingAsync(WriteContext write)
    {
        var (operation, key) = (write.Operation, write.Operation.Replicant);
        if (operation.Kind != OperationKind.Create) return write.Replicant is not null && !AdoptExisting.AppliesManifest(write);
        if (key.MetaId.Length > 0 && index.Find(key) is not null) return false;
        return write.Shape.MetaId.Length == 0
            || (await instance.Reader.GetAsync(operation, key.ItemPath(), ReadOptions.Outline, context.Closing)).Response?.Status == 404;
    }
}
