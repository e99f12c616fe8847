using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Refuses a change of operator unless a comparison shows a replicant's replicas equal.</summary>
internal sealed class ReplicaEquality(ReplicationContext context, ReplicaChecks checks)
{
    private const string Force = "To accept the replicas as they are, use --force (force=1)";

    /// <param name="record">The replicant. No site has a change of it left, or accepts one.</param>
    /// <param name="sites">Its sites that are not removed.</param>
    /// <exception cref="CommandException">A replica differs, is gone, or cannot be compared.</exception>
    public async Task RequireAsync(ReplicantRecord record, ImmutableArray<string> sites)
    {
        using var deadline = context.GroupDeadlineIn(Bounds.HandoverTimeMaxMs);
        if (await checks.CheckAsync([record], deadline.Token, withData: true) is not { Results: [var result] })
            throw new CommandException(409, $"the replicas were not compared in time. Run {record.Key.Advice("check")}. {Force}");

        // Every operator knows a site that has no replica on record, and serves nothing from it.
        var found = result.Sites.RemoveAll(check => !sites.Contains(check.Site) || !record.LocalIds.ContainsKey(check.Site));
        if (found.FirstOrDefault(static check => check.IsWrong) is { } wrong)
        {
            var how = wrong.State == ReplicaState.Missing ? "is missing" : $"differs from the one at {context.Site}";
            throw new CommandException(
                409,
                $"the replica at {wrong.Site} {how} ({wrong.Detail}). "
                + $"Run {record.Key.Advice("repair")} at a site whose replica is right, then retry. {Force}");
        }

        if (found.FirstOrDefault(static check => check.State is not (ReplicaState.Same or ReplicaState.Unconfirmed)) is { } unknown)
            throw new CommandException(409, $"the replica at {unknown.Site} cannot be compared ({unknown.Detail}). Retry later. {Force}");
    }
}
