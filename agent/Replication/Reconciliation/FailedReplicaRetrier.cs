using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Goes back to sites that have refused a replica or a change, with backoff, and soon after the replicant's next change. The namespace or
/// the permission may exist by now. <see cref="RepairPlanner.RemedyFor"/> chooses what is done.
/// </summary>
internal sealed class FailedReplicaRetrier
{
    /// <summary>First backoff before a site that has refused a replica or a change is asked again. It doubles each time.</summary>
    private const int RepairPauseMinMs = 10_000;

    /// <summary>Longest backoff before a site that has refused a replica or a change is asked again.</summary>
    private const int RepairPauseMaxMs = 3_600_000;

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly RecentChanges _recent;
    private readonly Reconciler _reconciler;
    private readonly OperationOrigins _origins;
    private readonly SoleWriters _writers;
    private readonly WorkQueue<(GroupId Group, ReplicantKey Key)> _queue;

    public FailedReplicaRetrier(
        ReplicationContext context,
        GroupRegistry groups,
        ResourceIndex index,
        RecentChanges recent,
        Reconciler reconciler,
        OperationOrigins origins)
    {
        (_context, _groups, _index, _recent, _reconciler, _origins) = (context, groups, index, recent, reconciler, origins);
        _writers = new(context);
        _queue = context.NewQueue<(GroupId, ReplicantKey)>(RetryAsync, new Backoff(RepairPauseMinMs, RepairPauseMaxMs));
    }

    /// <summary>A replicant was changed, so the sites that have refused it are asked soon.</summary>
    public void Hasten(GroupId group, ReplicantKey key) => _queue.Hasten((group, key));

    public void Tick()
    {
        var refused = _groups.All.SelectMany(group =>
            group.Diverged().Where(IsRetriable).Select(failed => (group.Id, failed.Key)).Distinct().Take(Bounds.RepairsMax));

        // A refusal does not show while it is retried, and its backoff must outlast that.
        var retried = Array.FindAll(_queue.Keys(), item =>
            _groups.Find(item.Group) is { Traits.MayRetryLate: true } group && !group.BacklogOf(item.Key).IsSettled);
        _queue.Sync([.. refused, .. retried], RepairPauseMinMs);
        _queue.Tick();
    }

    private bool IsRetriable(OperationView operation) =>
        operation is { IsDiverged: true, IsGivenUp: false } && operation.Sites.Any(site => IsRetriableAt(operation, site));

    // A name that is in use stays in use, unless its holder is terminating. An action, such as a restart, is not expected to come late.
    private bool IsRetriableAt(OperationView operation, string site) => operation.StepAt(site) == SiteStep.Failed && operation.Kind switch
    {
        OperationKind.Create => operation.ResultAt(site) is not { Status: 409 } conflict
            || _context.ProfileOf(operation.Key).Trial?.MayPass(Encoding.UTF8.GetBytes(conflict.Excerpt)) == true,
        OperationKind.Update =>
            operation is { RetrySafety: RetrySafety.Idempotent, User.Length: > 0 } && operation.ResultAt(site)?.Status >= 400,
        _ => false,
    };

    // The key leaves the queue when a tick finds no refusal any more. Until then its backoff grows, also after a remedy was proposed.
    private async Task<WorkResult> RetryAsync((GroupId Group, ReplicantKey Key) item)
    {
        if (_groups.Find(item.Group) is not { } group || _index.Find(item.Group, item.Key) is not { } record) return WorkResult.Retry;
        var (refused, closing) = (group.Open(operation => operation.Key == item.Key && IsRetriable(operation)), _context.Closing);
        if (refused.IsEmpty || ResponsibleSite.ForRetry(_context.Mesh.Sites, record, refused[0].Origin) != _context.Site)
            return WorkResult.Retry;

        var remedy = group.Traits.MayRetryLate
            ? RefusalRemedy.Retry
            : RepairPlanner.RemedyFor(refused, _recent.Of(item.Key).LastOrDefault()?.Id);
        if (remedy == RefusalRemedy.Retry)
        {
            foreach (var site in group.Sites.Where(site => IsRetriableAt(refused[0], site)))
                await group.ResolveAsync(new OperationResolution(refused[0].Id, site, Resolve.Retry), closing);
        }
        else if (remedy == RefusalRemedy.Copy || (remedy == RefusalRemedy.Overwrite && !LacksSkippedChange()))
        {
            var isCopy = remedy == RefusalRemedy.Copy;
            if (await FindSoleUserAsync(group, item.Key, refused, isCopy) is not { } user) return WorkResult.Retry;

            var trigger = isCopy ? RepairTrigger.RefusedCreate : RepairTrigger.RefusedChange;
            await _reconciler.ReconcileAsync(new(trigger, group, record) { User = user, Refused = isCopy ? [] : refused }, closing);
        }

        return WorkResult.Retry;

        // The current state has the values of that change, whose user the site has not accepted.
        bool LacksSkippedChange() =>
            group.Sites.Any(site => refused.Any(one => one.StepAt(site) == SiteStep.Failed) && _index.Skipped.Has(record, site));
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
            var principal = Principal.AssertedIn(_origins.TakeOver(request), _context.ProfileOf(key));
            if (!(user ??= principal).IsSameAs(principal)) return null;
        }

        return user;
    }

    private static bool IsAssertedCreate(OperationView operation) => operation is { Kind: OperationKind.Create, User.Length: > 0 };
}
