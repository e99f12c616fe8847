using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Executes the operations on a container that this site had before (<see cref="Containers"/>). They leave the container alone. A deletion
/// deletes the replicas in it one by one, as its user, since the other sites' containers have taken theirs along. A deletion leaves
/// an adopted resource (<see cref="Adoptions"/>) in the same way.
/// </summary>
/// <remarks><c>helm uninstall --wait</c> keeps finding such a container by its name, and times out.</remarks>
internal sealed class UnconfirmedContainer(ReplicationContext context, ResourceIndex index, GroupRegistry groups)
{
    private readonly string _site = context.Site;

    /// <summary>Writes are routed past such a site, so it decides only the change that adopts, or in the place of another site.</summary>
    public bool Handles(ExecutionJob job) => job.Operation.Kind == OperationKind.Delete
        ? job.Replicant?.OutlivesDeletionAt(_site) == true
        : job.Replicant?.IsUnconfirmedAt(_site) == true && job.Operation is not { Kind: OperationKind.Create, Method: "POST" }
            && job is not { Decides: true, View: { IsTakenOver: false, Kind: OperationKind.Update } };

    /// <param name="attempt">The attempt.</param>
    /// <param name="run">Makes an attempt at an ordinary operation.</param>
    public async Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        var isAdopted = job.Replicant!.IsAdoptedAt(_site);
        var reason = isAdopted ? Adoptions.Describe(operation.Replicant, _site, true) : Containers.Describe(operation.Replicant, _site);
        if (job is { Decides: true, View.IsTakenOver: true }) return new(ExecutionOutcome.InDoubt(reason));
        if (job.Decides) return new(ExecutionOutcome.Without(OutcomeKind.Refused, 409, reason));
        if (operation.Kind != OperationKind.Delete) return new(ExecutionOutcome.Without(OutcomeKind.Absent, 0, reason));

        var query = operation.Query;
        foreach (var found in ContentsOf(job))
        {
            if (groups.Find(found.Group)?.BacklogOf(found.Key).Queue.Any(IsEarlierHere) == true)
            {
                attempt.Context.ReportWaiting($"an earlier change of {found.Key.DisplayPath()} comes first");
                return AttemptResult.RetryLater;
            }

            if (index.Find(found.Group, found.Key) is not { } content || !content.LocalIds.ContainsKey(_site)) continue;
            var deletion = operation with { Replicant = content.Key, Resource = content.Resource, Target = content.Key.ItemPath() + query };
            var view = new OperationView(deletion, job.View.Position, job.View.Decider, job.View.Sites);
            var result = await run(attempt with { Job = job with { Operation = deletion, View = view, Replicant = content } });
            if (result.Outcome is not { } outcome) return result;
            if (outcome.Kind is not (OutcomeKind.Done or OutcomeKind.Absent))
            {
                var failure = $"the contained {content.Key.DisplayPath()} was not deleted: {Excerpts.Quoted(outcome.Result)}";
                return new(ExecutionOutcome.Without(OutcomeKind.Refused, outcome.Result.Status, failure));
            }

            index.MarkTerminating(content.Group, content.Key, content.CreatedBy);
            context.Events.Publish(new ReplicaDeleted(content, deletion, IsTerminating: true));
        }

        return new(ExecutionOutcome.NoReplica(
            $"{_site} had {operation.Replicant.MetaId} before and has not confirmed it as a replica, so it stays there "
            + $"with {_site}'s own contents{(isAdopted ? "" : ". The replicants in it are deleted")}"));

        bool IsEarlierHere(OperationView other) => other.IsOpenAt(_site) && other.AtUnixMs <= operation.AtUnixMs;
    }

    // What was made after the deletion is in a new container of the name. What no deleted container has held stays at all its sites.
    private List<ReplicantRecord> ContentsOf(ExecutionJob job)
    {
        var (container, deletedAt) = (job.Replicant!, job.Operation.AtUnixMs);
        if (context.ResourceOf(container) is not { } kind || !kind.IsContainer()) return [];
        var (profile, name) = (context.ProfileOf(container.Key), container.LocalIds[_site]);
        var contents = index.Store.FindAll(record => record.Key.Service == container.Key.Service && record.CreatedUnixMs <= deletedAt
            && profile.NameOfContainer(kind, record.Key) == name);
        var later = groups.Find(job.Group)?.History().RemoveAll(other =>
            other is not { Kind: OperationKind.Create, Decision: Decision.Accepted } || other.AtUnixMs <= deletedAt) ?? [];
        return contents.FindAll(record => !later.Any(create => create.Key == record.Key)
            && groups.SitesOf(record.Group).Any(site => job.View.Sites.Contains(site) && !container.IsUnconfirmedAt(site)));
    }
}
