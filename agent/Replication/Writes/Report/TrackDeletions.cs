using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Place;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Adds an accepted deletion to the <see cref="RecentDeletions"/>, and removes the one that a create has replaced.</summary>
internal sealed class TrackDeletions(RecentDeletions deletions) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsAccepted && (write.IsDeletion || !write.IsPlanned);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Operation;
        if (write.IsDeletion) deletions.Add(operation.Replicant, write.NameAddress, new(write.Group.Sites, operation.Operator));
        else deletions.Remove(operation.Replicant, write.NameAddress);
        return default;
    }
}
