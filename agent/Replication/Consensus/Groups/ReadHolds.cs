using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Gives reads their places among a group's operations at this site. The group's lock guards this class too.</summary>
/// <remarks>
/// A read comes after all that this site knows of, but before an operation that another site has yet to decide. Nobody has seen the effect
/// of that one, and it has not touched the replica here.
/// </remarks>
internal sealed class ReadHolds(
    GroupId id, GroupRunnerParts parts, GuardedState group, GroupReplicas replicas, Func<OperationId, string?> whyWaiting)
{
    private readonly List<Hold> _holds = [];

    /// <inheritdoc cref="IOrderedGroup.HoldAsync"/>
    public async Task<ReplicaHold> HoldAsync(ReplicantKey key, Func<long> position, CancellationToken cancellation)
    {
        Hold? hold = null;
        try
        {
            while (true)
            {
                Task changed;
                lock (group.Gate)
                {
                    if (!group.IsAheadOfTable)
                    {
                        if (hold is not { IsIntact: true })
                        {
                            hold?.Dispose();
                            _holds.Add(hold = Place(key, position()));
                        }

                        if (TrySettle(hold)) break;
                    }

                    changed = group.Changed;
                }

                // Neither the end of an earlier group's work nor a failed attempt is a change of this group.
                await changed.OrCancelled(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), parts.Time, cancellation).IgnoringErrors();
                cancellation.ThrowIfCancellationRequested();
            }

            hold.WhyUnfit ??= replicas.WhyUnfit(key, hold.Record, parts.Site);
            return hold;
        }
        catch
        {
            hold?.Dispose();
            throw;
        }
    }

    /// <summary>Completes when the reads before an operation are over. A read that takes too long loses its place.</summary>
    public Task PassAsync(OperationState operation)
    {
        lock (group.Gate) return _holds.Count == 0 ? Task.CompletedTask : WaitForReadsAsync(operation);
    }

    private async Task WaitForReadsAsync(OperationState operation)
    {
        using var deadline = parts.Shared.Context.DeadlineIn(Timeouts.ReadHoldMs, parts.Closing);
        foreach (var hold in _holds.FindAll(hold => hold.Key == operation.Key && hold.Before <= operation.Index))
        {
            await hold.Ended.Task.OrCancelled(deadline.Token).IgnoringErrors();
            hold.Dispose();
        }
    }

    private Hold Place(ReplicantKey key, long position)
    {
        var record = parts.Index.Find(id, key);
        var hold = new Hold(group, _holds, key) { Before = position + 1, Version = record?.Version };
        foreach (var operation in group.Now.QueueOf(key))
        {
            if (operation.Decision is not null) continue;

            // A version that a snapshot has given would not change with an operation from before that snapshot.
            var isUntouched = operation.Decider != parts.Site && operation.StepAt(parts.Site) == SiteStep.Pending;
            if (isUntouched && operation.Index > (record?.Version ?? 0))
            {
                hold.Before = operation.Index;
                break;
            }

            hold.Undecided.Add(operation);
        }

        return hold;
    }

    private bool TrySettle(Hold hold)
    {
        var (state, key, site) = (group.Now, hold.Key, parts.Site);
        if (state.LastMarkOf(key) is { Kind: MoveMarkKind.Closed } closed)
        {
            if (closed.IsToMerging) hold.Record = parts.Index.Find(key);
            else (hold.MovedTo, hold.IsMoving) = (closed.OtherSites, state.MoveOf(key) is not null);
            return true;
        }

        var actions = PossibleActionsOn(key, hold.Before);
        foreach (var operation in state.QueueOf(key).Concat(actions))
        {
            if (operation.Index >= hold.Before || !operation.IsOpenAt(site)) continue;
            if ((operation.StepAt(site) == SiteStep.InDoubt ? "it is in doubt" : whyWaiting(operation.Id) ?? WhySick(key)) is { } reason)
                hold.WhyUnfit = $"{site} has not executed operation {operation.Id}: {reason}";
        }

        if (hold.WhyUnfit is null && actions.Count > 0) return false;
        if (hold.WhyUnfit is null && !state.IsDrained(key, hold.Before, site)) return false;

        // The table may be ahead by now, with what other sites have decided after this read.
        foreach (var operation in hold.Undecided)
        {
            if (operation.Decision == Decision.Accepted) hold.Version = Math.Max(hold.Version ?? 0, operation.Index);
        }

        if (hold.Version is { } version && parts.Index.Find(id, key) is { LocalIds.IsEmpty: false } record)
            hold.Record = record with { Version = version };
        return true;
    }

    private string? WhySick(ReplicantKey key) => parts.Limiters.Of(key.Service).Failures.IsFailing ? "its service fails or hangs" : null;

    // A request below the item that no profile describes has a queue of its own, and may have changed the item.
    private List<OperationState> PossibleActionsOn(ReplicantKey key, long before) =>
    [
        .. group.Now.OpenBelow(key, before).Take(Bounds.NestedEarlierMax).Where(open =>
            open is { Decision: Decision.Accepted, Kind: not OperationKind.Delete }
            && parts.Shared.Context.ResourceOf(open.Key, open.View.Resource) is { Collection.IsConvention: true }),
    ];

    private sealed class Hold(GuardedState group, List<Hold> all, ReplicantKey key) : ReplicaHold
    {
        private readonly GroupState _state = group.Now;
        private readonly long? _lastMove = group.Now.LastMarkOf(key)?.Index;

        public ReplicantKey Key => key;

        /// <summary>The operations from this index on come after the read.</summary>
        public long Before { get; set; }

        public long? Version { get; set; }

        /// <summary>The operations before the read that were undecided when it came.</summary>
        public List<OperationState> Undecided { get; } = [];

        public TaskCompletionSource Ended { get; } = GuardedState.NewSignal();

        // The operations of a group that the replicant moves to know nothing of this read.
        public override bool IsIntact =>
            group.Read(now => !Ended.Task.IsCompleted && now == _state && now.LastMarkOf(key)?.Index == _lastMove);

        public override void Dispose()
        {
            lock (group.Gate)
            {
                if (Ended.TrySetResult()) all.Remove(this);
            }

            base.Dispose();
        }
    }
}
