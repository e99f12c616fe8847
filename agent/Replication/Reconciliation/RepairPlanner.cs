using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>What is to be done so that all sites have this site's state of a resource.</summary>
/// <param name="Record">The replicant, with the replicas that the other sites turned out to have.</param>
internal sealed record RepairPlan(ReplicantRecord Record)
{
    /// <summary>Why nothing may be done; null when the plan may go ahead.</summary>
    public Problem? Refusal { get; init; }

    /// <summary>Whether <see cref="Record"/> must be recorded, because a resource is adopted or a copy is made.</summary>
    public bool RecordsAdoption { get; init; }

    /// <summary>Whether another site's different resource becomes a replica. The record then needs its id and its identity.</summary>
    public bool Replaces { get; init; }

    /// <summary>The sites that get a copy.</summary>
    public ImmutableArray<string> CopyTo { get; init; } = [];

    /// <summary>What the copy does where its name turns out to be in use.</summary>
    public NameConflictPolicy OnConflict { get; init; }

    /// <summary>Whether the replicas that differ are changed to this site's state.</summary>
    public bool Overwrites { get; init; }

    /// <summary>The sites that have the state without a copy once the plan is done, so that their earlier failures are void.</summary>
    public ImmutableArray<string> UpToDate { get; init; } = [];

    /// <summary>The other sites whose resources are equal already.</summary>
    public ImmutableArray<string> Equal { get; init; } = [];

    /// <summary>The sites whose own resources become replicas, or were tied only provisionally so far.</summary>
    public ImmutableArray<string> Tied { get; init; } = [];

    /// <summary>The replicas, and the resources that the operator replaces, which get this site's state.</summary>
    public ImmutableArray<ReplicaObservation> Overwritten { get; init; } = [];

    /// <summary>A site whose earlier release takes a container that it had before for the replica; null for none.</summary>
    public string? TakenOver { get; init; }
}

/// <summary>What to do in the background about operations that sites have refused.</summary>
internal enum RefusalRemedy
{
    /// <summary>Nothing: a person must repair it.</summary>
    None,

    /// <summary>Retry the one refused operation, as its own user.</summary>
    Retry,

    /// <summary>Reconcile, by <see cref="RepairTrigger.RefusedCreate"/>.</summary>
    Copy,

    /// <summary>Reconcile, by <see cref="RepairTrigger.RefusedChange"/>.</summary>
    Overwrite,
}

/// <summary>Decides from observations what a repair does. It is pure.</summary>
internal static class RepairPlanner
{
    /// <summary>The whole plan for a request. A resource that the operator replaces becomes a replica, and is repaired like one.</summary>
    public static RepairPlan Plan(
        string self, RepairRequest request, ReplicantRecord record, ImmutableArray<ReplicaObservation> observations, string whyNeverCopied)
    {
        var policy = RepairPolicy.Of(request.Trigger);
        var replaced = request.ReplacesOthers && policy.MayReplaceOthers ? observations.RemoveAll(site => !IsReplaceable(site)) : [];
        var seen = ImmutableArray.CreateRange(observations, site => replaced.Contains(site) ? site with { IsReplica = true } : site);
        var plan = Plan(self, record, seen, policy, request.ReplacesOthers, RefusingSites(request, observations), whyNeverCopied);
        var differing = seen.RemoveAll(site => site is not { Condition: ReplicaCondition.Differs, IsReplica: true });
        return plan with
        {
            Replaces = !replaced.IsEmpty,
            Equal = SitesOf(seen.Where(site => site.Condition == ReplicaCondition.Same)),
            Tied = [.. plan.Record.LocalIds.Keys.Where(IsTied)],
            Overwritten = plan.Overwrites ? differing : replaced,

            // An operator's new site is up to date by the very observation that made it a holder.
            UpToDate = plan.UpToDate.AddRange(request.Added),
        };

        bool IsTied(string site) => !record.LocalIds.ContainsKey(site) || (site != self && record.IsProvisionalAt(site));
    }

