using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Compares a fleet's resources with their edition, which is their desired state. No other site has a say in that.</summary>
internal interface IEditionComparer
{
    /// <summary>The step that reads the fleets' workloads.</summary>
    IStandingStep WorkloadStep { get; }

    /// <summary>Takes an observation of a resource, and compares the resource if it is suspect or has a finding.</summary>
    void Notice(ReplicantRecord record, bool isSuspect);
}
