using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>Keeps this site's operations on a replicant in order across the groups that the replicant moves through.</summary>
/// <remarks>
/// Two groups' logs do not advance together at a site. So a site of both holds the operations after the opening until it has executed all
/// those before the closing. A site that is added again may still have operations where it had the replicant last. That may be several
/// groups ago, and the site may not know of them yet. Each opening names that group, and the copy is held until it is done.
/// </remarks>
internal sealed class MoveHolds(string self, ImmutableArray<string> sites, MoveHistory history, OperationQueues queues)
{
    private readonly HashSet<(ReplicantKey Key, MoveMark Opened)> _held = [];
    private readonly HashSet<(ReplicantKey Key, long OpenedAt)> _released = [];

    // The replicants that have moved on without this site and that it has not released yet, each with the index of its closing entry.
    private readonly Dictionary<ReplicantKey, long> _leaving = [];

    /// <summary>The replicants whose operations wait here for an earlier group, each with the opening that names that group.</summary>
    public ImmutableArray<(ReplicantKey Key, MoveMark Opened)> Held => [.. _held];

    /// <summary>The index of the oldest closing entry whose replicant this site has yet to release; null for none.</summary>
    public long? OldestLeaving => _leaving.Count == 0 ? null : _leaving.Values.Min();

    /// <summary>Whether the operation at an index waits for an earlier group. If that is another one, <see cref="Held"/> gets it.</summary>
    public bool IsHeld(ReplicantKey key, long index)
    {
        if (HeldBy(key, index) is not { } opened) return false;

        // If the earlier group is this one, the queue gives the order. But the deletion is queued only when its move has ended.
        var last = opened.LastAt(self)!;
        if (last.Sites.SequenceEqual(sites)) return history.IsOpen(last.ClosedAt) || IsHeld(key, last.ClosedAt);
        _held.Add((key, opened));
        return true;
    }

    /// <summary>The earlier group for which an operation waits at this site; null when it waits for none.</summary>
    public FormerSite? WaitsFor(OperationState operation) =>
        operation.StepAt(self) == SiteStep.Pending && IsHeld(operation.Key, operation.Index)
            ? HeldBy(operation.Key, operation.Index)?.LastAt(self)
            : null;

    /// <summary>Lets the operations after an opening go on, since the earlier group is done at this site.</summary>
    public void Release(ReplicantKey key, MoveMark opened)
    {
        _held.Remove((key, opened));
        _released.Add((key, opened.Index));
    }

    /// <summary>
    /// Whether the log shows that a site has executed every operation on a replicant that precedes an entry. For this site, the earlier
    /// groups count too.
    /// </summary>
    /// <remarks>A group without proposals has no operation that waits for the earlier group. Then this call begins the hold.</remarks>
    public bool IsDrained(ReplicantKey key, long before, string site)
    {
        if (queues.Of(key).Any(operation => operation.Index < before && operation.IsOpenAt(site))) return false;
        return site != self || !IsHeld(key, before - 1);
    }

    /// <summary>
    /// Whether this site has done everything in this group that an opening in another group waits for: the operations before the closing
    /// and, if the move has left this site out, the deletion of its replica.
    /// </summary>
    /// <remarks>The closing entry must be applied here.</remarks>
    public bool IsOver(ReplicantKey key, MoveMark opened)
    {
        if (opened.LastAt(self) is not { } last) return false;
        return opened.OtherSites.Contains(self)
            ? IsDrained(key, last.ClosedAt, self)
            : !history.IsOpen(last.ClosedAt) && IsDrained(key, last.ClosedAt + 1, self);
    }

    /// <summary>Notes a move that has left this site out, while the site keeps its replica as a resource of its own.</summary>
    public void BeginLeaving(MoveState move) => _leaving[move.Key] = move.Index;

    /// <summary>Releases a replicant that has moved on without this site, once the site is done with it in all groups so far.</summary>
    /// <remarks>The replicant may be back by then. The table keeps it in that case.</remarks>
    public void LeaveIfDone(ReplicantKey key, List<Effect> effects)
    {
        if (_leaving.Count == 0 || !_leaving.TryGetValue(key, out var closedAt)) return;
        if (queues.Of(key).Any(operation => operation.IsOpenAt(self)) || IsHeld(key, closedAt - 1)) return;
        _leaving.Remove(key);
        if (history.OpenedBefore(key, long.MaxValue) is not { } opened || opened.Index < closedAt) effects.Add(new ReplicantLeft(key));
    }

    // A replicant may have arrived more than once, so the operation's index selects the opening.
    private MoveMark? HeldBy(ReplicantKey key, long index) =>
        history.OpenedBefore(key, index + 1) is { } opened && opened.LastAt(self) is not null && !_released.Contains((key, opened.Index))
            ? opened
            : null;
}
