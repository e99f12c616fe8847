using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Commit;
using Cheops.Agent.Replication.Writes.Content;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Enter;
using Cheops.Agent.Replication.Writes.Place;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Agent.Replication.Writes.Screen;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>The policy of a fleet's resources: a write concerns the author's service alone, and no group orders it.</summary>
/// <remarks>The pipeline asks the protocol only how busy this site is.</remarks>
internal sealed class FleetPolicy(
    string site, IReplicationProtocol protocol, FleetRecords records, FleetAdmission admission, RefuseLargeDocument size,
    CommitToFleet commit, RecordListValues listValues)
    : OperatorPolicy(ReplicationOperator.Fleet, protocol)
{
    private const string AuthorAlone = "only the author takes a fleet's writes, so no other site can decide one";
    private const string NoGroup = "no group orders a fleet's writes: CommitToFleet takes them one at a time";
    private const string NoRequestTravels = "followers get what a read shows at the author, and never the client's request";
    private const string FollowersReport = "the author asks no follower. One that refuses, lags or differs says so in its wave";
    private const string FollowersAdopt = "each follower compares its own resource of that name, and adopts it or fails (Adoption)";
    private const string ScopeNeeded = "a create without the fleet's scope is the site's own, also after a deletion";
    private const string RunsInEditions = "an edition marks its runs, and each follower waits for them (FollowPlan)";
    private const string ContainersStay = "a follower uses its own container as it is, and never deletes one";

    public override int? ReplicaWaitMs => null;

    public override bool HasUnlistedSites => true;

    public override WritePhases PhasesFrom(WritePhases common) => common
        .Before<ForwardToMember>(new FleetRouting(site, records))
        .Before<Uploads>(admission)
        .Without<Uploads>("FleetAdmission refuses uploads")
        .Without<ContainerRouting>(AuthorAlone)
        .Without<BlockedSiteRouting>(AuthorAlone)
        .Without<MissingReplicaRouting>(AuthorAlone)
        .With(Phase.RouteDryRun, admission)

        .Without<RequireUserName>("FleetAdmission requires the user's name for every write that has a credential")
        .Without<RefuseSiteToken>("an edition holds no credential, and FleetAdmission requires the user's name instead")
        .Varying<RefuseUntranslatedIds>(static step => step.SendingResultOf(static _ => true), NoRequestTravels)
        .Without<VerbatimWrites>("FleetAdmission refuses a resource that is stored byte for byte")
        .Without<RefuseProbedContent>(FollowersReport)
        .With(Phase.Content, size)

        .Before<AwaitHandover>(new RequireFleetScope(records))
        .Without<AwaitHandover>("a fleet's resource is never handed over, and AuthorWrites refuses the path of another replicant")
        .With(Phase.Enter, new DeletionOptions())

        .Without<BringNeeds>("an edition brings a resource's containers along, and orders it after its dependencies (ContentCapture)")
        .Without<LookUpNeeds>(FollowersReport)
        .Without<AwaitNeedsOfItem>(FollowersReport)
        .Without<AwaitNeedsOfOthers>(FollowersReport)
        .Without<OpenGroup>(NoGroup)
        .Without<RefuseOtherSitesCondition>(AuthorAlone)
        .Before<WarnOfBindings>(new WarnOfUnsharedScope())
        .Without<WarnOfBindings>("no follower gets the scope, and WarnOfUnsharedScope says so")
        .Without<RefuseUnfitRevision>(NoRequestTravels)
        .Without<RecordRevision>(NoRequestTravels)
        .Replacing(listValues, NoRequestTravels)
        .Without<ChooseOptimism>(NoGroup)
        .Without<RecordReferences>("the copy in the edition records what its numbers name (ReplicaCopier)")
        .Without<PreflightReferences>(FollowersReport)
        .Without<PreflightCreate>(FollowersReport)
        .Without<ReadOwnName>(FollowersAdopt)
        .Without<AdoptExisting>(FollowersAdopt)
        .Without<AdoptEqual>(FollowersAdopt)
        .Without<CheckReplica>("the executor checks the replica's identity at each site, and a follower deletes only what it holds")
        .Without<WarnOfContainersAbove>(ContainersStay)
        .Without<NoOpWriteFilter>("a write that changes nothing leaves the draft as it is")
        .Without<ReadDeletedName>(ScopeNeeded)

        .Without<RecordRuns>(RunsInEditions)
        .Before<Submit>(commit)
        .Without<Submit>(NoGroup)
        .Without<StopIfObjected>(NoGroup)

        .Without<TrackDeletions>(ScopeNeeded)
        .Without<WarnOfConflict>("only NoOpWriteFilter finds such conflicts. A follower counts its own repairs (DriftWatch)")
        .Without<FinishAdoption>(FollowersAdopt)
        .Without<AwaitReplicas>("followers take an edition in waves, and CommitToFleet says so")
        .Without<WarnOfEarlierChanges>(FollowersReport)
        .Without<NoteRuns>(RunsInEditions)
        .Without<WarnOfRuns>(RunsInEditions)
        .Without<WarnOfContainer>(ContainersStay)
        .Without<WarnOfOtherTenant>("AuthorWrites keeps such a resource out of the edition, and the client gets an error")
        .Without<WarnOfFinding>(FollowersReport)
        .Without<FailForLackingContent>(FollowersReport)
        .Without<HastenRetries>("a follower retries by itself, and at each new edition")
        .Without<RepairMissing>("a follower creates what it lacks at each new edition")
        .Without<ChangeOwnResource>("AuthorWrites creates a lost resource anew, and RequireFleetScope refuses any other scope");
}
