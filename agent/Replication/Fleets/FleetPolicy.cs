using Cheops.Agent.Replication.Differences;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Enter;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>The policy of a fleet's resources: a write concerns the author's service alone, and no group orders it.</summary>
/// <remarks>The pipeline asks the protocol only how busy this site is.</remarks>
internal sealed class FleetPolicy(
    string site, IReplicationProtocol protocol, FleetRouting routing, FleetAdmission admission, CommitToFleet commit)
    : OperatorPolicy(ReplicationOperator.Fleet, protocol)
{
    public override int? ReplicaWaitMs => null;

    public override WritePhases PhasesFrom(WritePhases common) => common
        .Only(Phase.Sites)
        .Only(Phase.Route, typeof(ClassifyRequest), typeof(RefuseMovesAndLocks))
        .Before<ClassifyRequest>(routing)
        .With(Phase.Route, admission)
        .Only(Phase.RouteDryRun).With(Phase.RouteDryRun, new FleetRouting.DryRun(site))
        .Only(Phase.Place, typeof(OnlyWrites))
        .Only(Phase.Content)
        .Only(Phase.Enter, typeof(RefuseByProfile)).With(Phase.Enter, new DeletionOptions())
        .Only(Phase.Admit, typeof(CommonWrites))
        .Only(Phase.Commit).With(Phase.Commit, commit)
        .Only(Phase.Report);
}
