using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Settings;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>What <see cref="SiteChecking"/> is composed of.</summary>
internal sealed class CheckingParts
{
    public required ReplicationContext Context { get; init; }

    public required GroupRegistry Groups { get; init; }

    public required ResourceIndex Index { get; init; }

    public required LocalInstance Instance { get; init; }

    public required LocalObserver Observer { get; init; }

    public required ReplicaProbe Probe { get; init; }

    public required VerdictCalls VerdictCalls { get; init; }

    public required ReplicaJudge Judge { get; init; }

    public required FullComparison Comparison { get; init; }

    public required ReplicaChecks Checks { get; init; }

    public required RecentChanges Recent { get; init; }

    public required RepairOutcomes Outcomes { get; init; }

    public required RunningCreates Creates { get; init; }

    public required WriteReach Reach { get; init; }

    public required IEditionComparer Editions { get; init; }

    /// <summary>Has another site write its own values again, and says whether its replica has them now.</summary>
    public required Func<ReplicantRecord, string, Task<bool>> RestoreOwnValuesAt { get; init; }

    /// <summary>Has all sites execute their shares of a divided replicant.</summary>
    public required Func<ReplicantRecord, Task> RestoreShare { get; init; }

    /// <summary>The steps for operations that a service has refused.</summary>
    public required IStandingStep[] RefusalSteps { get; init; }

    public required Func<string, DriftMode> DriftOf { get; init; }
}
