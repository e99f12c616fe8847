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
/// <param name="context">This site.</param>
/// <param name="forwardsReads">Whether a site has another one serve the reads of a replicant too; null if none does.</param>
internal sealed class RefuseOtherSitesCondition(ReplicationContext context, Func<ReplicantRecord, string, bool>? forwardsReads = null)
    : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { Replicant: not null, ForwardedBy: not null };

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(Judge(write, write.Replicant!, write.ForwardedBy!));

    private WriteOutcome? Judge(WriteContext write, ReplicantRecord record, string from)
    {
        if (!record.LocalIds.ContainsKey(from) || record.OutlivesDeletionAt(from) || !context.HasSiteCondition(write.Operation))
            return null;
        if (forwardsReads?.Invoke(record, from) != true)
            return ReplicationProblems.OnlyAtSender("evaluate the request's revision or condition", from, context.Site);
        write.Warn($"{context.Site} has checked the request's revision. That check is void if another site has issued the revision");
        return null;
    }
}
