using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Enter;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Merging;

/// <summary>The policy of <c>&amp;~</c>: a write asks no other site, and waits for none.</summary>
internal sealed class MergePolicy(ReplicationContext context, MergeProtocol protocol, TokenUsers? tokens)
    : OperatorPolicy(ReplicationOperator.Mergeable, protocol)
{
    private readonly ControllerRouting _controllers = new(context.Site, protocol);

    public override int? ReplicaWaitMs => null;

    public override bool GuessesActions => true;

    public override IWriteStep? Rules { get; } = tokens is null ? null : new NameAuthor(context, tokens);

    public override WritePhases PhasesFrom(WritePhases common) => common
        .Before<ForwardToMember>(new RefuseVerbatim())
        .Before<ForwardToMember>(_controllers)
        .Before<RefuseByProfile>(new RefuseOrdered())
        .Without<BlockedSiteRouting>()
        .Without<LookUpNeeds>()
        .Without<ChooseOptimism>()
        .Without<AwaitNeedsOfItem>()
        .Without<PreflightReferences>()
        .Without<NoOpWriteFilter>()
        .Without<PreflightCreate>()
        .Without<AwaitNeedsOfOthers>()
        .Without<AwaitReplicas>()

        // Only a write that makes a replicant of an existing resource asks the other sites.
        .Narrowing<AdoptExisting>(static write => write.Plan.Replicant is null);

    public override ValueTask WakeAsync(IMesh mesh, ImmutableArray<string> sites) => default;

    /// <summary>Only a site whose key was never heard is woken.</summary>
    public override ValueTask AwaitKeysAsync(
        IMesh mesh, SealedCredentials credentials, PlannedRequest request, ImmutableArray<string> sites) =>
        mesh.WakeAllAsync(sites.RemoveAll(credentials.HasKeyOf));
}
