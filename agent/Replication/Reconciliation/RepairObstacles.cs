using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Finds what stands in the way of a <see cref="RepairPlan"/> before anything is changed; null for nothing.</summary>
internal sealed class RepairObstacles(
    ReplicationContext context, BlobStore blobs, LocalInstance instance, Preflight preflight, RepairObserver observer)
{
    public async Task<Problem?> WhyNotCarriedOutAsync(RepairFacts facts, RepairPlan plan) =>
        WhyNotAdded(facts)
        ?? plan.Refusal
        ?? await WhyNotCopiedAsync(facts, facts.Observations.RemoveAll(site => !plan.CopyTo.Contains(site.Site)))
        ?? WhyNotRecorded(facts.Group, plan);

    /// <summary>Why the observed sites could get no replica. A replica that differs there is no obstacle.</summary>
    public async Task<Problem?> WhyNoNewReplicaAsync(RepairFacts facts)
    {
        var blocking = facts.Observations.RemoveAll(site => site is { Condition: ReplicaCondition.Differs, IsInTheWay: false });
        return WhyNotAdded(facts)
            ?? RepairPlanner.WhyRefused(context.Site, facts.Record.Key, blocking, facts.Request.ReplacesOthers, facts.WhyNeverCopied)
            ?? await WhyNotCopiedAsync(facts, facts.Observations);
    }

    /// <summary>A resource that is tied to a replicant follows other sites' changes, so its user must be allowed to change it.</summary>
    public async Task<Problem?> WhyNotTiedAsync(RepairFacts facts, ImmutableArray<string> sites, bool canAsk)
    {
        if (sites.IsEmpty) return null;
        var (request, key) = (facts.Request, facts.Original.Record.Key);
        if (!canAsk)
        {
            // A write that is still to be executed there shows the right. An operator acts with each site's own credential.
            return request.Verdict is not null || (request.IsCommand && request.User is null) ? null : ReplicationProblems.NotAdopted(
                $"{sites[0]} has an equal {key.MetaId} of its own. To adopt it, run {key.Advice("add-site", sites[0])}");
        }

        var seen = await observer.ObserveRightsAsync(facts, sites);
        return RepairPlanner.WhyNotChangeable(key, seen)
            ?? (seen.FirstOrDefault(site => site.Condition is not (ReplicaCondition.Same or ReplicaCondition.Differs)) is { } open
                ? ReplicationProblems.NotAdopted(
                    $"your right to change {key.MetaId} at {open.Site} cannot be checked now: {open.Detail}", 503)
                : null);
    }

    private Problem? WhyNotAdded(RepairFacts facts)
    {
        var (request, key) = (facts.Request, facts.Original.Record.Key);
        var added = facts.Observations.RemoveAll(site => !request.Added.Contains(site.Site));
        if (added.FirstOrDefault(site => site.Condition == ReplicaCondition.Unknown) is { } unknown)
            return ReplicationProblems.NotAdopted(
                $"the agent cannot check now whether {unknown.Site} has {key.MetaId}: {unknown.Detail}", 503);
        var shared = added.FirstOrDefault(site => site is { IsReplica: true, Condition: not ReplicaCondition.Missing });
        return facts.IsNew && shared is not null
            ? ReplicationProblems.NotAdopted($"{shared.Site} shares its {key.MetaId} with other sites already: " + context.AdviseCopy(
                key, request.Resource, $"run {key.Advice("add-site", facts.Original.Template.Origin)} there"))
            : null;
    }

    private async Task<Problem?> WhyNotCopiedAsync(RepairFacts facts, ImmutableArray<ReplicaObservation> lacking)
    {
        if (lacking.IsEmpty) return null;
        var original = facts.Original;
        if (instance.Copier.WhyNotCopyable(original) is { Length: > 0 } reason) return ReplicationProblems.NotAdopted(reason);
        if (ReplicaCopier.NeedsCompletion(context.ResourceOf(original.Record), original.Content)
            && lacking.FirstOrDefault(site => site.IsOfOldAgent) is { } old)
        {
            return ReplicationProblems.UpgradeFirst(
                $"the version at {old.Site} cannot copy all of {original.Record.Key}: upgrade {old.Site} first");
        }

        var missing = lacking.Where(site => site.Condition == ReplicaCondition.Missing).Select(site => site.Site).ToImmutableArray();
        if (missing.IsEmpty) return null;
        using var lease = new BlobLease(blobs);
        var create = await instance.Copier.WithReferencesAsync(original, instance.Copier.CreateOf(original), lease, context.Closing);
        create = facts.Authorize(create);
        var refusal = await preflight.AskOfReferencesAsync(create, missing)
            ?? (create.ExceededLimit() is null ? await preflight.AskAsync(create, missing) : null);
        return refusal is null ? null : ReplicationProblems.RefusedInPreflight(refusal);
    }

    // An old member would skip the entry.
    private static Problem? WhyNotRecorded(ISiteGroup group, RepairPlan plan) =>
        plan.RecordsAdoption && plan.Record.Key is var key && group.MembersLacking(PeerFeature.Adoption) is { Length: > 0 } old
            ? ReplicationProblems.UpgradeFirst(
                $"adopting {key.Service}'s {key.MetaId} needs a newer version of Cheops: upgrade {string.Join(" and ", old)} first")
            : null;
}
