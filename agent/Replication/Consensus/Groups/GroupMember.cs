using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>This site's membership in a Raft group: it proposes entries, and catches up with what a quorum has committed.</summary>
/// <remarks>An entry is written in the lowest version that says all of it, and never in one that a member does not read.</remarks>
internal sealed class GroupMember(GroupFounding founding, GroupRunnerParts parts, GuardedState group)
{
    private static readonly Backoff Retries = new(Bounds.FollowPauseMinMs, Bounds.FollowPauseMaxMs);

    private volatile bool _isRemoved;
    private volatile string? _whyBehind;
    private IReplicaGroup? _group;
    private Task? _caughtUp;
    private bool _hasFallenBehind;

    /// <summary>The Raft group; null before it is open.</summary>
    public IReplicaGroup? Group => _group ??= parts.Groups.Host.IsCompletedSuccessfully ? parts.Groups.Host.Result.Find(founding.Id) : null;

    public EntrySeals Seals { get; } = new(founding, parts);

    /// <summary>Whether <see cref="IsRemoved"/> has found this site removed, and the site has not come back.</summary>
    public bool WasRemoved => _isRemoved && IsRemoved();

    /// <summary>The index up to which entries were applied when this site last caught up.</summary>
    public long CaughtUpAt { get; private set; }

    /// <summary>Why the last attempt to catch up failed; null when it succeeded, or there was none.</summary>
    public string? WhyBehind => _whyBehind;

    /// <summary>Whether this site is removed from the group.</summary>
    /// <remarks>A removed site executes none of the group's operations: no site waits for them, and it could record no result.</remarks>
    public bool IsRemoved() => _isRemoved = Group?.Removed.Contains(parts.Site) == true;

    // Raft makes a state machine, and may apply entries to it, a moment before the group can be used.
    private async Task<IReplicaGroup> GroupAsync()
    {
        await parts.Groups.Host.OrCancelled(parts.Closing);
        while (Group is null) await PauseAsync(Bounds.FollowPauseMinMs);
        return Group;
    }

    /// <summary>Reads an entry of the group's log.</summary>
    /// <exception cref="IOException">The log does not hold it any more, or cannot be read.</exception>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(long index) => await (await GroupAsync()).ReadAsync(index, parts.Closing);

    // ---- proposing ----

    /// <summary>Proposes an entry once. With <paramref name="drawsLead"/>, it counts in the choice of the site that is to lead.</summary>
    /// <exception cref="GroupException">The entry is not recorded, or not known to be.</exception>
    public async Task ProposeAsync(GroupEntry entry, bool drawsLead, CancellationToken cancellation) =>
        await (await GroupAsync()).ProposeAsync(Encode(entry, isOfExecuted: false), drawsLead, cancellation);

    /// <summary>Proposes an entry, with backoff, until it is recorded.</summary>
    /// <param name="entry">It may reach the log twice, so it must be idempotent.</param>
    /// <param name="isRecorded">Whether the state shows the entry. It is called under the group's lock.</param>
    /// <param name="isReport">Whether the leader may tell a client of it before it is committed.</param>
    public async Task RecordAsync(GroupEntry entry, Func<bool> isRecorded, bool isReport = false)
    {
        var bytes = Encode(entry, isOfExecuted: true);
        for (var pause = Retries.After(0); ; pause = Retries.After(pause))
        {
            try
            {
                var raft = await GroupAsync();
                await (isReport ? raft.ReportAsync(bytes, parts.Closing)
                    : entry is AppliedManyEntry ? raft.ProposeTogetherAsync(bytes, parts.Closing)
                    : raft.ProposeAsync(bytes, parts.Closing));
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

    // ---- catching up ----

    /// <summary>Completes when this site has applied every entry that a quorum has committed by now.</summary>
    /// <exception cref="GroupException">No quorum has responded.</exception>
    public async Task BarrierAsync(CancellationToken cancellation) => await (await GroupAsync()).BarrierAsync(cancellation);

    /// <summary>Completes when this site has applied every entry that a quorum had committed at the first call.</summary>
    /// <remarks>
    /// After a crash, this site's own result may be applied a moment later than its operation. Only once the site has caught up is a
    /// pending operation really pending.
    /// </remarks>
    public Task CaughtUpAsync()
    {
        lock (group.Gate) return _caughtUp ??= CatchUpAsync();
    }

    /// <summary>An entry that this run has proposed is applied, and so all before it. The caller holds the group's lock.</summary>
    public void NoteCaughtUp() => _caughtUp ??= Task.CompletedTask;

    /// <summary>Makes the next <see cref="CaughtUpAsync"/> ask a quorum anew. The caller holds the group's lock.</summary>
    public void FallBehind() => (_caughtUp, _hasFallenBehind) = (null, true);

    private async Task CatchUpAsync()
    {
        for (var pause = Retries.After(0); ; pause = Retries.After(pause))
        {
            try
            {
                if (_hasFallenBehind || Group?.Status.IsCaughtUp != true) await BarrierAsync(parts.Closing);
                CaughtUpAt = Group!.Status.AppliedIndex;
                _whyBehind = null;
                return;
            }
            catch (IOException e) when (!parts.Closing.IsCancellationRequested)
            {
                // A full disk ends up here too, at a site that is the only member left. Nothing is known while it lasts.
                _whyBehind = e.Message;
                await PauseAsync(pause);
            }
        }
    }

    private ReadOnlyMemory<byte> Encode(GroupEntry entry, bool isOfExecuted)
    {
        if (entry.HasWideUser && GroupReplicas.MembersLacking(founding, parts, PeerFeature.WideUsers) is { Length: > 0 } old)
            throw new GroupException(GroupError.TooOld, UserNames.UpgradeFirst(string.Join(" and ", old)));

        // Every member would pass over an entry that it cannot read.
        var (signed, version) = (parts.Shared.Instance.Origins.Sign(entry), GroupReplicas.EntryVersionOf(founding, parts));
        return (version < GroupEntry.Sealing ? signed : Seals.Seal(signed))?.Encode(version) is { } bytes
            && GroupEntry.Decode(bytes) is not null
            ? bytes
            : throw GroupException.NotReadable((entry as ProposedEntry)?.Operation.ExceededLimit(), isOfExecuted);
    }

    private Task PauseAsync(int ms) => Task.Delay(TimeSpan.FromMilliseconds(ms), parts.Time, parts.Closing);
}
