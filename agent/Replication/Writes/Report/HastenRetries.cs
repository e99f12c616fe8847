using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>After an accepted change, has the sites that have refused earlier ones asked again soon.</summary>
internal sealed class HastenRetries(Reconciler reconciler) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsAccepted && write.Operation.Kind == OperationKind.Update;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        reconciler.Hasten(ReconcileStep.RetryRefused, write.Progress.Key);
        return default;
    }
}
