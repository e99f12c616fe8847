using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Merging;

/// <summary>The policy of <c>&amp;~</c>: a write asks no other site, and waits for none.</summary>
internal sealed class MergePolicy(string site, MergeProtocol protocol) : OperatorPolicy(ReplicationOperator.Mergeable, protocol)
{
    public override bool IsLocalFirst => true;

    public override bool MayFilterNoOp(WriteContext write) => false;

    public override WriteOutcome? Route(WriteContext write)
    {
        var request = write.Request;
        if (request.Profile.Paths.Match(request.Exchange.ResourcePath).Resource is { IsVerbatim: true } or { Upload: not null })
            return ReplicationProblems.NotReplicable("what is stored byte for byte needs one order at all sites: replicate it with '&'");

        // What a site's controllers write stays at their site. What they delete is deleted, as with '&'.
        return request.Workflow is null && request.Profile.IsOfSite(request.User?.Name) && write.Replicant is not null
            && request.Exchange.Request.Method != Proto.Http.HttpMethod.Delete
                ? new WriteOutcome.Forward(site)
                : null;
    }
}
