using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Strong;

/// <summary>Finds a replica that has every change which any client was told of: this site's after a barrier, or another site's.</summary>
internal sealed class CurrentReplicas(ReplicationContext context, IOrderedProtocol protocol, ResourceIndex index, IdTranslation translation)
{
    /// <summary>How long a read under <c>&amp;&amp;</c> waits for a majority and for earlier operations.</summary>
    private const int StrongReadWaitMaxMs = 12_000;

    /// <summary>Passes the barrier of a replicant's group, and holds its replica. It follows moves among this site's groups.</summary>
    /// <param name="key">The replicant, which need not exist.</param>
    /// <param name="sites">Its sites, as far as the caller knows.</param>
    /// <exception cref="GroupException">There is no majority, or it has taken too long.</exception>
    public async Task<ReplicaHold> HoldAsync(ReplicantKey key, ImmutableArray<string> sites)
    {
        // A site that cannot append to its log would never pass the barrier.
        if (context.Disk.State is not DiskState.Working and var disk
            && context.Mesh.Sites.Any(site => site is { IsSelf: false, IsUpAndWritable: true } && sites.Contains(site.Name)))
        {
            return new() { WhyUnfit = $"the disk of {context.Site} {disk.Predicate()}" };
        }

        using var deadline = context.GroupDeadlineIn(StrongReadWaitMaxMs, context.Closing);
        try
        {
            for (var hops = 0; ; hops++)
            {
                var group = await protocol.OpenAsync(sites, deadline.Token);
                if (!group.RemainingSites.Contains(context.Site))
                    return new() { WhyUnfit = $"{context.Site} was removed from the resource's group" };
                await group.BarrierAsync(deadline.Token);
                var hold = await group.HoldAsync(key, deadline.Token);
                if (hold.MovedTo.IsEmpty) return hold;
                hold.Dispose();
                if (!hold.IsMoving && !hold.MovedTo.Contains(context.Site))
                    return new() { WhyUnfit = $"the resource has moved from {context.Site} to other sites", MovedTo = hold.MovedTo };
                if (!hold.IsMoving) sites = hold.MovedTo;
                if (hold.IsMoving || hops > Bounds.MoveMarksKept)
                    await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), context.Time, deadline.Token);
            }
        }
        catch (OperationCanceledException)
        {
            throw new GroupException(
                GroupError.NoMajority,
                $"no quorum responded within {StrongReadWaitMaxMs / 1000} s, or an earlier change or a move has not finished");
        }
    }

    /// <summary>Whether this site's disk is slow, and that of another with a replica is not. Each earlier change costs syncs.</summary>
    public bool IsSlowerThanAnother(ReplicantKey key, ImmutableArray<string> sites) =>
        context.Mesh.Sites.Named(context.Site) is { HasSlowDisk: true } && Others(key, sites).Exists(site =>
            context.Mesh.Sites.Named(site) is { HasSlowDisk: false } other && other.IsHealthyFor(key.Service));

    /// <summary>Holds a replica at the place that its group has reached here, without a barrier; null for an unknown group.</summary>
    public async Task<ReplicaHold?> HoldAsKnownAsync(GroupId group, ReplicantKey key, CancellationToken cancellation) =>
        protocol.Find(group) is { } known ? await known.HoldAsync(key, cancellation) : null;

    /// <summary>Whether a site's replica may differ from what the operations so far have made.</summary>
    public bool IsUnfitAt(ReplicantRecord record, string site) => protocol.Find(record.Group)?.WhyUnfit(record.Key, site) is not null;

    /// <summary>The other sites that may have a current replica, nearest first.</summary>
    public List<string> Others(ReplicantKey key, ImmutableArray<string> sites)
    {
        var (group, others) = (protocol.Find(GroupId.Of(sites.AsSpan())), new List<string>());
        foreach (var site in context.Mesh.Sites.NearestFirst().OrderBy(site => !site.IsHealthyFor(key.Service)))
        {
            if (site is { IsSelf: false, State: SiteState.Up } && sites.Contains(site.Name) && group?.WhyUnfit(key, site.Name) is null)
                others.Add(site.Name);
        }

        return others;
    }

    /// <summary>The replicant that a request's path names, also where this site has lost its replica; null for none.</summary>
    public ReplicantRecord? Find(in PlannedRequest request) => index.Find(request.Service, request.Exchange.ResourcePath)?.Record
        ?? index.FindMissingHere(request.Service, request.Exchange.ResourcePath);

    /// <inheritdoc cref="ForwardedPaths.PrepareForOthers"/>
    public void PrepareForOthers(in PlannedRequest request) => translation.PrepareForOthers(request);
}
