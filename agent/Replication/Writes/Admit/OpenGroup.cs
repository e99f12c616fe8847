using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Finds the group of a known replicant, or founds the group of a new one's sites. The client's deadline starts here.</summary>
internal sealed class OpenGroup(ReplicationContext context, GroupRegistry groups) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.Request.Exchange.WatchClient();

        // A large body waits on a slow line behind those of other clients, and so does its outcome.
        var waitMs = write.Operation.Body.Length > Bounds.SmallWriteSizeMax && context.IsAnyFar(write.Sites)
            ? Bounds.OperationWaitMaxMs + Bounds.LinkAllowanceMaxMs
            : context.TimeoutMs(Bounds.OperationWaitMaxMs, LinkDelays.GroupRoundTrips, write.Sites);
        write.StartDeadline(context.DeadlineIn(waitMs, context.Disk.Stalled), waitMs);
        write.Group = write.Replicant is not { } record ? await write.Policy.Protocol.OpenAsync(write.Sites, write.Cancellation)
            : groups.Find(record.Group) is { IsReady: true } group ? group
            : throw new GroupException(
                GroupError.NotFounded,
                $"{context.Site} has lost its data of the group of {record.Key.MetaId}, and has not recovered them from another site yet. "
                + "Retry later");

        // The group would refuse the entry, but the steps before it would take an old agent's refusals for failures of its site.
        if (write.Request.User is { } user && UserNames.IsWide(user.Name, user.Groups)
            && write.Group.MembersLacking(PeerFeature.WideUsers) is { Length: > 0 } old)
            return ReplicationProblems.UpgradeFirst(UserNames.UpgradeFirst(string.Join(" and ", old)));

        // A write that names no sites is for the replicas that there are.
        if (!write.NamesSites && write.Operation.Kind != OperationKind.Create)
        {
            if (write.Replicant is not { Key: var key } || write.Group.RemainingSites.Contains(context.Site)) return null;
            throw new GroupException(
                GroupError.NotFounded,
                $"{context.Site} was removed from group {write.Group.Id}. To add it again, run {key.Advice("add-site", context.Site)} at "
                + "another site of the group. To keep the replica as a local resource, "
                + $"run {key.Advice("remove-site", context.Site, "--keep-replica")} here");
        }

        foreach (var (site, reason) in await write.Group.ReadmitAsync(write.Cancellation))
        {
            var text = ReplicationProblems.StaysRemoved(site, write.Group.Sites, reason);
            if (site == context.Site) throw new GroupException(GroupError.NotMember, text);
            write.Warn($"left out: {text}");
        }

        return null;
    }
}
