using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Tells the client that its change counts as accepted although its task was not seen to end.</summary>
internal sealed class WarnOfOpenTask : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write.IsAccepted && (DeclaredResults.HasOpenTask(write.Response) || IsOpenAtAnotherSite(write));

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.Warn(
            $"{ReplicaWarnings.NameOf(write.Progress.Key)}: its task may still fail at any site, "
            + "since the user may not read tasks or the task has run for an hour. Run 'cheops replicants check' to see the result");
        return default;
    }

    // A task that has ended turns its 202 into a 200.
    private static bool IsOpenAtAnotherSite(WriteContext write) =>
        write is { Shape.Resource.Task: not null, Response.Status: not 202 }
        && write.Progress.Sites.Any(site => write.Progress.ResultAt(site) is { Status: 202 });
}
