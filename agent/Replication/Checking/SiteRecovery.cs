using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// The part of <c>repair --site</c> that no verdict asks for. A replica with the right values still does not follow while its site is out
/// of the group, waits for an operation that its lost journal has left in doubt, or has told that it is behind.
/// </summary>
internal sealed class SiteRecovery(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, RepairOutcomes outcomes, FullComparison comparison)
{
    /// <summary>How many heartbeats a site that is taken back gets to verify its replica, before that is reported as postponed.</summary>
    private const int SettlingTicksMax = 10;

    /// <param name="key">The replicant.</param>
    /// <param name="site">The site to repair.</param>
    /// <param name="mode">How far to go.</param>
    /// <param name="byVerdict">Compares the replicas, and repairs what that finds wrong as far as the mode allows.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    public async Task<SiteRepairResult> RunAsync(
        ReplicantKey key, string site, RepairMode mode, Func<Task<SiteRepairResult>> byVerdict, CancellationToken cancellation)
    {
        var result = await byVerdict();
        if (mode == RepairMode.Automatic
            || result is { State: RepairState.Wrong or RepairState.Missing } or { Source: not "" }) return result;
        if (index.Find(key) is not { } record || groups.Find(record.Group) is not { } group || !context.IsUp(site)) return result;
        if (context.Mesh.WhyNotAmong(key.Service, site, [context.Site]) is { } restriction) return new(RepairState.Unrepaired, restriction);

        var request = new RepairRequest(RepairTrigger.SiteCommand, group, record) { Target = site };
        if (!group.RemainingSites.Contains(site))
            return mode == RepairMode.DryRun ? Wrong($"gets no changes at {site}") : await TakeBackAsync(request, byVerdict, cancellation);
        if (!group.RemainingSites.Contains(context.Site))
            return new(RepairState.Unrepaired, $"{context.Site} was removed from the group, so repair that site first");
        return await EndBacklogAsync(request, mode, result, cancellation);
    }

    private static SiteRepairResult Wrong(string how) => new(RepairState.Wrong, how);

    private async Task<SiteRepairResult> TakeBackAsync(
        RepairRequest request, Func<Task<SiteRepairResult>> byVerdict, CancellationToken cancellation)
    {
        await outcomes.ReadmitAsync(request, cancellation);
        var result = await byVerdict();
        for (var ticks = 0; result is { State: RepairState.Postponed, Source: "" } && ticks < SettlingTicksMax; ticks++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs), context.Time, cancellation);
            result = await byVerdict();
        }

        result = await EndBacklogAsync(request, RepairMode.Command, result, cancellation);
        return result.State == RepairState.Right ? new(RepairState.Repaired, $"{request.Target} is back in the group") : result;
    }

    private async Task<SiteRepairResult> EndBacklogAsync(
        RepairRequest request, RepairMode mode, SiteRepairResult result, CancellationToken cancellation)
    {
        var (site, backlog) = (request.Target, request.Group.BacklogOf(request.Key));
        if (backlog.Queue.FirstOrDefault(one => one.StepAt(site) == SiteStep.InDoubt) is { } doubt)
            return mode == RepairMode.DryRun ? Wrong($"is in doubt at {site}") : await EndDoubtAsync(request, doubt, cancellation);

        if (result.State != RepairState.Right) return result;

        // A later create may have adopted the deleted resource, whose password or contents no comparison shows.
        if (backlog.Failed.FirstOrDefault(one => Lapses.IsRevivedAt(one, site)) is { } revival)
            return new(RepairState.Unrepaired, Lapses.AdviceOnPredecessor(revival));

        if (backlog.Failed.FirstOrDefault(one => one.Origin == site && Lapses.IsBehind(one)) is not { } lapse) return result;

        // The verdict has found this site's replica equal, so it is a source unless it lacks something too.
        if (backlog.HasFailedAt(context.Site)) return ToSoundSite(request, backlog);
        return mode == RepairMode.DryRun ? Wrong($"is behind at {site}") : await EndLapseAsync(request, lapse, cancellation);
    }

    private SiteRepairResult ToSoundSite(RepairRequest request, ReplicantBacklog backlog) =>
        request.Group.RemainingSites
            .FirstOrDefault(one => request.Record!.LocalIds.ContainsKey(one) && !backlog.HasFailedAt(one) && context.IsUp(one)) is { } sound
            ? new(RepairState.Postponed, $"the replica at {context.Site} may lack a change") { Source = sound }
            : new(
                RepairState.Unrepaired,
                $"each site that is up may lack a change. Name the right site: {request.Key.Advice("repair", "--from", "SITE")}");

    // Whether the lost machine has executed a change does not matter where the resource is gone. A copy then has all changes.
    private async Task<SiteRepairResult> EndDoubtAsync(RepairRequest request, OperationView doubt, CancellationToken cancellation)
    {
        var (group, site) = (request.Group, request.Target);
        for (var next = doubt; next?.StepAt(site) == SiteStep.InDoubt;)
        {
            if (!Lapses.IsForgottenAt(next, site) || !await IsGoneAsync(request.Record!, site, cancellation))
            {
                return new(
                    RepairState.Unrepaired,
                    $"operation {next.Id} is in doubt at {site}. Resolve it with 'cheops operations', and repeat the repair");
            }

            await group.ResolveAsync(new(next.Id, site, Resolve.Skip) { IsSuperseded = true }, cancellation);
            await group.WaitAsync(next, now => !now.IsOpenAt(site), cancellation);
            cancellation.ThrowIfCancellationRequested();
            next = group.BacklogOf(request.Key).Queue.FirstOrDefault(one => one.IsOpenAt(site));
            if (next is not null) next = await group.WaitAsync(next, now => now.StepAt(site) != SiteStep.Pending, cancellation);
        }

        return new(RepairState.Postponed, $"{site} has not verified its replica yet. Repeat the command with --wait");
    }

    // A 404 hides nothing where this site shows its replica to strangers.
    private async Task<bool> IsGoneAsync(ReplicantRecord record, string site, CancellationToken cancellation) =>
        await comparison.ObserveAsync(record, site, cancellation) is { Condition: ReplicaCondition.Missing } seen
        && (seen.IsGone || index.Notes.Of(record).Has(NoteMarks.Open));

    private async Task<SiteRepairResult> EndLapseAsync(RepairRequest request, OperationView lapse, CancellationToken cancellation)
    {
        var lacking = await outcomes.FinishAsync(request, await outcomes.RunAsync(request, cancellation), cancellation);
        if (lacking.Find(one => one.Site == request.Target || one.Site == context.Site) is { } shortfall)
            return new(shortfall.IsFinal ? RepairState.Unrepaired : RepairState.Postponed, shortfall.Reason);
        if (request.Group.Find(lapse.Id) is { IsDiverged: true })
            return new(RepairState.Unrepaired, $"the replica stays behind. Run {request.Key.Advice("repair", "--from", context.Site)}");
        return Lapses.KindOf(lapse) == LapseKind.Unseen
            ? new(RepairState.Incomplete, "the replica is equal, but may lack a change that no read shows, such as an action")
            : new(RepairState.Repaired, "the replica was behind");
    }
}
