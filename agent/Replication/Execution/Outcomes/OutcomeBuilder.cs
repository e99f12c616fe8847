using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>Makes the outcome of an executed operation: the replica's id and identity, and whether it is terminating.</summary>
internal sealed class OutcomeBuilder(ReplicationContext context, ReplicaIds ids, JobReader replicas, Journal journal)
{
    private readonly UnnamedCreates _paths = new(context, ids, replicas, new PathFinder(context, ids, replicas));

    /// <inheritdoc cref="UnnamedCreates.ListBeforeAsync"/>
    public ValueTask<CollectionSnapshot?> ListBeforeAsync(ExecutionJob job, CancellationToken cancellation) =>
        _paths.ListBeforeAsync(job, cancellation);

    /// <summary>The outcome of an operation that a read has shown to be executed.</summary>
    public ValueTask<ExecutionOutcome> DoneAsync(ExecutionJob job, OutcomeEvidence evidence) =>
        DoneAsync(job, evidence.Resource, evidence.LocalId);

    /// <param name="job">The job.</param>
    /// <param name="response">The service's response; null when it was lost, and the client gets a bare success instead.</param>
    /// <param name="localId">The id of what a create has made; empty to take it from the response.</param>
    public async ValueTask<ExecutionOutcome> DoneAsync(ExecutionJob job, BufferedResponse? response, string localId = "")
    {
        var isLost = response is null;
        response ??= new BufferedResponse(job.Operation.Kind == OperationKind.Delete ? 204 : 200, default, default);
        if (job.Operation.Kind == OperationKind.Create && localId.Length == 0)
            return await CreatedAsync(job, response, ids.LocalIdIn(job.Operation, response));
        var outcome = Done(job, response.Status, localId, response);
        if (isLost && job.Operation is { Kind: OperationKind.Delete } deletion
            && deletion.ResourceProfile is { Traits.DeletesWithBodies: true }
            && deletion.Rules.Writes.DeletionConfirmed() is { } body)
        {
            outcome = outcome with { Response = new(200, "Content-Type: application/json\r\n"u8.ToArray(), body) };
        }

        return await IsTerminatingAsync(job, response) ? outcome with { IsTerminating = true } : outcome;
    }

    /// <summary>The outcome of an operation of whose response the journal has a note.</summary>
    public async Task<ExecutionOutcome> RecalledAsync(ExecutionJob job, int status, string localId) =>
        await CreatedAsync(job, new BufferedResponse(status, default, default), localId) with { Response = null };

    /// <summary>The outcome of an operation whose response is known, at least from the journal.</summary>
    public ExecutionOutcome Done(ExecutionJob job, int status, string localId, BufferedResponse? response)
    {
        var (operation, key) = (job.Operation, job.View.Key);
        var shown = response is { IsAgents: true } ? new BufferedResponse(status, default, default) : response;
        if (operation.Kind != OperationKind.Create)
        {
            var newId = !ReplicaIds.MayChangeId(operation) ? "" : response is null ? localId : ids.LocalIdIn(operation, response);
            return new(OutcomeKind.Done, new ServiceResult(status, newId, ReportedFailures.In(operation, response)), "", shown);
        }

        var metaId = key.MetaId.Length > 0 ? ""
            : ReplicaAddress.Parse(localId).Id.Length > 0 ? ids.NewMetaId(key, operation.Resource, localId)
            : job.View.Id.ToString();

        // A PUT or PATCH that entered where the replicant was not known yet has changed the replica, which keeps its id.
        if (localId.Length == 0 && operation.Method != "POST") localId = job.Replicant?.LocalIds.GetValueOrDefault(context.Site) ?? "";
        var identity = response is { Status: < 400 } ? ResourceIdentity.Of(operation.ResourceProfile, response.Body.Span) : "";
        var result = new ServiceResult(status, localId.Length > 0 ? localId : key.MetaId, "")
        {
            Identity = context.Digests.Conceal(operation.ResourceProfile, identity),
            Generated = GeneratedValues.AreNeededBy(operation) ? identity : "",
        };
        return new(OutcomeKind.Done, result, metaId, shown);
    }

    private async Task<ExecutionOutcome> CreatedAsync(ExecutionJob job, BufferedResponse response, string localId)
    {
        var found = await _paths.FindAsync(job, response, localId);
        var (address, warning) = found;
        if (response.Status == 201) NoteCreated(job, address.Id);

        // The journal has the guess, and not all of the response that has disproved it.
        if ((found.IsByLookup || !address.HasIdInPath) && address.ToString() != localId && journal.Find(job.Operation.Id) is not null)
            await journal.NoteResponseAsync(job.Operation.Id, response.Status, address.ToString());
        var outcome = Done(job, response.Status, address.ToString(), response);
        return warning.Length == 0 ? outcome : outcome with { Result = outcome.Result with { Excerpt = Excerpts.Of(warning) } };
    }

    private async Task<bool> IsTerminatingAsync(ExecutionJob job, BufferedResponse response)
    {
        if (job.Operation.Kind != OperationKind.Delete || job.Replicant is null || response.Status >= 400) return false;
        if (job.Operation.SparesResourceAt(context.Site)) return false;
        if (Termination.IsGone(job.Operation.Rules.Resources, response.Body)) return false;

        // Some services respond with the last state of a resource that is gone, so a read has the last word. A query may name a part.
        var mayRemain = response.Status == 202 || context.IsTerminating(job.Operation, response) || job.Operation.Target.Contains('?')
            || job.Operation.ResourceProfile is { EndsLater: true };
        return mayRemain && (await replicas.ReadItemAsync(job, CancellationToken.None)).Response is { Status: 200 };
    }

    // Ids are translated without a look at the tenant, so a service that counts them for each tenant needs a person.
    private void NoteCreated(ExecutionJob job, string localId)
    {
        var key = job.View.Key;
        if (!ids.NoteCreated(key, localId, job.Operation) || job.Operation.DecodedHeaders.Tenant.Length == 0) return;
        context.Events.Publish(new DataDamaged(
            $"{key.Service} at {context.Site} has given two replicas in {key.Collection} the same id. If they belong to different "
            + "tenants, responses show the meta-id of the wrong one. Replicate that collection in one tenant only"));
    }
}
