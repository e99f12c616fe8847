using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Merging;

/// <summary>The policy of <c>&amp;~</c>: a write asks no other site, and waits for none.</summary>
internal sealed class MergePolicy(ReplicationContext context, MergeProtocol protocol, TokenUsers? tokens)
    : OperatorPolicy(ReplicationOperator.Mergeable, protocol)
{
    public override bool IsLocalFirst => true;

    public override bool MayFilterNoOp(WriteContext write) => false;

    public override WriteOutcome? Route(WriteContext write)
    {
        var request = write.Request;
        if (request.Exchange.ResourceMatchIn(request.Profile).Resource is { IsVerbatim: true } or { Upload: not null })
            return ReplicationProblems.NotReplicable("what is stored byte for byte needs one order at all sites: replicate it with '&'");

        // What a site's controllers write stays at their site.
        if (request.Workflow is not null || !request.Profile.IsOfSite(request.User?.Name) || write.Replicant is not { } record) return null;

        var isDeletion = RequestShape.Of(request, write.Plan.Replicant).Shape is { Kind: OperationKind.Delete };
        return new WriteOutcome.Forward(context.Site)
        {
            Then = () =>
            {
                if (isDeletion && request.Exchange.Status < 300)
                    ((MergeProtocol)Protocol).FindGroup(record.Group)?.Deletions.NoteDeleted(record);
            },
        };
    }

    /// <summary>Finds the user's name, which a conflict is to show.</summary>
    public override async ValueTask<WriteOutcome?> AdmitAsync(WriteContext write)
    {
        if (tokens is null || write.Operation.Credentials.IsEmpty) return null;

        using var deadline = context.DeadlineIn(Bounds.MergeAuthorWaitMaxMs);
        var name = await tokens.FindNameAsync(write.Request.Profile.Rules.Identity, write.Request.Exchange.Request, deadline.Token);
        if (name.Length > 0 && write.Operation.By(name) is var named && named.ExceededLimit() is null) write.Operation = named;
        return null;
    }
}
