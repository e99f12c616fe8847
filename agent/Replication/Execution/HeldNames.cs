using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Outcomes;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Reads, before a POST, the paths that its client's ids lead to. A service may accept a name that is taken: it replaces the resource,
/// or responds with 202 and fails later. What the site had would then pass for the replica, and a deletion would destroy it.
/// </summary>
/// <remarks>
/// It reads where <see cref="ReplicaIdentityCheck"/> knows of no name that must be free: at the deciding site, whose service has the last
/// word, and for a number or a UUID. Without a profile, only the deciding site's response shows which member of the request is the id.
/// </remarks>
internal sealed class HeldNames(
    ReplicationContext context, LocalInstance instance, RequestBuilder requests, JobReader replicas, CreateLookup creates)
{
    /// <summary>Notes what the site has in <see cref="RetryState.Held"/>. A following site does not replace another resource.</summary>
    public async ValueTask<IdentityCheckResult> CheckAsync(Attempt attempt)
    {
        var (job, operation, retry) = (attempt.Job, attempt.Operation, attempt.Retry);
        foreach (var id in IdsOf(job).Where(id => !IsReplica(job, id)))
        {
            var path = PathOf(job, id);
            var read = await ReadAsync(attempt, path);
            if (read is null or { Status: not (500 or 501) } && ServiceStatus.IsBusy(read?.Status ?? 503))
            {
                if (!retry.MayBeExecuted) retry.Held = retry.Held.SetItem(path, false);
            }
            else if (!Shows(operation, read!, id))
            {
                retry.Held = retry.Held.Remove(path);
            }
            else if (!retry.MayBeExecuted || creates.MayHaveMade(job, read!) == false)
            {
                if (!job.Decides && operation.DifferencesFrom(read!.Body, requests.Desired(operation)) is not [])
                    return new(ReplicaPresence.NameInUse, $"{context.Site} has another resource with the id {id}, which is not replaced");
                retry.Held = retry.Held.SetItem(path, true);
            }
        }

        return IdentityCheckResult.Here;
    }

    /// <summary>Whether the site had what a create seems to have made; null when neither the read nor the status tells.</summary>
    public static bool? HadBefore(Attempt attempt, ExecutionOutcome done)
    {
        if (done.Result.LocalId.Length == 0 || done.IsAdopted) return false;
        if (!attempt.Retry.Held.TryGetValue(attempt.Job.View.Key.ItemPath(done.Result.LocalId), out var isShown)) return false;
        return isShown ? true : done.Result.Status == 201 ? false : null;
    }

    // A service with this trait refuses every name that is taken. Replacing an earlier replica is meant.
    private static IEnumerable<string> IdsOf(ExecutionJob job)
    {
        var (operation, view) = (job.Operation, job.View);
        if (operation is not { Method: "POST", Operator: not Operation.OfFleet, ResourceProfile: { Traits.RefusesRevival: false } kind }
            || view.Makes != view.Id || view.Sites.Length < 2 || job.IsForgotten || job.Replicant?.Earlier is not null)
        {
            return [];
        }

        if (kind.IdChosenBy == IdChooser.Client && operation.Replicant.MetaId.Length > 0) return [operation.Replicant.MetaId];
        if (!kind.Collection.IsConvention) return [];
        var ids = PathCandidates.RequestedIds(kind, view.Key.Collection, operation.Body);
        return job.Decides ? ids
            : view.ResultAt(view.Decider) is { LocalId: [_, ..] made } ? ids.Where(id => PathOf(job, id) == view.Key.ItemPath(made))
            : [];
    }

    private static string PathOf(ExecutionJob job, string id) => job.View.Key.ItemPath(job.View.Key.LocalIdFor(id));

    // At a following site the index has the create's own replicant already, without a replica.
    private bool IsReplica(ExecutionJob job, string id) => job.Decides
        ? instance.Ids.IsReplica(job.View.Key, job.Operation.Resource, id)
        : instance.Ids.IsOfOtherReplicant(job.View.Key, job.Operation.Resource, id);

    // A header or a parameter may choose the tenant, or may mean nothing to a GET.
    private async Task<BufferedResponse?> ReadAsync(Attempt attempt, string path) =>
        TenantMarks.Of(attempt.Operation) is { } marks
        && (await instance.Tenants.ReadAsync(attempt.Operation, marks, path, attempt.Cancellation, ReadOptions.WithFallback)).Response
            is var meant and (null or { Status: 200 or 404 })
            ? meant
            : (await replicas.ReadAsync(attempt.Operation, path, attempt.Cancellation)).Response;

    // Some paths respond with 200 to any name, and some services go on showing what they have deleted.
    private bool Shows(DecodedOperation create, BufferedResponse read, string id) =>
        read.Status == 200 && !context.IsTerminating(create, read) && ShapeReader.Of(read.Body.Span) is var shape
        && (PathCandidates.ValuesIn(read.Body.Span).Contains(id)
            || (create.Replicant.MetaId.Length > 0 && shape is { Places.Length: > 1, ReportsFailure: false }));
}
