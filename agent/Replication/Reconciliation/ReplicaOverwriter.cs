using System.Collections.Immutable;
using Cheops.Agent.Profiles;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Gives replicas that differ this site's state, by a repair in the group's order.</summary>
internal sealed class ReplicaOverwriter(ReplicationContext context, BlobStore blobs, LocalInstance instance, RepairObserver observer)
{
    private readonly string _site = context.Site;

    /// <summary>Overwrites some replicas with the original, and waits for them as long as the request allows.</summary>
    public Task<OperationView> OverwriteAsync(RepairFacts facts, ImmutableArray<ReplicaObservation> sites, CancellationToken cancellation)
    {
        var request = facts.Request;
        var recreates = request.Recreates && WhyNotRecreated(facts.Original).Length == 0;
        string[] names = [.. sites.Select(site => site.Site)];
        request.Progress?.Enter(Phase.Waiting, names, () => context.DescribeUnreachable(names));
        return SubmitAsync(facts, sites, recreates, request.RepairWaitMs, cancellation);
    }

    /// <summary>Why a repair may not delete a replica to create it anew; empty when it may.</summary>
    public string WhyNotRecreated(Original original) =>
        instance.Copier.WhyNotCopyable(original) is { Length: > 0 } reason ? reason
        : HoldsMore(context.ResourceOf(original.Record)) ? "deleting the replica would delete its contents"
        : "";

    /// <summary>Whether a resource of a kind has data or other resources, which its copy would lack.</summary>
    public static bool HoldsMore(ResourceProfile? kind) =>
        kind is not null && (kind.Copy.HoldsData is true || kind.IsContainer() || kind.Copy.Parts.Any(part => part.Resource.Length > 0));

    /// <summary>
    /// Reads an adopted resource again, and repairs the replicas if it has changed since <paramref name="copied"/>. A change between the
    /// read and the adoption was no operation yet, and is in no copy, so nothing else would make up for it.
    /// </summary>
    /// <returns>A warning that names the sites that may lack the change; empty for none.</returns>
    public async Task<string> CatchUpAsync(RepairFacts facts, Original copied, ReplicantRecord record, CancellationToken cancellation)
    {
        var (request, behind) = (facts.Request, facts.Group.Sites.Remove(_site));
        string reason;
        try
        {
            var current = await instance.Copier.ReadAsync(copied.Template, record, withData: false, cancellation);
            if (current.IsGone || context.ResourceOf(record) is null) return "";
            reason = current.Refusal;
            if (reason.Length == 0)
            {
                if (!observer.HasChanged(copied, current)) return "";
                var waitMs = request.IsCommand ? request.RepairWaitMs : Timeouts.ReplicaWaitMs;
                var repair = await SubmitAsync(
                    facts with { Original = current }, facts.Observations, recreates: false, waitMs, cancellation);
                if (!repair.IsRefused) behind = behind.RemoveAll(site => repair.StepAt(site) is not (SiteStep.Failed or SiteStep.InDoubt));
                if (behind.IsEmpty) return "";
                reason = repair.Describe();
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            reason = e.Message;
        }

        return $"{string.Join(" and ", behind)} may lack a recent change ({reason}): "
            + $"run {record.Key.Advice("repair")} at {_site}";
    }

    // Agents of earlier releases execute no repair. They get the state as a PUT, which all sites execute.
    private async Task<OperationView> SubmitAsync(
        RepairFacts facts, ImmutableArray<ReplicaObservation> sites, bool recreates, int waitMs, CancellationToken cancellation)
    {
        var (group, original) = (facts.Group, facts.Original);
        using var lease = new BlobLease(blobs);
        var repair = (await instance.Copier.RepairOfAsync(original, 0, lease, cancellation)).At(sites.Select(site => site.Site));
        if (facts.Request.Fields is { } fields) repair = repair.Repairing(fields);
        if (facts.Request.Trigger is RepairTrigger.Drift or RepairTrigger.RefusedChange) repair = repair.AsAutomatic();
        if (recreates) repair = repair.With(NameConflictPolicy.Replace);
        if (sites.Any(site => site.IsOfOldAgent) && instance.Copier.CreateOf(original) is var create && create.ExceededLimit() is null)
        {
            create = create with { Kind = OperationKind.Update, RetrySafety = RetrySafety.Idempotent };
            repair = create with { Method = "PUT", Target = repair.Target };
        }

        repair = facts.Authorize(repair with { Id = instance.Operations.NewId() });
        var submitted = (await group.SubmitAsync(repair, reissue: null, cancellation)).Operation;
        lease.Complete();

        // A site that is slow executes it later.
        using var deadline = context.GroupDeadlineIn(waitMs, cancellation);
        return await group.WaitAsync(submitted, now => sites.All(site => now.StepAt(site.Site) != SiteStep.Pending), deadline.Token);
    }
}
