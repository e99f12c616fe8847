using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Changes;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread.Items;

/// <summary>
/// Carries out a request for one resource among the sites of <c>&amp;</c>: <see cref="ReplicaObserver"/> asks the first site, and after
/// a 404 the others; <see cref="ReplicaChoice"/> decides; then the client gets a response, or the request is handed on.
/// </summary>
/// <param name="bodies">Keeps the body of a deletion that several sites get.</param>
/// <param name="oneSite">Carries out a request at one site.</param>
/// <param name="replicated">Carries out a change as it is planned; null at an agent that does not replicate.</param>
internal sealed class ResourceOfReplicas(
    string site, SiteClient siteClient, IMesh mesh, IReplicants replicants, UserFinder users, IBodyStore bodies, ICollaboration oneSite,
    ICollaboration? replicated) : ICollaboration
{
    private readonly CollectionDeletions _deletions = new(site, siteClient, bodies);

    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var observer = new ReplicaObserver(siteClient, replicants, users, mesh.Sites, request, plan);
        var (decision, taken) = await DecideAsync(observer);
        using var response = taken;
        ReadResponder.Add(request.Exchange, decision.Notes);
        await (decision.Action switch
        {
            ItemAction.Relay => ReadResponder.RelayAsync(response!),
            ItemAction.Refuse => ReadResponder.RefuseAsync(request.Exchange, decision.Problem!),
            ItemAction.Aggregate => AggregateAsync(observer, response!),
            ItemAction.AskAndAggregate => AskAndAggregateAsync(observer, decision.Site!.Site),
            ItemAction.Forward => ForwardAsync(observer, decision.Site!.Site),
            ItemAction.Replicate => replicated!.RunAsync(observer.Request, plan),
            ItemAction.DeleteOwn => DeleteOwnAsync(observer, response!, plan),
            var action => throw new InvalidOperationException($"an action that is not carried out: {action}"),
        });
    }

    // Only the response that the action needs outlives the decision.
    private static async ValueTask<(ItemDecision, AskedSite?)> DecideAsync(ReplicaObserver observer)
    {
        using var first = await observer.AskFirstAsync();
        var decision = ReplicaChoice.AfterFirst(observer.Facts, first, observer.Aggregate is not null);
        if (observer.UnsentChangesAt(first) is { } warning) decision = decision with { Notes = [warning] };
        if (decision.Action != ItemAction.AskOthers)
            return (decision, decision.Action is ItemAction.Forward or ItemAction.Replicate ? null : first.Take());

        var ending = observer.FindEnding();
        using var others = await observer.SearchAsync(isEnding: ending is not null);
        decision = ReplicaChoice.AfterSearch(observer.Facts, await observer.ExamineAsync(first, others, ending));
        if (decision.Action != ItemAction.Relay) return (decision, null);
        return (decision, (decision.Site == first ? first : others[decision.Site!]).Take());
    }

    private ValueTask AggregateAsync(ReplicaObserver observer, AskedSite showing) => new(AggregateResponses.RespondAsync(
        observer.Request.Exchange, siteClient, observer.Aggregate!, showing, () => observer.AskForPartsAsync(showing.Site)));

    private async ValueTask AskAndAggregateAsync(ReplicaObserver observer, string at)
    {
        using (var showing = await observer.AskAgainAsync(at))
        {
            if (showing.Has)
            {
                await AggregateAsync(observer, showing);
                return;
            }
        }

        await ForwardAsync(observer, at);
    }

    private ValueTask ForwardAsync(ReplicaObserver observer, string to)
    {
        var request = observer.Request;
        if (!observer.Facts.IsRead) request = request with { Edit = OwnVersionsBody.EditFor(to, request.Profile) };
        return oneSite.RunAsync(request, new SitePlan(to, to == site));
    }

    // What can never be a replicant is deleted at its site alone. Where controllers give the same names, the name means each of them.
    private async ValueTask DeleteOwnAsync(ReplicaObserver observer, AskedSite own, Plan plan)
    {
        var kind = observer.Facts.Kind!;
        var isOwned = await ReplicaObserver.IsOwnedAsync(kind, own);
        if (!isOwned && kind.Visibility != Visibility.Local)
        {
            await replicated!.RunAsync(observer.Request, plan);
            return;
        }

        var having = await FindOwnedNamesakesAsync(observer, kind, isOwned);
        var request = observer.Request with { Edit = OwnVersionsBody.EditFor(site, observer.Request.Profile) };
        var sites = new TargetSites(having, observer.Known, new PlanTrail(), IsLast: true);
        if (having.Length == 1) await oneSite.RunAsync(request, new SitePlan(site, true));
        else await _deletions.DeleteAsync(request, sites, [.. having], warningOf: OfNamesakes);

        // A client that has chosen by a selector deletes by name, and may have seen only one of them.
        string OfNamesakes(List<string> deleting) =>
            $"{string.Join(" and ", deleting)} each have their own {observer.Facts.Id}, and this request deletes all of them. "
            + $"The scope {string.Join(" or ", deleting)} deletes only one";
    }

    // This site comes first. The client is warned of the namesakes that stay.
    private async Task<ImmutableArray<string>> FindOwnedNamesakesAsync(ReplicaObserver observer, ResourceProfile kind, bool isOwned)
    {
        var exchange = observer.Request.Exchange;
        using var others = await observer.AskForNamesakesAsync();
        if (isOwned) ReadResponder.Warn(exchange, others.Warnings(site, "deletion"), isForAdmitted: true);
        ImmutableArray<string> having = [site];
        foreach (var one in others.Each.Where(static one => one.Has))
        {
            var stays = $"{one.Site} has its own resource of this name, which was not deleted. Use the scope {one.Site} to delete it";
            if (isOwned && await ReplicaObserver.IsOwnedAsync(kind, one)) having = having.Add(one.Site);
            else ReadResponder.Add(exchange, ResponseNote.Warning(site, stays));
        }

        return having;
    }
}
