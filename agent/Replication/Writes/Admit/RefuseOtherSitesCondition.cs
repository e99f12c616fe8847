using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Refuses a conditional change that a sick site has forwarded, since its client has read there (<see cref="SiteConditions"/>). The sick
/// site cannot refuse it itself: it forwards the body unread. Where the client may have read at either site, it gets a warning.
/// </summary>
/// <param name="context">This site.</param>
/// <param name="forwardsReads">Whether a site has another one serve the reads of a replicant too; null if none does.</param>
internal sealed class RefuseOtherSitesCondition(ReplicationContext context, Func<ReplicantRecord, string, bool>? forwardsReads = null)
    : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { Replicant: not null, Request.Exchange.Origin.Link: not null };

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        new(context.HasSiteCondition(write.Operation) ? Judge(write, write.Replicant!) : null);

    private WriteOutcome? Judge(WriteContext write, ReplicantRecord record)
    {
        if (write.ForwardedBy is { } from && record.LocalIds.ContainsKey(from))
        {
            if (record.OutlivesDeletionAt(from)) return null;
            if (forwardsReads?.Invoke(record, from) != true)
                return ReplicationProblems.OnlyAtSender("evaluate the request's revision or condition", from, context.Site);
        }
        else if (!write.Sites.Any(site => IsPassedOver(site, record.Key.Service)))
        {
            return null;
        }

        write.Warn($"{context.Site} has checked the request's revision. That check is void if another site has issued the revision");
        return null;
    }

    // A site without a replica avoids such a site now, but its client may have read there before.
    private bool IsPassedOver(string site, string service) => context.Mesh.Sites.Named(site) is { IsSelf: false, State: SiteState.Up } other
        && (other.HasSlowDisk || !other.IsHealthyFor(service));
}
