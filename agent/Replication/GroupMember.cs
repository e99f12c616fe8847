using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication;

/// <summary>
/// This site as a member of a group: it proposes entries, again until they are recorded, and catches up with what a majority has
/// committed.
/// </summary>
/// <param name="founding">The group.</param>
/// <param name="parts">What groups share.</param>
/// <param name="group">The group's state, and its lock.</param>
internal sealed class GroupMember(GroupFounding founding, GroupRunnerParts parts, GuardedState group)
{
    private volatile bool _isRemoved;
    private volatile string? _whyBehind;
    private IReplicaGroup? _group;
    private Task? _caughtUp;

    /// <summary>The group; null before it is open.</summary>
    public IReplicaGroup? Group => _group ??= parts.Groups.Host.IsCompletedSuccessfully ? parts.Groups.Host.Result.Find(founding.Id) : null;

    /// <summary>Whether this site was known to be removed from the group when that was asked last.</summary>
    public bool WasRemoved => _isRemoved;

    /// <summary>Why this site has not caught up at the last try; null when it has, or has not tried.</summary>
    public string? WhyBehind => _whyBehind;

    /// <summary>Whether this site is removed from the group: then nothing that was asked of it there is carried out any more, for nobody waits for it, and nothing could be recorded.</summary>
    public bool IsRemoved() => _isRemoved |= Group?.Status.Removed.Contains(parts.Site) == true;

    // A machine is made, and may be told what to do, a moment before its group can be used.
    private async ValueTask<IReplicaGroup> GroupAsync()
    {
        await parts.Groups.Host.OrCancelled(parts.Closing);
        while (Group is null) await PauseAsync(Bounds.FollowPauseMinMs);
        return Group;
    }

    /// <summary>Reads an entry of the group's log.</summary>
    /// <exception cref="IOException">The log does not hold it any more, or cannot be read.</exception>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(long index) => await (await GroupAsync()).ReadAsync(index, parts.Closing);

    // ---- proposing ------------------------------------------------------------------------------------------------------

    /// <summary>Proposes an entry, once.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="drawsLead">Whether it counts for which site is to lead.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    /// <exception cref="GroupException">It was not recorded, or that is not known.</exception>
    public async Task ProposeAsync(GroupEntry entry, bool drawsLead, CancellationToken cancellation) =>
        await (await GroupAsync()).ProposeAsync(entry.Encode(GroupReplicas.EntriesReadBy(founding, parts)), drawsLead, cancellation);

    /// <summary>Proposes an entry that is as good as once when it comes twice: again, until it is recorded.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="isRecorded">Whether it is; asked under the group's lock.</param>
    public async Task RecordAsync(GroupEntry entry, Func<bool> isRecorded)
    {
        var bytes = entry.Encode(GroupReplicas.EntriesReadBy(founding, parts));
        for (var pause = Bounds.FollowPauseMinMs; ; pause = Math.Min(pause * 2, Bounds.FollowPauseMaxMs))
        {
            try
            {
                await (await GroupAsync()).ProposeAsync(bytes, parts.Closing);
                return;
            }
            catch (GroupException) when (!parts.Closing.IsCancellationRequested)
            {
                await PauseAsync(pause);
            }

            lock (group.Gate)
            {
                if (isRecorded()) return;
            }
        }
    }

    // ---- catching up ----------------------------------------------------------------------------------------------------

    /// <summary>Completes when all is applied here that a majority has committed by now.</summary>
    /// <exception cref="GroupException">No majority has told.</exception>
    public async Task BarrierAsync(CancellationToken cancellation) => await (await GroupAsync()).BarrierAsync(cancellation);

    /// <summary>Completes when all is applied here that a majority had committed at the first call.</summary>
    /// <remarks>After a crash, what this site has recorded may be applied a moment after what it was recorded of: from then on, what is still to do really is.</remarks>
    public Task CaughtUpAsync()
    {
        lock (group.Gate) return _caughtUp ??= CatchUpAsync();
    }

    /// <summary>It has to catch up anew. Under the group's lock.</summary>
    public void FallBehind() => _caughtUp = null;

    private async Task CatchUpAsync()
    {
        for (var pause = Bounds.FollowPauseMinMs; ; pause = Math.Min(pause * 2, Bounds.FollowPauseMaxMs))
        {
            try
            {
                await BarrierAsync(parts.Closing);
                _whyBehind = null;
                return;
            }
            catch (IOException e) when (!parts.Closing.IsCancellationRequested)
            {
                // Also a disk that is full, at a site that is alone by now: nothing is known as long as it is.
                _whyBehind = e.Message;
                await PauseAsync(pause);
            }
        }
    }

    private Task PauseAsync(int ms) => Task.Delay(TimeSpan.FromMilliseconds(ms), parts.Time, parts.Closing);
}
