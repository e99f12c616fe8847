using Cheops.Agent.Interception;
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

/// <summary>
/// The policy of a replicant that behaves as one copy (<c>&amp;&amp;</c>). Its changes are ordered as those of <c>&amp;</c>. But only a
/// current replica decides one, and nothing is concluded from a replica outside that order. <see cref="StrongCalls"/> has the reads.
/// </summary>
internal sealed class StrongPolicy(
    ReplicationContext context, IReplicationProtocol protocol, CurrentReplicas replicas, ReplicaReader reader)
    : OperatorPolicy(ReplicationOperator.Strong, protocol)
{
    private readonly StrongConditions _conditions = new(context, replicas, reader);

    public override bool MayChangeAlone => false;

    /// <summary>A site whose replica is not current hands the write on, unless another of its sites has handed it here.</summary>
    public override WriteOutcome? Route(WriteContext write)
    {
        var request = write.Request;
        if (write.Replicant is not { } record || Protocol.Find(record.Group)?.WhyUnfit(record.Key, context.Site) is null) return null;
        if (request.Exchange.Origin.Link is { } link && write.Sites.Contains(link.FromSite)) return null;
        if (RequestShape.Of(request, write.Plan.Replicant).Shape?.Kind is null || request.Profile.IsOfSite(request.User?.Name)) return null;
        if (replicas.Others(record.Key, write.Sites) is not [var other, ..]) return null;
        replicas.PrepareForOthers(request);
        return new WriteOutcome.Forward(other);
    }

    public override async ValueTask<WriteOutcome?> BeforeLocalAsync(WriteContext write)
    {
        if (write.Replicant is not { } record) return null;
        var hold = write.Hold = await replicas.HoldAsync(record.Key, write.Sites);
        return hold.WhyUnfit is { } reason ? ReplicationProblems.NotCurrent(reason) : null;
    }

    public override async ValueTask<WriteOutcome?> AdmitAsync(WriteContext write)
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
                    return ReplicationProblems.NotCurrent($"whether {context.Site} has it already cannot be told now");
            }
        }

        // The adoption may send the write as it is, and no such version exists yet.
        if (write.MayAdopt && EntityTags.VersionIn(operation.Header(OwnRevision.IfMatch)) is not null)
            return ReplicationProblems.Outdated(412);
        return write.MayAdopt ? null : await _conditions.AddAsync(write, isReplicant: record is not null);
    }

    /// <summary>The filter would send the write to the service outside the group's order.</summary>
    public override bool MayFilterNoOp(WriteContext write) => false;

    public override BufferedResponse Present(BufferedResponse response, Submission submission)
    {
        var (operation, own) = (submission.Operation, response.Header("ETag"));
        if (operation.Decision != Decision.Accepted || operation.Kind == OperationKind.Delete) return response;
        var tag = EntityTags.For(own, ExpectedVersion.VersionOf(submission.Group.Id, operation.Position));
        return response with { Headers = HeaderLines.With(response.Headers.Span, "ETag", tag) };
    }
}
