using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Warns a client that keeps repeating a change which another writer keeps reverting.</summary>
internal sealed class WarnOfConflict(WriteConflictDetector conflicts) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.RepeatsRevertedChange;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        if (conflicts.NoteReverted(write.Progress.Key) is { } conflict) write.Warn(conflict.Summary);
        return default;
    }
}
