using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Waits a moment for the other sites to execute the operation, so that the client's next read finds it at any of them.</summary>
internal sealed class AwaitReplicas(ReplicationContext context) : IWriteStep
{
    // A follower among five sites needs three, and a site that has just started first passes a barrier of two.
    private const int RoundTrips = 5;

    // The deletion of a collection waits once for all its members.
    public bool AppliesTo(WriteContext write) => write.Source != SiteSource.CollectionMember;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.Progress = await WaitAsync(write, write.Progress);
        return null;
    }

    /// <summary>Waits for each site that is up, whose disk and service work, and that is not held up by an earlier operation.</summary>
    public async Task<OperationView> WaitAsync(WriteContext write, OperationView operation)
    {
        if (operation.IsFinished || operation.Decision is null || write.Policy.ReplicaWaitMs is not { } policyMs) return operation;
        var awaited = context.Mesh.Sites
            .Where(site => site.IsHealthyFor(operation.Key.Service))
            .Select(site => site.Name)
            .ToHashSet();

        // At a far site an earlier operation is open for a round trip, although nothing is wrong.
        var isFar = context.IsAnyFar(operation.Sites);
        var waitMs = context.TimeoutMs(policyMs, RoundTrips, operation.Sites);
        foreach (var earlier in write.Group.BacklogOf(operation.Key).Queue.Where(queued => queued.Position < operation.Position))
        {
            var isOnItsWay = isFar && operation.AtUnixMs - earlier.AtUnixMs < waitMs && !earlier.Steps.Contains(SiteStep.InDoubt);
            if (!isOnItsWay) awaited.RemoveWhere(earlier.IsLeftAt);
        }

        using var deadline = context.DeadlineIn(waitMs);
        return await write.Group.WaitAsync(
            operation,
            now => !now.Sites.Any(site => now.StepAt(site) == SiteStep.Pending && now.IsLeftAt(site) && awaited.Contains(site)),
            deadline.Token);
    }
}
