using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Responding;

namespace Cheops.Agent.Spread.Changes;

/// <summary>Creates a resource at the first of the sites, makes it known at the others, and responds to the client.</summary>
internal delegate ValueTask MakeAtFirst(PlannedRequest request, ImmutableArray<string> sites);

/// <summary>
/// Makes what none of the sites has yet: divided between them where a number divides it, else at the first part of the scope.
/// </summary>
/// <param name="replicated">Makes what several sites have; null at an agent that does not replicate.</param>
/// <param name="atFirst">Makes what one site has.</param>
internal sealed class NewResources(string site, ICollaboration? replicated, MakeAtFirst atFirst)
{
    /// <summary>Answers the request.</summary>
    /// <param name="plan">Its sites, without alternatives.</param>
    public ValueTask RunAsync(in PlannedRequest request, Plan plan)
    {
        var exchange = request.Exchange;
        var sites = Composition.SitesOf(plan);
        var match = request.Profile.Paths.Match(exchange.Path);
        if (replicated is not null && request.Workflow is not null && sites.Length > 1 && match.Resource is { Divisible.IsEmpty: false }
            && RequestPlanner.MayCreate(exchange, match))
        {
            return Composition.WhyNotDivided(plan) is { } refusal
                ? ReadResponder.RefuseAsync(exchange, RequestProblems.Refused(refusal, sites))
                : replicated.RunAsync(request, Composition.Divided(plan));
        }

        if (Composition.Undivided(plan) is not AllPlan replicas)
        {
            // Without placements in the profile, one site for each resource is what '%' means.
            if (request.Profile.HasPlacements && exchange.Origin.Link is null && sites.Length > 1
                && match is { Kind: PathKind.Item or PathKind.Collection, Resource: { Visibility: Visibility.Global } kind })
            {
                var path = Encoding.ASCII.GetString(exchange.Path).TrimEnd('/');
                var collection = match.Kind == PathKind.Item ? path[..path.LastIndexOf('/')] : path;
                var warning = ResponseNote.Warning(site, ScopeFit.OfNew(collection, kind, sites));
                ReadResponder.Add(exchange, warning with { IsForAdmitted = true });
            }

            return atFirst(request, sites);
        }

        if (exchange.Origin.Link is null && sites.RemoveRange(Composition.SitesOf(replicas)) is { IsEmpty: false } others)
        {
            var text = $"this resource goes to {replicas} only. Requests at {string.Join(" and ", others)} need the scope to find it";
            ReadResponder.Add(exchange, ResponseNote.Warning(site, text));
        }

        return replicated!.RunAsync(request, replicas);
    }
}
