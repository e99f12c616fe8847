using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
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
        var all = (AllPlan)plan;
        var (sites, isRead) = (ReplicaSites.Of(all, parts.Context.Mesh.Sites), RequestPlanner.IsRead(request.Exchange.Request));
        var load = isRead ? default : pipeline.Overload.JudgeHead(request, all, parts.Policies.Of(all.Operator), sites);
        using var place = load.Place;
        if (load.Refusal is { } refusal)
        {
            await WriteResponder.RefuseUnreadAsync(request.Exchange, refusal);
            return;
        }

        await Scheduling.Yield();

        // Other reads are planned for one site, and do not come here.
        if (isRead)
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
            warning = parts.Policies.Of(all.Operator).WarningBelowOtherProtocol;
            if (warning is null) all = all with { Operator = above.Operator };
        }

        var write = pipeline.NewWrite(request, all, sites, request.Mode == ScopeMode.Only ? SiteSource.Only : SiteSource.Plan);
        write.PlaceInLoad = place;
        if (warning is not null) write.Warn(warning);
        await pipeline.HandleAsync(write);
    }
}
