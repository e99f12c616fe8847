using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Refuses a conditional change that a sick site has forwarded, since its client has read there (<see cref="SiteConditions"/>). The sick
/// site cannot refuse it itself: it forwards the body unread.
/// </summary>
internal sealed class RefuseOtherSitesCondition(ReplicationContext context) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { Replicant: not null, Request.Exchange.Origin.Link: not null };

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(Judge(write));

    private WriteOutcome? Judge(WriteContext write)
    {
        var (record, from) = (write.Replicant!, write.Request.Exchange.Origin.Link!.FromSite);
        var hasReplica = write.Sites.Contains(from) && record.LocalIds.ContainsKey(from) && !record.OutlivesDeletionAt(from);
        if (from == context.Site || !hasReplica || !context.HasSiteCondition(write.Operation)) return null;

        // The clients of such a replica read at another site too.
        if (record.Operator == Operation.Strong && (write.Group as IOrderedGroup)?.WhyUnfit(record.Key, from) is not null)
        {
            write.Warn($"{context.Site} has checked the request's revision. That check is void if another site has issued the revision");
            return null;
        }

        return ReplicationProblems.OtherSitesCondition(from, context.Site);
    }
}
