using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Agent.Replication.Writes.Screen;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Merging;

/// <summary>The policy of <c>&amp;~</c>: a write asks no other site, and waits for none.</summary>
internal sealed class MergePolicy(ReplicationContext context, MergeProtocol protocol, TokenUsers? tokens)
    : OperatorPolicy(ReplicationOperator.Mergeable, protocol)
{
    private const string NeedsAreAwaited = "no other site is asked. One that lacks a dependency fails the change, and retries it later";

    private readonly ControllerRouting _controllers = new(context.Site, protocol);

    public override int? ReplicaWaitMs => null;

    public override bool GuessesActions => true;

    public override IWriteStep? Rules { get; } = tokens is null ? null : new NameAuthor(context, tokens);

    public override WritePhases PhasesFrom(WritePhases common) => common
        .Before<ForwardToMember>(new RefuseVerbatim())
        .Before<ForwardToMember>(_controllers)

        // A create with a default scope has no phase Route.
        .With(Phase.Screen, new RefuseVerbatim(), new RefuseOrdered())
        .Without<BlockedSiteRouting>("each site decides its own writes, so a site that is stuck delays no other")
        .Varying<RefuseUntranslatedIds>(
            static step => step.SendingResultOf(static write => write is { Kind: OperationKind.Update, Method: "PUT" or "PATCH" }),
            "other sites get the fields that a change has set, as a read shows them")
        .Without<LookUpNeeds>(NeedsAreAwaited)
        .Without<AwaitNeedsOfItem>(NeedsAreAwaited)
        .Without<AwaitNeedsOfOthers>(NeedsAreAwaited)
        .Without<ChooseOptimism>("there is no preflight to send beside the proposal")
        .Without<PreflightReferences>("no other site is asked. Each compares the recorded references before it executes the change")
        .Without<PreflightCreate>("no other site is asked. Each looks for a resource of that name before it executes the create")
        .Without<NoOpWriteFilter>("the filter asks other sites, and the merge record leaves out what changes nothing")
        .Without<AwaitReplicas>("the client waits for no other site")
        .Narrowing<AdoptExisting>(
            static write => write.Plan.Replicant is null, "only a write that makes a replicant of an existing resource asks other sites");

    public override ValueTask WakeAsync(IMesh mesh, ImmutableArray<string> sites) => default;

    /// <summary>Only a site whose key was never heard is woken.</summary>
    public override ValueTask AwaitKeysAsync(
        IMesh mesh, SealedCredentials credentials, PlannedRequest request, ImmutableArray<string> sites) =>
        mesh.WakeAllAsync(sites.RemoveAll(credentials.HasKeyOf));
}
