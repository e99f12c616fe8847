using System.Collections.Immutable;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Brings a group's sites to what this site has of a resource: it observes, has <see cref="RepairPlanner"/> plan, and acts. It acts through
/// the group's order like any write. This is how an existing resource becomes a replicant, and how a lost replica comes back.
/// </summary>
internal sealed class RepairExecutor
{
    private readonly ReplicationContext _context;
    private readonly ResourceIndex _index;
    private readonly RepairObserver _observer;
    private readonly RepairObstacles _obstacles;
    private readonly ReplicaOverwriter _overwriter;
    private readonly ReplicaAdopter _adopter;
    private readonly string _site;

    public RepairExecutor(
        ReplicationContext context, ResourceIndex index, BlobStore blobs, LocalInstance instance, ReplicaProbe probe, Preflight preflight)
    {
        (_context, _index, _site) = (context, index, context.Site);
        _observer = new(context, instance, probe, new SecondPaths(context, index.Store));
        _obstacles = new(context, blobs, instance, preflight, _observer);
        _overwriter = new(context, blobs, instance, _observer);
        _adopter = new(context, index, blobs, instance, _observer, _obstacles, _overwriter);
    }

    /// <exception cref="GroupException">The group has no quorum.</exception>
    /// <exception cref="IOException">This site's service cannot be asked.</exception>
    public async Task<RepairResult> RepairAsync(RepairRequest request, CancellationToken cancellation)
    {
        var group = request.Group;
        await _context.AwaitReportsAsync(group, request.Key);
        using var pass = _index.Handovers.TryEnter(request.Key);
        var known = FindReplicant(group, request.Key);
        if (pass is null || (known is null && _index.Find(request.Key)?.Moves > request.Record?.Moves)) return new(known ?? request.Record);
        if (known is null)
        {
            // Another site may have adopted the resource a moment ago.
            await group.BarrierAsync(cancellation);
            known = FindReplicant(group, request.Key);
        }

        if (WhyNotNow(request, known) is { } unready) return unready;
        if (await _observer.CompleteEqualAsync(request, known, cancellation) is { } equal) return new(known) { ReadOfEqual = equal };

        var (facts, unusable) = await _observer.ObserveAsync(request, known, cancellation);
        if (facts is null) return unusable!;

        if (await WhyNotPastRevivedAsync(facts, cancellation) is { } revived) return new(null, revived, facts.Observations);

        var plan = RepairPlanner.Plan(_site, request, facts.Record, facts.Observations, facts.WhyNeverCopied);
        if ((WhyNoSource(request, known, plan) ?? await _obstacles.WhyNotCarriedOutAsync(facts, plan)) is { } refusal)
            return new(null, refusal, facts.Observations);

        // A copy has the whole state, and would lack a change that is under way.
        if (request.MayRunBesideChanges && plan.RecordsAdoption && !group.BacklogOf(request.Key).IsSettled) return new(known);
        return await ActAsync(facts, plan, cancellation);
    }

    /// <summary>Looks, before a replicant moves, whether a new site could get a replica. It changes nothing.</summary>
    /// <returns>The result, without observations when this site has no replica to show. Another site may have one.</returns>
    public async Task<RepairResult> ExamineAsync(RepairRequest request, CancellationToken cancellation) =>
        await _observer.ObserveAddedAsync(request, cancellation) is { } facts
            ? new(request.Record, await _obstacles.WhyNoNewReplicaAsync(facts), facts.Observations) { Original = facts.Original }
            : new(request.Record);

    /// <inheritdoc cref="ReplicaOverwriter.WhyNotRecreated"/>
    public string WhyNotRecreated(Original original) => _overwriter.WhyNotRecreated(original);

    /// <summary>Ends a replicant without a request to any service. What its sites have of it is their own from then on.</summary>
    /// <exception cref="GroupException">The group has no quorum.</exception>
    public static async Task ForgetAsync(ISiteGroup group, ReplicantRecord record, CancellationToken cancellation)
    {
        await SkipFailedAsync(group, record.Key, group.Sites, cancellation);
        var ended = record.ForOthers with { LocalIds = record.LocalIds.Clear(), Identities = record.Identities.Clear() };
        await group.AdoptAsync(ended, [], cancellation);
    }

    /// <summary>Gives up the operations on a replicant that have failed at some sites.</summary>
    public static Task SkipFailedAsync(ISiteGroup group, ReplicantKey key, ImmutableArray<string> sites, CancellationToken cancellation) =>
        SupersededFailures.SkipAsync(group, group.OpenOf(key).RemoveAll(static open => !open.IsDiverged), sites, cancellation);

    /// <summary>Why a create may not take the resources of its name at other sites for its replicas; null when they are equal.</summary>
    public async Task<Problem?> WhyNotEqualAsync(DecodedOperation create, IEnumerable<string> sites)
    {
        var seen = await _observer.ObserveNamesakesAsync(create, sites);
        return RepairPlanner.WhyNotEqual(_site, create.Replicant, seen, _observer.WhyNeverCopied(create));
    }

