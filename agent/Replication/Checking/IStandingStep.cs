using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A step of the <see cref="Reconciler"/> that stored state calls for, so that no restart loses it.</summary>
internal interface IStandingStep
{
    ReconcileStep Step { get; }

    /// <summary>The replicants that need it now. It is asked in each heartbeat, and asks no service.</summary>
    /// <param name="queued">Those for which it waits or runs.</param>
    IEnumerable<ReplicantKey> Wanted(List<ReplicantKey> queued);

    Task<WorkResult> RunAsync(ReplicantKey key);
}
