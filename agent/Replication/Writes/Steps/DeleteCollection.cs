using Cheops.Agent.Calls;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Steps;

/// <summary>
/// Deletes a collection, or the part of it that a selector chooses. This site's service lists what is meant. Each replicant in the list is
/// deleted by a write of its own, and the request then deletes the rest at this site.
/// </summary>
/// <remarks><c>submit</c> runs the pipeline's steps after the capture for one replicant.</remarks>
internal sealed class DeleteCollection(
    ReplicationContext context,
    LocalInstance instance,
    OperatorPolicies policies,
    OperationCapture capture,
    Func<WriteContext, Task<WriteOutcome>> submit) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Operation;
        write.Request.Exchange.WatchClient();
        var listed = new ListedIds(write.Shape.Resource);
        var target = instance.Ids.LocalTarget(operation);
        var reply = await instance.Reader.GetAsync(operation, target, ReadOptions.None, context.Closing, piece =>
        {
            listed.Feed(piece.Span);
            return default;
        });
        if (reply.Response is not { Status: 200 } || !listed.IsWhole)
        {
            var reason = reply.Response is { Status: not 200 } response
                ? $"it answered {response.Status} when it was asked what is to be deleted"
                : $"it did not tell what is to be deleted: {reply.Detail}";
            return CallProblems.NotConnected(context.Site, write.Request.Service, new IOException(reason));
        }

        var query = operation.Target[operation.Target.Split('?')[0].Length..];
        foreach (var replicant in write.Members)
        {
            var record = replicant.Record!;
            if (record.AddressAt(context.Site) is not { } address || !listed.Has(address.Id)) continue;
            var deletion = operation with { Replicant = record.Key, Target = record.Key.ItemPath() + query };
            using var member = write.ForMember(replicant, policies.Of((ReplicationOperator)record.Operator), deletion);
            await capture.ReissueAsync(member, member.Sites);
            if (await submit(member) is var outcome && !IsSettled(member, outcome)) return outcome;
        }

        return new WriteOutcome.RunLocally();
    }

    // Another client may have deleted the replicant since it was listed. A resource that proves to be this site's own goes with the rest.
    private bool IsSettled(WriteContext member, WriteOutcome outcome) =>
        outcome is WriteOutcome.Decided { Submission: var submission }
        && (submission.Operation.Decision == Decision.Accepted
            || submission.Response is { Status: 404 or 410 }
            || member.FoundNoReplicaAt(context.Site));
}
