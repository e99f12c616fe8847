using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Tells the client of a change that replicas were known to be missing or different. A change need not end that.</summary>
internal sealed class WarnOfFinding(ReplicaNotes notes) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { IsAccepted: true, Operation.Kind: OperationKind.Update, Replicant: not null };

    // A site that has failed or left out an operation has a warning of its own.
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var known = notes.FindingOn(write.Replicant!);
        if (known?.Among(site => write.Progress.StepAt(site) is SiteStep.Applied or SiteStep.Pending) is { } finding)
            write.Warn($"at the last look, {finding.WarningFor(write.Replicant!.Key)}");
        return default;
    }
}
