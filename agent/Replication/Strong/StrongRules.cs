using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Requests;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Strong;

/// <summary>Finds out in the group's order whether a write meets a replicant, and records what the write expects of it.</summary>
internal sealed class StrongRules(ReplicationContext context, CurrentReplicas replicas, ReplicaReader reader) : IWriteStep
{
    private readonly StrongConditions _conditions = new(context, replicas, reader);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, record) = (write.Operation, write.Replicant);
        write.MayAdopt = false;

        // This site may not have heard of the replicant. Nor may it take what a create is just making for a resource to be adopted.
        if (record is null && write is { IsPlanned: true, Shape.MetaId.Length: > 0 })
        {
            using var hold = await replicas.HoldAsync(operation.Replicant, write.Group.Sites);
            record = hold.Record;
            if (record is { Operator: not Operation.Strong })
            {
                var weaker = PlanOperators.Weaker(new Replicant(record.Key.MetaId, (ReplicationOperator)record.Operator, []));
                return RequestProblems.Refused(weaker, write.Sites);
            }

            if (hold is { WhyUnfit: { } reason, MovedTo.IsEmpty: true }) return ReplicationProblems.NotCurrent(reason);
            if (record is not null && operation.Kind == OperationKind.Create)
                write.Operation = operation with { Kind = OperationKind.Update };
            if (record is null && operation.Kind != OperationKind.Delete)
            {
                var options = ReadOptions.Outline | ReadOptions.ForAgent;
                var read = await reader.GetAsync(operation, operation.Replicant.ItemPath(), options, write.Cancellation);
                write.MayAdopt = read.Response is not { Status: 404 or 410 };
                if (write.MayAdopt && (!hold.IsIntact || read.Response is null or { Status: 429 or >= 500 }))
                    return ReplicationProblems.NotCurrent($"{context.Site} cannot tell now whether it has the resource already");
            }
        }

        // The adoption may send the write as it is, and no such version exists yet.
        if (write.MayAdopt && EntityTags.VersionIn(operation.Header(OwnRevision.IfMatch)) is not null)
            return ReplicationProblems.Outdated(412);
        return write.MayAdopt ? null : await _conditions.AddAsync(write, isReplicant: record is not null);
    }
}
