using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Records a replicant with the resources that other sites have, and submits copies for the sites that have none.</summary>
/// <remarks>An adoption whose record has no replicas ends a replicant without a request.</remarks>
internal sealed class ReplicaAdopter(
    ReplicationContext context,
    ResourceIndex index,
    BlobStore blobs,
    LocalInstance instance,
    RepairObserver observer,
    RepairObstacles obstacles,
    ReplicaOverwriter overwriter)
{
    private readonly string _site = context.Site;

    /// <returns><paramref name="result"/> with the new record; or a result without a record, when nothing was adopted.</returns>
    public async Task<RepairResult> AdoptAsync(RepairFacts facts, RepairPlan plan, RepairResult result, CancellationToken cancellation)
    {
        var (request, group, original, tied) = (facts.Request, facts.Group, facts.Original, plan.Tied);
        var canAsk = (request.Verdict is not null || !tied.IsEmpty)
            && await instance.ChangeRight.CanAskAsync(original.Template, cancellation);
        if (request.Verdict is { } verdict && !await verdict.AskAsync(original, tied, canAsk)) return new(null);
        if (await obstacles.WhyNotTiedAsync(facts, tied, canAsk) is { } untied) return new(null, untied, facts.Observations);

        plan = WithMarks(facts, plan, canAsk);
        result = await RecordAsync(facts, plan, result, cancellation);
        if (result.Record is null) return result;

        await SupersededFailures.SkipAsync(group, facts.Failed, plan.CopyTo, cancellation);
        if (facts.IsNew && result.CatchUp is null)
            result = result with { Warning = await overwriter.CatchUpAsync(facts, original, result.Record, cancellation) };
        if (plan.TakenOver is not { } site) return result;
        return result with { Warning = $"{Containers.DescribeTakenOver(request.Key, site)}. {result.Warning}".TrimEnd() };
    }

    private RepairPlan WithMarks(RepairFacts facts, RepairPlan plan, bool canAsk)
    {
        if (context.ResourceOf(facts.Record).IsContainer())
        {
            var hadBefore = RepairPlanner.SitesThatHadIt(_site, plan, facts.Observations, facts.IsNew && facts.Request.IsForwarded);
            plan = RepairPlanner.WithUnconfirmed(plan, facts.Record, hadBefore, facts.Group.MembersLacking(PeerFeature.Waits));
        }

        // An earlier agent would take a marked identity for another resource's.
        var isProvisional = facts.Request.Verdict is not null && !canAsk && facts.Group.MembersLacking(PeerFeature.Signatures) is [];
        return isProvisional ? RepairPlanner.WithProvisionalTies(plan) : plan;
    }

    // A person's copy is always compared with the original. Any other gets that step only if it needs it to be whole.
    private async Task<RepairResult> RecordAsync(RepairFacts facts, RepairPlan plan, RepairResult result, CancellationToken cancellation)
    {
        var (request, group, original, copies) = (facts.Request, facts.Group, facts.Original, ImmutableArray<Operation>.Empty);
        using var lease = new BlobLease(blobs);
        if (!plan.CopyTo.IsEmpty)
        {
            var made = await instance.Copier.CopyAsync(original, lease, cancellation);
            if (made.Refusal.Length > 0) return new(null, ReplicationProblems.NotAdopted(made.Refusal), result.Observations);
            if (request.Fields is { } fields) made = made with { Completion = made.Completion?.Repairing(fields) };
            var isCompleted = request.IsCommand || ReplicaCopier.NeedsCompletion(context.ResourceOf(original.Record), original.Content);
            copies = [.. (isCompleted ? made.All : made.Copies).Select(copy => facts.Authorize(context.Decode(copy)))];
            copies = copies.SetItem(0, copies[0].With(plan.OnConflict));
        }

        // The client's own change is in no copy either, and reaches the other sites as an operation. Only other changes need a repair.
        Original? since = null;
        if (request.Verdict is { IsOpen: true } verdict)
        {
            // The group would record nothing, and pass the write on.
            if (group.BacklogOf(plan.Record.Key).HasLeft) return new(null);
            var isUnchanged = await ReadAgainAsync() is { } before && !observer.HasChanged(original, before);
            if (!await verdict.ExecuteAsync()) return new(null);
            since = (isUnchanged ? await ReadAgainAsync() : null) ?? original;
            if (verdict.NeedsEffect && !observer.HasChanged(original, since)) return new(null, WithoutEffect(plan.Record));
        }

        await group.AdoptAsync(plan.Record, copies, cancellation);
        lease.Complete();
        var adopted = result with
        {
            Record = index.Find(group.Id, plan.Record.Key) ?? plan.Record,
            Copy = copies.IsEmpty ? null : copies[0].Id,
        };
        return since is null
            ? adopted
            : adopted with { CatchUp = () => overwriter.CatchUpAsync(facts, since, adopted.Record, cancellation) };

        Task<Original?> ReadAgainAsync() => observer.TryReadAsync(original.Template, original.Record, cancellation);
    }

    private Problem WithoutEffect(ReplicantRecord record)
    {
        var (key, others) = (record.Key, record.LocalIds.Remove(_site).Keys.ToArray());
        return ReplicationProblems.NotAdopted(
            $"the request has not changed {key.MetaId}, so it proves no right to adopt the equal one at {string.Join(" and ", others)}. "
            + $"Send a PUT or PATCH of {key.MetaId} with this scope, or run {key.Advice("add-site", others)}");
    }
}
