using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Goes back to sites that have refused a replica or a change, with backoff, and soon after the replicant's next change. The namespace or
/// the permission may exist by now. <see cref="RepairPlanner.RemedyFor"/> chooses what is done.
/// </summary>
internal sealed class FailedReplicaRetrier(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, RecentChanges recent, RepairExecutor repairs,
    OperationOrigins origins) : IStandingStep
{
    private readonly SoleWriters _writers = new(context);

    public ReconcileStep Step => ReconcileStep.RetryRefused;

    /// <inheritdoc/>
    public IEnumerable<ReplicantKey> Wanted(List<ReplicantKey> queued)
    {
        var refused = groups.All.SelectMany(group =>
            group.Diverged().Where(IsRetriable).Select(static failed => failed.Key).Distinct().Take(Bounds.RepairsMax));

        // A refusal does not show while it is retried, and its backoff must outlast that.
        var retried = queued.Where(key =>
            groups.All.Any(group => group.Traits.MayRetryLate && !group.BacklogOf(key).IsSettled));
        return refused.Union(retried);
    }

    // The key leaves the queue when a tick finds no refusal any more. Until then its backoff grows, also after a remedy was proposed.
    public async Task<WorkResult> RunAsync(ReplicantKey key)
    {
        foreach (var group in groups.All.ToArray())
        {
            if (index.Find(group.Id, key) is { } record) await RetryAsync(group, record);
        }

        return WorkResult.Retry;
    }

    private bool IsRetriable(OperationView operation) =>
        operation is { IsDiverged: true, IsGivenUp: false } && operation.Sites.Any(site => IsRetriableAt(operation, site));

    // A name that is in use stays in use, unless its holder is terminating. An action, such as a restart, is not expected to come late.
    private bool IsRetriableAt(OperationView operation, string site) => operation.StepAt(site) == SiteStep.Failed && operation.Kind switch
    {
        OperationKind.Create => operation.ResultAt(site) is not { Status: 409 } conflict
            || context.ProfileOf(operation.Key).Trial?.MayPass(Encoding.UTF8.GetBytes(conflict.Excerpt)) == true,
        OperationKind.Update =>
            operation is { RetrySafety: RetrySafety.Idempotent, User.Length: > 0 } && operation.ResultAt(site)?.Status >= 400,
        _ => false,
    };

    private async Task RetryAsync(ISiteGroup group, ReplicantRecord record)
    {
        var key = record.Key;
        var refused = group.OpenOf(key).RemoveAll(operation => !IsRetriable(operation));
        if (refused.IsEmpty || ResponsibleSite.ForRetry(context.Mesh.Sites, record, refused[0].Origin) != context.Site) return;

        var remedy = group.Traits.MayRetryLate
            ? RefusalRemedy.Retry
            : RepairPlanner.RemedyFor(refused, recent.Of(key).LastOrDefault()?.Id);
        if (remedy == RefusalRemedy.Retry)
        {
            foreach (var site in group.Sites.Where(site => IsRetriableAt(refused[0], site)))
                await group.ResolveAsync(new OperationResolution(refused[0].Id, site, Resolve.Retry), context.Closing);
        }
        else if (remedy == RefusalRemedy.Copy || (remedy == RefusalRemedy.Overwrite && !LacksSkippedChange()))
        {
            var isCopy = remedy == RefusalRemedy.Copy;
            if (await FindSoleUserAsync(group, key, refused, isCopy) is not { } user) return;

            var trigger = isCopy ? RepairTrigger.RefusedCreate : RepairTrigger.RefusedChange;
            await repairs.RepairAsync(new(trigger, group, record) { User = user, Refused = isCopy ? [] : refused }, context.Closing);
        }

        // The current state has the values of that change, whose user the site has not accepted.
        bool LacksSkippedChange() =>
            group.Sites.Any(site => refused.Any(one => one.StepAt(site) == SiteStep.Failed) && index.Skipped.Has(record, site));
    }

    // Users of one name may differ in their impersonation, the limits of their tokens, or the site where they have entered.
    private async Task<Principal?> FindSoleUserAsync(ISiteGroup group, ReplicantKey key, ImmutableArray<OperationView> refused, bool isCopy)
    {
        Principal? user = null;
        foreach (var operation in isCopy ? [refused.First(IsAssertedCreate)] : refused)
        {
            if (await group.ReadRequestAsync(operation.Id) is not { } request) return null;

            // A copy has the current state. The site has judged none of the other users who may have written that.
            if (isCopy && !_writers.IsOnly(key, request)) return null;
            var principal = Principal.AssertedIn(origins.TakeOver(request), context.ProfileOf(key));
            if (!(user ??= principal).IsSameAs(principal)) return null;
        }

        return user;
    }

    private static bool IsAssertedCreate(OperationView operation) => operation is { Kind: OperationKind.Create, User.Length: > 0 };
}