    // A replicant that no site has any more counts as none.
    private ReplicantRecord? FindReplicant(ISiteGroup group, ReplicantKey key) =>
        _index.Find(group.Id, key) is { LocalIds.IsEmpty: false } record ? record : null;

    // Null when the others may get this site's state.
    private RepairResult? WhyNotNow(RepairRequest request, ReplicantRecord? known)
    {
        var group = request.Group;

        // An unfinished operation may be the very one that creates a replica.
        var backlog = group.BacklogOf(known?.Key ?? request.Key);
        var isReady = backlog.IsSettled || (request.MayRunBesideChanges && backlog.HasOnlyChanges);
        if (known?.LocalIds.ContainsKey(_site) == false || !isReady) return new(known);
        if (known is null) return null;

        // What the site had before is not the replicant's state.
        if (known.IsUnconfirmedAt(_site)) return new(null, ReplicationProblems.NotAdopted(Containers.Describe(known.Key, _site)));

        // A replica that is behind would take the others back with it.
        var lacksLater = backlog.IsUnverifiedAt(_site) && backlog.Failed.Any(one => !one.IsGivenUp && one.StepAt(_site) == SiteStep.Failed);
        if (lacksLater || backlog.HasLapsedAt(_site) || _index.Unverified.Find(known.Key) is { HasLapsed: true })
        {
            return new(null, ReplicationProblems.NotAdopted(
                $"the replica of {known.Key} at {_site} is behind. Run the command at another site. "
                + "If this replica is right, first skip its failed operation (see 'cheops operations')", 409));
        }

        return null;
    }

    // What a snapshot has brought back under the replicant's name may look equal. Its lapse ends when the site has no such resource.
    private static async Task<Problem?> WhyNotPastRevivedAsync(RepairFacts facts, CancellationToken cancellation)
    {
        foreach (var seen in facts.Observations)
        {
            if (facts.Failed.FirstOrDefault(one => Lapses.IsRevivedAt(one, seen.Site)) is not { } lapse) continue;
            if (seen is { Condition: ReplicaCondition.Same or ReplicaCondition.Differs, IsReplica: false })
                return ReplicationProblems.NotAdopted(Lapses.AdviceOnPredecessor(lapse), 409);
            if (seen.Condition == ReplicaCondition.Missing)
                await SupersededFailures.SkipAsync(facts.Group, [lapse], [seen.Site], cancellation);
        }

        return null;
    }

    // Only a person can say that a replica is right against a verdict.
    private Problem? WhyNoSource(RepairRequest request, ReplicantRecord? known, RepairPlan plan)
    {
        if (known is null || plan is { CopyTo.IsEmpty: true, Overwritten.IsEmpty: true }) return null;
        if (!plan.Overwritten.IsEmpty && _index.Notes.Of(known).Has(NoteMarks.OtherForm))
            return ReplicationProblems.NotAdopted(
                $"{known.Key} cannot be repaired: {ReplicationProblems.OtherForm}. Write the resource again with a client");
        var wrong = request.Group.BacklogOf(known.Key).IsUnverifiedAt(_site)
            ? $"the replica of {known.Key} at {_site} may have a change that was given up"
            : _index.Notes.WhyWrong(known, _site);
        return request.Trigger != RepairTrigger.RepairCommand && wrong is not null
            ? ReplicationProblems.NotAdopted($"{wrong}, so it is not copied: run {known.Key.Advice("repair", "--site", _site)} first", 409)
            : null;
    }

    private async Task<RepairResult> ActAsync(RepairFacts facts, RepairPlan plan, CancellationToken cancellation)
    {
        var (group, failed, current) = (facts.Group, facts.Failed, plan.Equal.Add(_site));
        var result = new RepairResult(facts.Record, Observations: facts.Observations) { Original = facts.Original, IsNew = facts.IsNew };
        if (plan.RecordsAdoption || plan.Replaces)
        {
            result = await _adopter.AdoptAsync(facts, plan, result, cancellation);
            if (result.Record is null) return result;
        }

        if (!plan.Overwritten.IsEmpty)
        {
            var repair = await _overwriter.OverwriteAsync(facts, plan.Overwritten, cancellation);
            result = result with { Repair = repair };
            current = current.AddRange(plan.Overwritten.Select(site => site.Site).Where(site => repair.StepAt(site) == SiteStep.Applied));

            // A site that has just come back tells that it is behind before it executes the repair.
            failed = failed.AddRange(group.BacklogOf(facts.Record.Key).Failed.Where(lapse =>
                lapse.IsLapse && repair.StepAt(lapse.Origin) == SiteStep.Applied && facts.Failed.All(other => other.Id != lapse.Id)));

            // The next repair reads anew, so nobody is to retry this one.
            await SupersededFailures.SkipAsync(group, [repair], group.Sites, cancellation);
        }

        // A repair of some fields need not undo a change that was given up. Only a comparison afterwards can tell.
        failed = failed.RemoveAll(static one => one.IsGivenUp);
        await SupersededFailures.SkipAsync(group, failed, [.. current.Where(plan.UpToDate.Contains)], cancellation);
        return result;
    }
}
