using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Tells the client that its change counts as accepted although its task was not seen to end.</summary>
internal sealed class WarnOfOpenTask : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsAccepted && DeclaredResults.HasOpenTask(write.Result.Submission.Response);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.Warn($"{ReplicaWarnings.NameOf(write.Progress.Key)}: its task may still fail at any site, since the user may not read "
            + "tasks or it has run for an hour; 'cheops replicants check' shows the result");
        return default;
    }
}
