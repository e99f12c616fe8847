using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;

namespace Cheops.Agent.Fleets;

/// <summary>Knows which of a follower's workloads have stopped being available. The reconciler has it look at each in turn.</summary>
internal sealed class WorkloadWatch(FleetParts parts, Fleet fleet)
{
    /// <summary>How often a resource is read that shows no availability. Its controller may write a status only later.</summary>
    private const int SilentLooksMax = 3;

    /// <summary>After so many failed reads in a row, nothing shows that a workload is available.</summary>
    private const int UnreadMax = 2;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, Seen> _seen = [];
    private volatile Watching _watching = new([]);

    /// <param name="Content">The content that was rolled out.</param>
    private sealed record Seen(ObjectHash Content)
    {
        /// <summary>How many instances it had when it was last available; null before that.</summary>
        public long? Healthy { get; init; }

        public int Silent { get; init; }

        public int Unread { get; init; }

        public string? Trouble { get; init; }
    }

    private sealed record Watching(ImmutableArray<Holding> Holdings);

    /// <summary>The resources that are to be looked at. The array is replaced when they change.</summary>
    public ImmutableArray<Holding> Watched => _watching.Holdings;

    /// <summary>What is wrong with each of some workloads that was rolled out, and is not available now.</summary>
    public List<string> TroublesOf(Func<Holding, bool> counts)
    {
        lock (_gate)
        {
            var broken = Watched.Where(held => _seen[held.Id].Trouble is not null).Where(counts);
            return [.. broken.Select(held => $"{held.Entry.Address}: {_seen[held.Id].Trouble}")];
        }
    }

    /// <summary>Watches the resources that are rolled out now. An author may have no nodes, and watches none.</summary>
    public void Review()
    {
        var follows = fleet.Author is null && fleet.Follower.Progress.State != FollowState.NotHeard && !fleet.Ending.IsDue;
        var settled = fleet.Holdings.All.Where(held => follows && held.State == HoldingState.Settled && held.Entry.Is(EntryMarks.RollsOut))
            .ToList();
        lock (_gate)
        {
            var known = settled.ConvertAll(held =>
                _seen.GetValueOrDefault(held.Id) is { } seen && seen.Content == held.Entry.Content ? seen : new(held.Entry.Content));
            _seen.Clear();
            foreach (var (held, seen) in settled.Zip(known)) _seen[held.Id] = seen;
            _watching = new([.. settled.Where(held => _seen[held.Id].Silent < SilentLooksMax)]);
        }
    }

    /// <summary>Reads one resource, and has the follower report a change. It needs no turn, since a long pass must not delay it.</summary>
    /// <returns><see cref="WorkResult.Poll"/> for a workload. Any other resource is read ever more rarely.</returns>
    public async Task<WorkResult> LookAsync(Holding held, bool wasBroken = false)
    {
        var now = await parts.Resources.ReadAvailabilityAsync(fleet.Head, held);
        if (now.State == StepState.Missing) fleet.Follower.Drift.Notice(held.Entry.Address, isSuspect: true);
        var patience = now.State != StepState.Waiting || EditionReview.FactsOf(parts, fleet, held.Entry)?.IsWorkload != true ? int.MaxValue
            : wasBroken ? 1 : UnreadMax;
        Seen before, after;
        lock (_gate)
        {
            if (!_seen.TryGetValue(held.Id, out before!) || before.Content != held.Entry.Content) return WorkResult.Done;
            _seen[held.Id] = after = After(before, now, patience);
            if (after.Silent >= SilentLooksMax) _watching = new(Watched.RemoveAll(one => one.Id == held.Id));
        }

        if (before.Trouble is null != after.Trouble is null) fleet.Follower.Chore.Request();
        return after.Silent == 0 ? WorkResult.Poll : WorkResult.Retry;
    }

    // A workload that is being scaled up lacks instances too, but has lost none.
    private static Seen After(Seen before, Availability now, int unreadMax) => now.State switch
    {
        StepState.Done when now.Instances is not null => new(before.Content) { Healthy = now.Instances },
        StepState.Failed => before with
        {
            Unread = 0,
            Silent = 0,
            Trouble = now.Instances > 0 && now.Instances >= before.Healthy ? null : $"it is no longer available: {now.Detail}",
        },
        StepState.Waiting => before with
        {
            Unread = before.Unread + 1,
            Trouble = before.Trouble ?? (before.Unread + 1 >= unreadMax
                ? $"it may no longer be available, since it cannot be read: {now.Detail}"
                : null),
        },
        _ => new(before.Content) { Silent = before.Silent + 1 },
    };
}
