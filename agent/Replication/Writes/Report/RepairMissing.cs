using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>
/// After an accepted change, gives a copy to each site that has reported that it has no replica. It does so only for a declarative write
/// whose scope names the sites: its client has asked for the resource to be at all of them.
/// </summary>
internal sealed class RepairMissing(ScopedRepair repair, FailedReplicaRetrier retrier, AwaitReplicas replicas) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var change = write.Progress;
        retrier.Hasten(write.Group.Id, change.Key);
        var isMissing = change.Sites.Any(site => !write.Operation.TiesAt(site)
            && change.StepAt(site) == SiteStep.Skipped && change.ResultAt(site)?.Status == ServiceResult.NoReplica);
        if (!isMissing || !write.NamesSites || !write.Operation.IsDeclarative()) return null;
        try
        {
            var result = await repair.RunAsync(write, write.Group);
            if (result.Problem is { } problem)
                write.Result = write.Result with { RepairWarning = problem.Detail };
            else if (result.Copy is { } id && write.Group.Find(id) is { } copy)
                write.Result = write.Result with { Copy = await replicas.WaitAsync(write, copy) };
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The change itself is done, so the client must not get an error.
            write.Result = write.Result with { RepairWarning = $"the sites that have lost it do not get it anew now: {e.Message}" };
        }

        return null;
    }
}
