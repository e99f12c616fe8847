using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>Reads the identity of what a create has made, where its response does not tell it. Most creates need no read.</summary>
internal sealed class CreatedIdentity(ReplicationContext context, TenantLook tenants, JobReader replicas)
{
    /// <summary>The outcome of an operation, with that identity if it is an executed create, or a change that has set it.</summary>
    public async ValueTask<ExecutionOutcome?> CompleteAsync(ExecutionJob job, ExecutionOutcome? outcome)
    {
        var operation = job.Operation;
        if (outcome is { Kind: OutcomeKind.Done } && job.Replicant is { } known && operation.DecodedHeaders.Tenant.Length > 0)
        {
            if (operation.TiesAt(context.Site)) tenants.NoteCreated(known.Key, known.CreatedBy, operation);
            else if (!job.Decides && operation.Kind == OperationKind.Update)
                await tenants.NoteChangedAsync(operation, known.Key, job.ItemPathAt(context.Site));
        }

        if (outcome is { Kind: OutcomeKind.Done } && GeneratedValues.AreSetBy(operation)) return await RenewedAsync(job, outcome);
        if (operation.Kind != OperationKind.Create || outcome is not { Kind: OutcomeKind.Done, Result.LocalId.Length: > 0 }) return outcome;

        // Before the resource exists, no read shows whether a parameter names the default tenant.
        var key = outcome.MetaId.Length > 0 ? job.View.Key with { MetaId = outcome.MetaId } : job.View.Key;
        var path = key.ItemPath(outcome.Result.LocalId);
        if (job.View.IsInOtherTenant || (await tenants.FindAsync(operation, path, ReadOptions.WithFallback)).Tenant == Tenant.Other)
            return With(ServiceResult.OfOtherTenant);

        var isNew = operation.Method == "POST" || job.Replicant is null;
        tenants.NoteCreated(key, isNew ? job.View.Makes : job.Replicant!.CreatedBy, operation);
        return outcome.Result.Identity.Length == 0 && MayStateOwnAge(operation)
            && (await replicas.ReadAsync(operation, path, context.Closing)).Response is { Status: 200 } item
                ? With(context.Digests.Of(operation.ResourceProfile, item.Body.Span))
                : outcome;

        ExecutionOutcome With(string identity) => outcome with { Result = outcome.Result with { Identity = identity } };
    }

    // A service may store a value in another form than it was sent in.
    private async Task<ExecutionOutcome> RenewedAsync(ExecutionJob job, ExecutionOutcome outcome)
    {
        var known = job.Replicant?.Identities.GetValueOrDefault(context.Site) ?? "";
        if (ResourceIdentity.WithoutMarks(known) is "" or ResourceIdentity.ByName) return outcome;
        var read = (await replicas.ReadItemAsync(job, context.Closing)).Response;
        var identity = context.Digests.Of(job.Operation.ResourceProfile, (read is { Status: 200 } ? read.Body : job.Operation.Body).Span);
        return outcome with { Result = outcome.Result with { Identity = identity } };
    }

    // Otherwise the first change would judge the replica by its age, and a user's file may state any time as that of its creation.
    private static bool MayStateOwnAge(DecodedOperation create) =>
        create.ResourceProfile is { Sameness.IsEmpty: true, IsVerbatim: false } kind
        && (create.BodyHash.IsEmpty
            ? ResourceIdentity.Of(kind, create.Body.Span) is not ("" or ResourceIdentity.ByName)
            : create.IsJson() || (kind.HasSlashes && create.BodySize <= Bounds.OperationResponseSizeMax));
}
