using Cheops.Agent.Calls;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Makes a replicant of this site's resource before a write that names several sites changes it. For a client that applies a manifest to
/// a replicant, it first gives a copy to each site that has lost its replica. Nothing of that happens for a write that this site's
/// service refuses (<see cref="WriteVerdict"/>).
/// </summary>
internal sealed class AdoptExisting(
    ReplicationContext context, ScopedRepair repair, LocalInstance instance, DryRuns dryRuns, DirectSender sender) : IWriteStep
{
    // For other changes of a replicant an extra round trip is not worth it. RepairMissing follows them where a site reports a loss.
    public bool AppliesTo(WriteContext write) => write is { NamesItem: true, NamesSites: true, MayAdopt: true, IsDeletion: false }
        && (write.Plan.Replicant is null || AppliesManifest(write))
        && write.Group.Sites.Contains(context.Site) && !write.Operation.IsOptimistic();

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (site, request, translation) = (context.Site, write.Request, instance.Translation);
        RepairResult result;
        var verdict = new WriteVerdict(context, instance, dryRuns, sender, write);
        try
        {
            result = await repair.RunAsync(write, write.Group, verdict, TakeClientsRead(write));
        }
        catch (IOException e) when (e is not GroupException)
        {
            if (await verdict.FindRefusalAsync() is { } refusal) return refusal;

            // Only the write's own read has a credential whose header has no telling name.
            return write.Plan.Replicant is null && verdict.HasFoundNothing ? null : CallProblems.NotConnected(site, request.Service, e);
        }

        // A role may allow the write without the read. That is enough where nothing has to be copied.
        if (verdict.Outcome is not null) return verdict.Outcome;
        if (result.IsUnreadable && (write.Plan.Replicant is not null || await verdict.IsAbsentAsync())) return null;
        if ((result.IsSiteLocal ? result.Problem!.Detail : result.Warning) is { Length: > 0 } warning) write.Warn(warning);
        if (result.IsSiteLocal) return new WriteOutcome.RunLocally();
        if (result.Problem is not null) return await verdict.FindRefusalAsync() ?? result.Problem;
        write.Adoption = result;

        // The request was captured as a create, or with a local id. It changes the new replicant now.
        if (write.Plan.Replicant is null && result.Record is { } record)
        {
            var operation = write.Operation;
            instance.Tenants.NoteCreated(record.Key, record.CreatedBy, operation);
            var target = translation.Translate(operation.Target, request.Profile, request.Service, Direction.ToMeta);
            operation = operation with { Kind = OperationKind.Update, Replicant = record.Key, Target = target };
            write.Operation = operation.IsJson() && !operation.Body.IsEmpty
                ? operation.WithBody(translation.Translate(operation.Body, target, request.Profile, request.Service, Direction.ToMeta))
                : operation;
        }

        return null;
    }

    // A whole manifest need not follow a read of its own client.
    private ServiceReply? TakeClientsRead(WriteContext write) =>
        write.Operation is { Method: "PATCH" } patch && !patch.Rules.Writes.ResetsOmittedFields(patch.MediaType())
            ? instance.EqualReplicas.Take(patch, write.Group.Sites)
            : null;

    public static bool AppliesManifest(WriteContext write) =>
        write.Operation.IsDeclarative() && write.Request.Profile.Apply?.IsBy(write.Request.Exchange.Request) == true;
}