    /// <summary>The plan as far as a policy and the observations decide it.</summary>
    /// <param name="self">The site whose state the others are to get.</param>
    /// <param name="record">The replicant, or the record that the resource would get.</param>
    /// <param name="observations">One observation for each other site of the group.</param>
    /// <param name="policy">What may be done.</param>
    /// <param name="replacesOthers">Whether the operator has said <c>--replace</c>.</param>
    /// <param name="refusingSites">The sites that have refused the changes that the repair is about.</param>
    /// <param name="whyNeverCopied">Why no resource of the kind is copied; empty when one may be.</param>
    public static RepairPlan Plan(
        string self,
        ReplicantRecord record,
        ImmutableArray<ReplicaObservation> observations,
        RepairPolicy policy,
        bool replacesOthers,
        IReadOnlyCollection<string> refusingSites,
        string whyNeverCopied = "")
    {
        replacesOthers &= policy.MayReplaceOthers;
        if (WhyRefused(self, record.Key, observations, replacesOthers, whyNeverCopied) is { } refusal)
            return new(record) { Refusal = refusal };

        var holders = observations.RemoveAll(observation => !HasReplica(observation, record));
        var copyTo = SitesOf(observations.Except(holders));
        var differing = SitesOf(holders.Where(site => site.Condition == ReplicaCondition.Differs));
        var mayOverwrite = policy.Replicas == Overwriting.All
            || (policy.Replicas != Overwriting.None && differing.All(refusingSites.Contains));
        return new RepairPlan(WithReplicas(record, holders, copyTo))
        {
            RecordsAdoption = !copyTo.IsEmpty || holders.Any(site => !record.LocalIds.ContainsKey(site.Site)),
            CopyTo = copyTo,
            OnConflict = replacesOthers ? NameConflictPolicy.Replace : NameConflictPolicy.AdoptIfEqual,
            Overwrites = mayOverwrite && !differing.IsEmpty,
            UpToDate = !mayOverwrite ? []
                : differing.IsEmpty ? SitesOf(holders.Where(site => site.Condition == ReplicaCondition.Same))
                : SitesOf(holders).Add(self),
        };
    }

    /// <summary>The sites that had the resource before, as their own. <paramref name="hadSelf"/> says it for this site.</summary>
    public static string[] SitesThatHadIt(string self, RepairPlan plan, ImmutableArray<ReplicaObservation> observations, bool hadSelf) =>
    [
        .. plan.Record.LocalIds.Keys.Where(site => site == self
            ? hadSelf
            : plan.Tied.Contains(site) || observations.Any(one => one.Site == site && one is { IsReplica: false, LocalId: not "" })),
    ];

    /// <summary>Marks the containers that sites had before as unconfirmed, so that no deletion destroys what they hold.</summary>
    /// <param name="plan">The plan for a container.</param>
    /// <param name="before">The record before the plan, whose marks stay.</param>
    /// <param name="hadBefore">The result of <see cref="SitesThatHadIt"/>.</param>
    /// <param name="oldAgents">The sites whose releases know no such mark.</param>
    public static RepairPlan WithUnconfirmed(RepairPlan plan, ReplicantRecord before, string[] hadBefore, string[] oldAgents)
    {
        foreach (var site in plan.Record.LocalIds.Keys)
        {
            var isOwn = hadBefore.Contains(site);
            if (isOwn && oldAgents.Contains(site)) plan = plan with { TakenOver = site };
            else if (isOwn || before.IsUnconfirmedAt(site)) plan = plan with { Record = plan.Record.UnconfirmedAt(site) };
        }

        return plan;
    }

    /// <summary>Marks the ties for which only a write that is still to be executed will show the user's right.</summary>
    public static RepairPlan WithProvisionalTies(RepairPlan plan)
    {
        foreach (var site in plan.Tied.RemoveAll(plan.Record.IsUnconfirmedAt))
            plan = plan with { Record = plan.Record.ProvisionalAt(site) };
        return plan;
    }

    /// <summary>Chooses the remedy for a replicant's refused operations.</summary>
    /// <param name="refused">Its operations whose refusal may have passed.</param>
    /// <param name="lastChange">Its latest accepted operation; null when that is not remembered.</param>
    public static RefusalRemedy RemedyFor(ImmutableArray<OperationView> refused, OperationId? lastChange)
    {
        // Without an asserted user, only the user has the credential for a copy.
        if (refused.Any(operation => operation is { Kind: OperationKind.Create, User.Length: > 0 })) return RefusalRemedy.Copy;
        if (refused.IsEmpty || refused.Any(operation => operation.Kind != OperationKind.Update)) return RefusalRemedy.None;

        // Repeating an older change would undo the later ones.
        if (refused is [var only] && only.Id == lastChange) return RefusalRemedy.Retry;
        return refused.All(operation => operation.User == refused[0].User) ? RefusalRemedy.Overwrite : RefusalRemedy.None;
    }

