using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Reads;
using Cheops.Agent.Replication.Writes;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication;

/// <summary>The collaboration for plans that replicate. A write enters the <see cref="WritePipeline"/>.</summary>
internal sealed class ReplicatedRequests(WriteParts parts, WritePipeline pipeline, ApplyReads applyReads, ContentProbes probes)
    : ICollaboration
{
    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        await Scheduling.Yield();
        var all = (AllPlan)plan;
        var sites = ReplicaSites.Of(all, parts.Context.Mesh.Sites);

        // Other reads are planned for one site, and do not come here.
        if (RequestPlanner.IsRead(request.Exchange.Request))
        {
            var isProbe = RequestPlanner.AsksBeforeUpload(request.Exchange, request.Profile);
            await (isProbe ? probes.RespondAsync(request, sites) : applyReads.RespondAsync(request, sites));
            return;
        }

        // What no profile describes below a replicant may be an action on it, and so goes by that replicant's protocol.
        string? warning = null;
        if (all.Replicant is null && request.Match.Kind == PathKind.Convention
            && parts.Index.FindAbove(request.Service, request.Exchange.Path) is { } above && above.Sites.SequenceEqual(sites)
            && parts.Policies.Of(above.Operator).Protocol != parts.Policies.Of(all.Operator).Protocol)
        {
            if (all.Operator != ReplicationOperator.Strong) all = all with { Operator = above.Operator };
            else warning = "with '&&', this keeps no order with the changes of the replicant of '&~' above it. If it is an action on "
                + "that, the replicas may differ now: check them, and send actions with '&~'";
        }

        var policy = parts.Policies.Of(all.Operator);
        var write = new WriteContext(request, all, policy, new BlobLease(parts.Blobs)) { Sites = sites };
        if (warning is not null) write.Warn(warning);
        await pipeline.HandleAsync(write);
    }
}
