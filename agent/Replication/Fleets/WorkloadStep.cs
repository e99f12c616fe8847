using System.Collections.Immutable;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>
/// Has the reconciler read the workloads that this site has from its fleets, so that a site is ready only while they run.
/// </summary>
internal sealed class WorkloadStep(FleetSite site) : IStandingStep
{
    private volatile Known _known = new([], []);

    /// <summary>The keys of some lists of holdings. Decoding them in each heartbeat would cost more than the reads.</summary>
    private sealed record Known(List<ImmutableArray<Holding>> Lists, Dictionary<ReplicantKey, (Fleet Fleet, Holding Held)> Workloads);

    /// <inheritdoc/>
    public ReconcileStep Step => ReconcileStep.WatchWorkload;

    /// <inheritdoc/>
    public IEnumerable<ReplicantKey> Wanted(List<ReplicantKey> queued)
    {
        if (!site.Any) return [];
        var fleets = site.All.ToList();
        var lists = fleets.ConvertAll(static fleet => fleet.Follower.Workloads.Watched);
        if (lists.SequenceEqual(_known.Lists)) return _known.Workloads.Keys;

        var workloads = new Dictionary<ReplicantKey, (Fleet, Holding)>();
        foreach (var (fleet, held) in fleets.Zip(lists).SelectMany(static one => one.Second.Select(held => (one.First, held))))
        {
            if (HeldReplica.TryRead(held) is { } replica) workloads[replica.Record.Key] = (fleet, held);
        }

        return (_known = new(lists, workloads)).Workloads.Keys;
    }

    /// <inheritdoc/>
    public Task<WorkResult> RunAsync(ReplicantKey key) => _known.Workloads.TryGetValue(key, out var workload)
        ? workload.Fleet.Follower.Workloads.LookAsync(workload.Held)
        : Task.FromResult(WorkResult.Done);
}
