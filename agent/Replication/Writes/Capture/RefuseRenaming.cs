using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>Refuses a change that would give a replicant another path. Later changes by that path would reach one site alone.</summary>
internal sealed class RefuseRenaming : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write.Shape.Resource.RenamedBy is not null && (write.Source == SiteSource.Only || (write.NamesItem && write.IsShared));

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, key, field) = (write.Operation, write.Operation.Replicant, write.Shape.Resource.RenamedBy!);
        if (operation.Kind == OperationKind.Delete || write.Request.Match.Action.Length > 0)
            return default;
        if (JsonFields.Read(field, operation.Body.Span) is not { Length: > 0 } name || name == key.MetaId || name == "null") return default;
        var advice = write.Policy.HasUnlistedSites
            ? "Create the resource under the new name, then delete this one"
            : "Remove the other sites with 'cheops replicants remove-site --keep-replica', "
                + "then rename the resource at each site, bypassing the agent";
        return new(ReplicationProblems.NotReplicable($"'{field}' would rename {key.MetaId}, and a replicant keeps its path. {advice}"));
    }
}
