using System.Collections.Concurrent;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>
/// Lets a change that this site's service has refused go on when what it needs has arrived here, by whatever way. It reads the missing
/// resources as the change's user, with backoff, and asks no other site.
/// </summary>
/// <remarks>It retries only a replicant's latest change, since an older one would undo the later ones.</remarks>
internal sealed class NeedArrivals(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, RecentChanges recent, NeedFinder finder,
    OperationOrigins origins) : IStandingStep
{
    // True while something is missing. False once there is nothing to wait for, so that no refusal is retried twice for one arrival.
    private readonly ConcurrentDictionary<OperationId, bool> _waits = new();

    public ReconcileStep Step => ReconcileStep.AwaitDependencies;

    /// <inheritdoc/>
    public IEnumerable<ReplicantKey> Wanted(List<ReplicantKey> queued)
    {
        foreach (var (id, _) in _waits)
        {
            if (groups.All.All(group => group.Find(id) is null or { IsFinished: true, IsDiverged: false })) _waits.TryRemove(id, out _);
        }

        return groups.All.SelectMany(static group => group.Diverged()).Where(MayWait).Select(static failed => failed.Key).Distinct()
            .Take(Bounds.RepairsMax);
    }

    public async Task<WorkResult> RunAsync(ReplicantKey key)
    {
        var isDone = true;
        foreach (var group in groups.All.ToArray())
        {
            foreach (var failed in group.Diverged().Where(failed => failed.Key == key && MayWait(failed)))
                isDone &= await TryRetryAsync(group, failed.Id);
        }

        return isDone ? WorkResult.Done : WorkResult.Retry;
    }

    private bool MayWait(OperationView operation) => IsRefusedHere(operation) && _waits.GetValueOrDefault(operation.Id, true);

    private bool IsRefusedHere(OperationView operation) =>
        operation is { Kind: OperationKind.Create or OperationKind.Update, IsLapse: false, IsRepair: false, IsGivenUp: false }
        && operation.StepAt(context.Site) == SiteStep.Failed && operation.ResultAt(context.Site)?.Status is 400 or 403 or 404 or 422;

    // False while a dependency is missing, or cannot be read.
    private async Task<bool> TryRetryAsync(ISiteGroup group, OperationId id)
    {
        if (group.Find(id) is not { } failed || !IsRefusedHere(failed) || await group.ReadRequestAsync(id) is not { } request) return false;

        // What it needs may have come between the refusal and the first read. Only a create may be tried on that suspicion.
        var hasWaited = _waits.ContainsKey(failed.Id);
        var decoded = context.Decode(origins.AdmitFollowed(request));
        var needs = decoded.References.Needs(context.Profiles).FindAll(need => need.IsRequired);
        foreach (var need in needs)
        {
            if (await finder.ReadAsync(decoded with { Replicant = need.Key, Resource = need.Kind.RecordedName }) is not { } read)
                return false;
            if (read.Status != 404 && !IsUnfinished(need, read)) continue;
            _waits[failed.Id] = true;
            return false;
        }

        var isSuspected = failed.Kind == OperationKind.Create && needs.Exists(static need => need.Reference is not null);
        if ((hasWaited || isSuspected) && IsLatest(group, failed))
            await group.ResolveAsync(new OperationResolution(failed.Id, context.Site, Resolve.Retry), context.Closing);
        _waits[failed.Id] = false;
        return true;
    }

    // An image is there long before its data.
    private static bool IsUnfinished(Need need, BufferedResponse read) => read.Status == 200 && need.Kind.Rest is { } rest
        && ResourceReadiness.Of(rest, read.Body, isAccepted: true).Kind != ReadinessKind.Ready;

    // Repeating an older change would undo the later ones, or leave them out.
    private bool IsLatest(ISiteGroup group, OperationView failed) => index.Find(group.Id, failed.Key) is { } record
        && record.LocalIds.ContainsKey(context.Site) == (failed.Kind == OperationKind.Update)
        && (group.Traits.MayRetryLate || (recent.Of(failed.Key) is [.., var last] && last.Id == failed.Id));
}
