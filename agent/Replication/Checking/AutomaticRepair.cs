using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Has this site's replicas repaired where it is known to be the wrong site, for services with <c>CHEOPS_DRIFT=repair</c>.
/// </summary>
/// <remarks>A finding after a broad write, or after a client's write by a second path, is left alone.</remarks>
internal sealed class AutomaticRepair(CheckingParts parts, RepairCalls calls) : IStandingStep
{
    /// <summary>Most replicants whose repairs are counted.</summary>
    private const int CountedMax = 4_096;

    private readonly ReplicationContext _context = parts.Context;
    private readonly ReplicaNotes _notes = parts.Index.Notes;
    private readonly RepairBudget _budget = new(CountedMax, parts.Context.Time);

    // The replicants of which the log has said that they cannot be repaired.
    private readonly ExpiringMap<ReplicantKey, bool> _unrepaired = new(CountedMax, TimeSpan.FromDays(1), parts.Context.Time);

    public ReconcileStep Step => ReconcileStep.Repair;

    /// <summary>Whether a replicant has had all its repairs of the day.</summary>
    public bool IsUndone(ReplicantKey key) => _budget.IsSpent(key.ToString());

    /// <inheritdoc/>
    /// <remarks>What others depend on comes first: it has the shorter path, or is done by the next attempt.</remarks>
    public IEnumerable<ReplicantKey> Wanted(List<ReplicantKey> queued) => _notes.Tally.Faulty == 0 ? []
        : _notes.Tally.Examples().Where(one => IsDue(one.Key, one.Finding)).Select(static one => one.Key)
            .OrderBy(static key => key.Collection.Length);

    public async Task<WorkResult> RunAsync(ReplicantKey key)
    {
        using var repair = parts.Observer.Writes.BeginRepair(key);
        var note = _notes.Of(key);
        if (repair.Cause.Length > 0 || note.IsOfClient || note.Finding is not { } finding || !IsDue(key, finding)) return WorkResult.Done;

        var result = await calls.RepairAsync(finding.Other, key, _context.Site, RepairMode.Automatic, _context.Closing);
        if (result.State == RepairState.Unrepaired)
        {
            var advice = $"the agent cannot repair it. Run {key.Advice("repair", "--site", _context.Site)} to see why";
            if (!_unrepaired.Find(key)) _context.Events.Publish(new DriftRepaired(key, advice));
            _unrepaired.Set(key, true);
            return WorkResult.Retry;
        }

        _unrepaired.Remove(key);
        if (result.State is not (RepairState.Repaired or RepairState.Incomplete)) return WorkResult.Poll;

        _budget.Spend(key.ToString());
        _context.Events.Publish(new DriftRepaired(key, $"the agent has repaired it (CHEOPS_DRIFT): {result.Detail}"));

        // What a copy lacks, no later observation can see.
        if (result.State == RepairState.Incomplete)
            _context.Events.Publish(new DataDamaged($"{key} was repaired at {_context.Site}, but {result.Detail}"));
        return WorkResult.Poll;
    }

    private bool IsDue(ReplicantKey key, Finding finding) => !IsUndone(key)
        && ReconcileRules.IsRepairDue(finding, _context.Site, parts.DriftOf(key.Service), parts.Instance.Operations.NowUnixMs);
}