    /// <summary>Why a create may not take the other sites' resources of its name for its replicas; null when they are all equal.</summary>
    public static Problem? WhyNotEqual(
        string self, ReplicantKey key, ImmutableArray<ReplicaObservation> observations, string whyNeverCopied) =>
        WhyNotChangeable(key, observations)
        ?? (observations.FirstOrDefault(site => site.Condition is ReplicaCondition.Differs or ReplicaCondition.Refused) is { } other
            ? NameConflict(key, other, key.Advice("add-site", self), $"at {other.Site}, then retry", whyNeverCopied)
            : null);

    /// <summary>Why a resource that the user has seen at another site does not become a replica; null when it may.</summary>
    public static Problem? WhyNotChangeable(ReplicantKey key, ImmutableArray<ReplicaObservation> observations) =>
        observations.FirstOrDefault(site => site is { Condition: ReplicaCondition.Refused, LocalId.Length: > 0 }) is { } refused
            ? ReplicationProblems.NotAdopted(
                $"{refused.Site} has its own {key.MetaId}, and does not let you change it: {refused.Detail}", 403)
            : null;

    private static bool IsReplaceable(ReplicaObservation site) => site is { IsInTheWay: true, IsOfOldAgent: false, DiffersInBytes: false };

    private static ImmutableArray<string> RefusingSites(RepairRequest request, ImmutableArray<ReplicaObservation> observations) =>
        request.Trigger == RepairTrigger.ReturnCommand ? request.Added
        : request.Target.Length > 0 ? [request.Target]
        : SitesOf(observations.Where(seen => request.Refused.Any(operation => operation.StepAt(seen.Site) == SiteStep.Failed)));

    // A site that cannot be asked keeps the replica that it is known to have. Otherwise the outcome of its copy decides.
    private static bool HasReplica(ReplicaObservation observation, ReplicantRecord record) => observation.Condition switch
    {
        ReplicaCondition.Same => true,
        ReplicaCondition.Differs => observation.IsReplica,
        ReplicaCondition.Unknown => record.LocalIds.ContainsKey(observation.Site),
        _ => false,
    };

    /// <summary>Why no site gets a copy: one does not let the user look, or has another resource of the name. Else null.</summary>
    public static Problem? WhyRefused(
        string self, ReplicantKey key, ImmutableArray<ReplicaObservation> observations, bool replacesOthers, string whyNeverCopied)
    {
        if (observations.FirstOrDefault(site => site.Condition == ReplicaCondition.Refused) is { } refused)
        {
            var detail = $"{refused.Site} does not let you see whether it has {key.MetaId}: {refused.Detail}";
            return ReplicationProblems.NotAdopted(detail, 403);
        }

        var other = observations.FirstOrDefault(site => site is { Condition: ReplicaCondition.Differs, IsReplica: false }
            && (!replacesOthers || site.DiffersInBytes));
        if (other is null) return null;
        var advice = key.Advice("add-site", other.Site, "--replace");
        return NameConflict(key, other, advice, $"at {self}, which overwrites it with the resource of {self}", whyNeverCopied);
    }

    private static Problem NameConflict(ReplicantKey key, ReplicaObservation other, string advice, string where, string whyNeverCopied)
    {
        var conflict = ReplicationProblems.NameConflict(key, other, advice, where);
        if (whyNeverCopied.Length == 0 && other.DiffersInBytes) whyNeverCopied = "only a resource in JSON can replace another";
        return whyNeverCopied.Length == 0 ? conflict : conflict with
        {
            Detail = $"{other.Site} has a different {key.MetaId} of its own ({other.Detail}), so one of the two needs another name. "
                + $"Neither can be copied: {whyNeverCopied}",
        };
    }

    private static ReplicantRecord WithReplicas(
        ReplicantRecord record, ImmutableArray<ReplicaObservation> holders, ImmutableArray<string> lacking)
    {
        var (ids, identities) = (record.LocalIds.RemoveRange(lacking), record.Identities.RemoveRange(lacking));
        foreach (var holder in holders.Where(holder => holder.LocalId.Length > 0))
        {
            ids = ids.SetItem(holder.Site, holder.LocalId);
            identities = identities.SetItem(holder.Site, holder.Identity.Length > 0 ? holder.Identity : ResourceIdentity.ByName);
        }

        return record with { LocalIds = ids, Identities = identities };
    }

    private static ImmutableArray<string> SitesOf(IEnumerable<ReplicaObservation> observations) =>
        [.. observations.Select(observation => observation.Site)];
}
