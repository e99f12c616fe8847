using System.Text;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Verifies the replicas that may have a change that was given up, by a comparison with one that cannot.</summary>
/// <remarks>
/// Each site compares its own in the background. A read need not show what an action has done, so that waits for a person's check. No
/// comparison reads a path below the item that the profile does not describe, so only a person's skip ends such a change.
/// </remarks>
internal sealed class GivenUpChanges(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, FullComparison comparison, DeletedReplicants deleted)
    : IStandingStep
{
    public ReconcileStep Step => ReconcileStep.VerifyGivenUp;

    /// <inheritdoc/>
    public IEnumerable<ReplicantKey> Wanted(List<ReplicantKey> queued) => groups.All.SelectMany(static group => group.Diverged())
        .Where(IsVerifiedByItself).Select(static operation => operation.Key).Distinct().Take(Bounds.RepairsMax);

    public async Task<WorkResult> RunAsync(ReplicantKey key)
    {
        if (index.Find(key) is { } record) await VerifyAsync(record, IsVerifiedByItself, context.Closing);
        else if (deleted.GroupOf(key) is { } group) await deleted.RepairAsync(group, key, RepairMode.Automatic, context.Closing);
        return WorkResult.Retry;
    }

    /// <summary>Verifies all unverified replicas of a replicant that are equal to a sound one, for a person's check.</summary>
    public Task VerifyAsync(ReplicantRecord record, CancellationToken cancellation) =>
        VerifyAsync(record, operation => operation.IsGivenUp && IsComparable(operation), cancellation);

    /// <summary>What a person must do about a site's replica that no comparison can verify; null for nothing.</summary>
    public string? WhyUnverifiable(ReplicantRecord record, string site) =>
        groups.Find(record.Group)?.BacklogOf(record.Key).Failed.FirstOrDefault(one => one.IsUnverifiedAt(site) && !IsComparable(one))
            is { } hidden
            ? $"no comparison shows what operation {hidden.Id} may have done at {site}. Undo it at that site's service, then run "
                + $"'cheops operations skip {hidden.Id} --site {site}'"
            : null;

    /// <summary>Ends a command that would report all replicas as equal.</summary>
    /// <exception cref="CommandException">One cannot be verified.</exception>
    public void RequireVerifiable(ReplicantRecord record)
    {
        if (record.LocalIds.Keys.Select(site => WhyUnverifiable(record, site)).OfType<string>().FirstOrDefault() is { } reason)
            throw new CommandException(409, $"the compared fields of {record.Key} are the same at all sites, but {reason}");
    }

    private bool IsComparable(OperationView operation)
    {
        if (operation.IsOfItem) return true;
        var match = context.ProfileOf(operation.Key).Paths.Match(Encoding.UTF8.GetBytes(operation.Target.Split('?')[0]));
        var action = Encoding.UTF8.GetString(match.Action).TrimEnd('/');
        return match.Resource is { } kind
            && (action.Length == 0 || kind.Actions.ContainsKey(action) || kind.Operations.Any(one => one.Action == action));
    }

    private bool IsVerifiedByItself(OperationView operation) =>
        operation.IsUnverifiedAt(context.Site) && (operation.IsOfItem || deleted.IsLeft(operation));

    private async Task VerifyAsync(ReplicantRecord record, Func<OperationView, bool> selects, CancellationToken cancellation)
    {
        if (groups.Find(record.Group) is not { } group || group.BacklogOf(record.Key) is var before && !before.Failed.Any(selects)) return;
        var applied = group.LastAppliedUnixMs(record.Key, context.Site);
        var compared = await comparison.CompareAsync(record, withData: true, isUnlimited: false, cancellation);

        // A later change that only some replicas have yet could make them look alike.
        var after = group.BacklogOf(record.Key);
        if (applied != group.LastAppliedUnixMs(record.Key, context.Site)) return;
        if (compared.Any(check => check.State == ReplicaState.Differs && !after.HasFailedAt(check.Site))) return;
        var equal = compared.Where(one => one.State == ReplicaState.Same && after.OpenAt(one.Site) == 0).Select(one => one.Site).ToList();
        var hasMeasure = equal.Any(site => !after.HasFailedAt(site)) || group.RemainingSites.All(equal.Contains);
        if (!hasMeasure || !equal.Contains(context.Site)) return;
        await SupersededFailures.SkipAsync(group, [.. before.Failed.Where(selects)], [.. equal], cancellation);
    }
}
