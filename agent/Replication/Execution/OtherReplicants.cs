using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Finds the replicant of another group that has a create's name at this site. A resource may be deleted and then created with other sites
/// or another operator. No log orders the two groups, so a site that lags gets their operations in any order.
/// </summary>
internal sealed class OtherReplicants(ReplicationContext context, GroupRegistry groups, ResourceIndex index)
{
    /// <summary>Most names of which it is remembered which group has begun to create them.</summary>
    private const int BegunMax = 1_024;

    private readonly ExpiringMap<ReplicantKey, GroupId> _begun =
        new(BegunMax, TimeSpan.FromMilliseconds(Bounds.FollowRefusedMs), context.Time);
    private readonly Lock _gate = new();

    /// <summary>Why a create fails whose name stays another replicant's.</summary>
    public string Reason => $"the resource of that name at {context.Site} is replicated with other sites, or with another operator";

    /// <summary>The replicant whose replica has a create's name here; null for none.</summary>
    public ReplicantRecord? HolderOf(GroupId group, OperationView create) =>
        index.Find(create.Key) is { } other && other.Group != group && other.CreatedBy != create.Makes
        && other.LocalIds.ContainsKey(context.Site) && index.Handovers.Find(create.Key) is null
            ? other
            : null;

    /// <summary>Whether a create waits for the deletion of its name's holder. That deletion may still be on its way here.</summary>
    public bool Awaits(ReplicantRecord holder, RetryState retry)
    {
        var isLeaving = holder.IsTerminating || groups.Find(holder.Group)?.BacklogOf(holder.Key).Queue
            .Any(operation => operation.Kind == OperationKind.Delete && operation.IsOpenAt(context.Site)) == true;
        return context.Time.GetElapsedTime(retry.StartedAt).TotalMilliseconds < (isLeaving ? Bounds.FollowRefusedMs : Bounds.FollowFreshMs);
    }

    /// <summary>Begins a create, unless another group's create of that name is under way. The index shows only finished ones.</summary>
    public bool TryBegin(GroupId group, ReplicantKey key)
    {
        lock (_gate)
        {
            if (_begun.TryGet(key, out var other) && other != group && groups.Find(other)?.BacklogOf(key).IsAwaitedAt(context.Site) == true)
                return false;
            _begun.Set(key, group);
            return true;
        }
    }
}
