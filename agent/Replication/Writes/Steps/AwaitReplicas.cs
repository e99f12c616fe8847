using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Steps;

/// <summary>Waits a moment for the other sites to execute the operation, so that the client's next read finds it at any of them.</summary>
internal sealed class AwaitReplicas(ReplicationContext context) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.Progress = await WaitAsync(write, write.Progress);
        return null;
    }

    /// <summary>Waits for each site that is up, whose service responds, and that has no earlier operation on the replicant.</summary>
    public async Task<OperationView> WaitAsync(WriteContext write, OperationView operation)
    {
        if (operation.IsFinished || operation.Decision is null || write.Policy.IsLocalFirst) return operation;
        var awaited = context.Mesh.Sites
            .Where(site => site.State == SiteState.Up && !site.Troubles.ContainsKey(operation.Key.Service))
            .Select(site => site.Name)
            .ToHashSet();
        foreach (var earlier in write.Group.BacklogOf(operation.Key).Queue.Where(queued => queued.Position < operation.Position))
            awaited.RemoveWhere(earlier.IsOpenAt);

        using var deadline = context.DeadlineIn(write.Policy.ReplicaWaitMs);
        return await write.Group.WaitAsync(
            operation, now => !now.Sites.Any(site => now.StepAt(site) == SiteStep.Pending && awaited.Contains(site)), deadline.Token);
    }
}
