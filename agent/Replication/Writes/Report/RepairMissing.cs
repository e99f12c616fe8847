using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>
/// After an accepted change, gives a copy to each site that has reported that it has no replica. It does so only for a declarative write
/// whose scope names the sites: its client has asked for the resource to be at all of them.
/// </summary>
internal sealed class RepairMissing(ScopedRepair repair, AwaitReplicas replicas) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { IsAccepted: true, Operation.Kind: OperationKind.Update, NamesSites: true }
        && write.Progress.Sites.Any(site => IsMissingAt(site, write)) && write.Operation.IsDeclarative();

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        try
        {
            var result = await repair.RunAsync(write, write.Group);
            if (result.Problem is { } problem) return write.Result with { RepairWarning = problem.Detail };
            return result.Copy is { } id && write.Group.Find(id) is { } copy
                ? write.Result with { Copy = await replicas.WaitAsync(write, copy) }
                : null;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The change itself is done, so the client must not get an error.
            return write.Result with { RepairWarning = $"the sites that have lost their replica do not get a new one now: {e.Message}" };
        }
    }

    private static bool IsMissingAt(string site, WriteContext write) => !write.Operation.TiesAt(site)
        && write.Progress.StepAt(site) == SiteStep.Skipped && write.Progress.ResultAt(site)?.Status == ServiceResult.NoReplica;
}
