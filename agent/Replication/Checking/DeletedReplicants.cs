using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Ends the operations that have failed at this site and outlast their replicant, once a read shows that the resource is gone here too:
/// the lapse of a deleted resource that a snapshot has brought back, and a change that was given up after the deletion.
/// </summary>
/// <remarks>It deletes nothing: the service may have given the resource's name or id to another one since.</remarks>
internal sealed class DeletedReplicants(ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalInstance instance)
{
    private string Site => context.Site;

    /// <summary>The replicants that have such operations, with their groups.</summary>
    public IEnumerable<(ReplicantKey Key, ISiteGroup Group)> All() =>
        groups.All.SelectMany(group => group.Diverged().Where(IsLeft).Select(operation => (operation.Key, group))).Distinct();

    /// <summary>The group that has such operations on a replicant; null for none.</summary>
    public ISiteGroup? GroupOf(ReplicantKey key) =>
        index.Find(key) is null ? groups.All.FirstOrDefault(group => group.BacklogOf(key).Failed.Any(IsLeft)) : null;

    // A write to a path without items reaches all sites without a replicant.
    public bool IsLeft(OperationView operation) => (Lapses.IsRevivedAt(operation, Site) || (operation.IsUnverifiedAt(Site)
            && context.ResourceOf(operation.Key, operation.Resource) is { HasNoItems: false, IsVerbatim: false }))
        && index.Find(operation.Key) is null;

    /// <exception cref="IOException">The service or the group cannot be asked.</exception>
    public async Task<SiteRepairResult> RepairAsync(ISiteGroup group, ReplicantKey key, RepairMode mode, CancellationToken cancellation)
    {
        if (mode == RepairMode.DryRun) return new(RepairState.Wrong, $"is no replicant any more, and may exist at {Site}");

        // The rest of the log may create the replicant again.
        await group.BarrierAsync(cancellation);
        var result = new SiteRepairResult(RepairState.Right);
        foreach (var operation in group.BacklogOf(key).Failed.Where(IsLeft))
        {
            var path = operation.IsGivenUp ? key.ItemPath() : RevivedPathIn(operation);
            if (path is null) return LeftToPerson(operation);
            if (!await IsGoneAsync(operation, path, cancellation)) return new(RepairState.Unrepaired, AdviceOn(operation, path));

            await SupersededFailures.SkipAsync(group, [operation], [Site], cancellation);
            result = new(RepairState.Repaired, $"the deleted resource is gone at {Site} too");
        }

        return result;
    }

    // No read can look for the resource.
    private SiteRepairResult LeftToPerson(OperationView operation) => new(
        RepairState.Unrepaired, $"a deleted resource may exist at {Site} again. Delete it there, then run {SkipOf(operation)}");

    /// <summary>Where the resource of a lapse may exist again; null when that is not known, or is no path of its collection.</summary>
    private static string? RevivedPathIn(OperationView lapse) =>
        Lapses.RevivedIn(lapse) is var path && path.StartsWith($"{lapse.Key.Collection}/", StringComparison.Ordinal)
        && lapse.Key.ItemPath(Uri.UnescapeDataString(path[(lapse.Key.Collection.Length + 1)..])) == path
            ? path
            : null;

    // A replicant also ends here when the site leaves it and keeps its replica. Only a lapse proves a deletion.
    private string AdviceOn(OperationView operation, string path) => operation.IsGivenUp
        ? $"a change that was given up may have reached {path} at {Site}, which is no replica. Look at that resource, then run "
            + SkipOf(operation)
        : $"the resource was deleted, but {path} may exist at {Site}. Delete it directly at that site's service, and repeat the repair. "
            + $"To keep it there, run {SkipOf(operation)}";

    private string SkipOf(OperationView operation) => $"'cheops operations skip {operation.Id} --site {Site}'";

    private async Task<bool> IsGoneAsync(OperationView operation, string path, CancellationToken cancellation)
    {
        var key = operation.Key;
        var read = instance.Operations.Read(Principal.Operator(key.Service, context.ProfileOf(key)), key, operation.Resource);
        var reply = await instance.Reader.GetAsync(read, path, ReadOptions.WithFallback | ReadOptions.Outline, cancellation);
        return reply.Response is { } response ? response.Status is 404 or 410 : throw new IOException(reply.Describe());
    }
}
