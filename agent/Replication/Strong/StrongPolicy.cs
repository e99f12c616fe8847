using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Route;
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
    private readonly IMesh _mesh = context.Mesh;

    public override bool MayChangeAlone => false;

    public override string WarningBelowOtherProtocol =>
        "this '&&' request is not ordered with the changes of the '&~' replicant above its path. If it is an action on that replicant, "
        + "the replicas may differ now. Run 'cheops replicants check', and send actions with '&~'";

    public override IWriteStep Rules { get; } = new StrongRules(context, replicas, reader);

    public override WritePhases PhasesFrom(WritePhases common) => common
        .Before<ForwardToMember>(new CurrentReplicaRouting(context.Site, replicas, _mesh))
        .Before<SiteLocalResource>(new HoldForDryRun(replicas))
        .Replacing(new RefuseOtherSitesCondition(context, replicas.IsUnfitAt), "a client of an unfit replica has read at another site")
        .Without<ChooseOptimism>("the preflight recognizes only optimistic operations of '&', so the other sites are asked first")
        .Without<NoOpWriteFilter>("the filter would send a write to the service outside the group's order");

    public override string WhyNoOwnFields(ReplicantKey key) =>
        $"{key.MetaId} behaves as one copy (&&). Run {key.Advice("mode", "&")} to let its replicas differ";

    public override BufferedResponse Present(BufferedResponse response, Submission submission)
    {
        var (operation, own) = (submission.Operation, response.Header("ETag"));
        if (operation.Decision != Decision.Accepted || operation.Kind == OperationKind.Delete) return response;
        var tag = EntityTags.For(own, ExpectedVersion.VersionOf(submission.Group.Id, operation.Position));
        return response with { Headers = HeaderLines.With(response.Headers.Span, "ETag", tag) };
    }
}
