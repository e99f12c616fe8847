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
        if (notes.FindingOn(write.Replicant!) is not { } known) return default;
        var isWhole = write.Operation.Method == "PUT" && write.Operation.IsDeclarative();
        if (known.Among(site => MayBeWrong(site, write.Progress.StepAt(site))) is { } finding)
            write.Warn($"at the last check, {finding.WarningFor(write.Replicant!.Key)}");
        return default;

        // A PUT names all fields, so its own effect has shown whether a replica still differs.
        bool MayBeWrong(string site, SiteStep step) =>
            step == SiteStep.Pending || (step == SiteStep.Applied && (!isWhole || known.Missing.Contains(site)));
    }
}
