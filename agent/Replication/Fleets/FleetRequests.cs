using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Fleets;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>
/// The collaboration for <c>fleet(…)</c>. It finds the author, whose service answers reads, and whose pipeline takes writes.
/// </summary>
internal sealed class FleetRequests(ReplicationContext context, FleetSite site, ICollaboration oneSite, ICollaboration replicated)
    : ICollaboration
{
    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        await Scheduling.Yield();
        var (named, here) = ((FleetPlan)plan, new SitePlan(context.Site, IsLocal: true));
        var fleet = await site.FindAnywhereAsync(named.Name);
        if ((WhyRefused(request, named, fleet) ?? await WhyNoAuthorAsync(request, fleet)) is { } problem)
            await WriteResponder.RefuseUnreadAsync(request.Exchange, problem);
        else if (fleet is { Author: null })
            await oneSite.RunAsync(request with { Replicate = true }, new SitePlan(fleet.Head.Author, IsLocal: false));
        else if (RequestPlanner.IsRead(request.Exchange, request.Profile))
            await oneSite.RunAsync(request, here);
        else
            await replicated.RunAsync(request, new AllPlan(ReplicationOperator.Fleet, [here], named.Replicant));
    }

    /// <summary>Why a scope does not fit the fleet of its name; null when it does.</summary>
    public static string? WhyUnfit(string service, Labels labels, Fleet fleet) =>
        fleet.Head.Service != service
            ? $"the fleet {fleet.Name} belongs to the service {fleet.Head.Service}. Give {service} a fleet of another name, "
                + $"or free the name with 'cheops fleets delete {fleet.Name}'"
        : !labels.IsEmpty && labels != fleet.Head.Selector.Required
            ? $"the fleet {fleet.Name} is for the sites with {fleet.Head.Selector}, and a scope does not change that. "
                + $"Use fleet({fleet.Name}), "
                + $"free the name with 'cheops fleets delete {fleet.Name}', or run 'cheops fleets set {fleet.Name} --labels {labels}'"
        : null;

    private Problem? WhyRefused(in PlannedRequest request, FleetPlan named, Fleet? fleet)
    {
        var trust = site.Parts.Trust;
        if (trust.Key.Length == 0)
            return FleetProblems.Refused(422, "a fleet needs sites that have joined by invitation: see 'cheops invite'");

        var entry = Via.Hops(ForeignUsers.ViaOf(request)).Select(Via.SiteOf).Append(context.Site)
            .FirstOrDefault(one => !trust.IsAdmin(one));
        if (entry is not null)
        {
            var where = fleet is null ? "at an admin site" : $"at {fleet.Head.Author}, the author of the fleet {named.Name}";
            return FleetProblems.Refused(
                403, $"{entry} cannot use a fleet's scope, since it is not an admin site (CHEOPS_ADMINS). Send the request {where}");
        }

        if ((fleet is null || fleet.Author is not null) && context.Mesh.Sites.LacksInstance(request.Service))
            return FleetProblems.Refused(422, $"{context.Site} has no instance of {request.Service}, so it cannot be a fleet's author");
        if (fleet is not null)
            return WhyUnfit(request.Service, named.Labels, fleet) is { } unfit ? FleetProblems.Refused(409, unfit) : null;
        if (site.IsUnproven(named.Name))
        {
            return FleetProblems.Refused(
                503, $"other sites have a fleet {named.Name} whose author was removed. Run 'cheops fleets take {named.Name}' "
                    + "while an admin site that knows the fleet is up, or choose another name");
        }

        return !named.Labels.IsEmpty ? null : FleetProblems.Refused(
            422,
            $"there is no fleet {named.Name}. To create the fleet, name its sites by their labels, as in fleet({named.Name}, kind=shop)"
            + Proto.NearestName.Hint(named.Name, [.. site.Living.Select(static one => one.Name)]));
    }

    // A request that has come from another site is not handed on: the sites disagree on the author for a moment.
    private async Task<Problem?> WhyNoAuthorAsync(PlannedRequest request, Fleet? fleet)
    {
        var isHandedOn = request.Exchange.Origin.Link is not null;
        if (fleet is null)
            return isHandedOn
            ? FleetProblems.Refused(503, $"{context.Site} has lost the fleet: run 'cheops fleets take' at an admin site")
            : null;
        if (fleet.Author is not null) return null;

        var author = fleet.Head.Author;
        if (isHandedOn && author != context.Site)
            return FleetProblems.Refused(503, $"{author} has just taken the fleet {fleet.Name}. Retry the request");
        await context.Mesh.ReachAllAsync([author]);
        return author != context.Site && context.Mesh.Sites.Named(author) is { State: SiteState.Up }
            ? null
            : FleetProblems.Refused(503, fleet.WhyNoAuthor);
    }
}
