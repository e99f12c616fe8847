using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Requests;

/// <summary>
/// Fits a plan to a request that is good only as it was sent (<see cref="ISignedRequests"/>). One site, and one site after the other, get
/// it unchanged. Every other plan needs reads or repetitions that the signature does not cover.
/// </summary>
/// <remarks>A replicated <c>DeleteObjects</c> fails at a site that is down until its signature has expired.</remarks>
internal static class SignedPlans
{
    /// <summary>The plan itself, the sites one after the other for a read of one resource, or a refusal.</summary>
    public static Planned Fit(in Planned planned, Exchange exchange, ServiceProfile profile, IMesh mesh)
    {
        if (planned.Plan is not { } plan || plan is SitePlan || (plan is FirstPlan && !Composition.IsComposed(plan))) return planned;
        if (profile.Rules.Signatures is not { } signatures || !signatures.IsSigned(exchange.Request)) return planned;
        if (plan is AllPlan && !Composition.IsComposed(plan) && signatures.IsReplicable(exchange.Request)) return planned;
        var (names, known) = (Composition.SitesOf(plan), mesh.Sites);
        var isRead = RequestPlanner.IsRead(exchange.Request);
        if (names.Length > 1 && !(isRead && signatures.NamesOneResource(exchange.Path)))
        {
            var consequence = isRead ? $"the lists of {plan} cannot be joined" : $"it cannot be executed as one change at {plan}";
            return new Planned(null, null, RequestProblems.Signed(consequence, $"of one site at a time, such as '{names[0]}'"));
        }

        var self = known.FirstOrDefault(static site => site.IsSelf)?.Name;
        var ordered = plan is FirstPlan ? names : known.NearestFirst(names);
        ImmutableArray<Plan> sites = [.. ordered.Select(site => new SitePlan(site, site == self))];
        return planned with { Plan = sites is [var only] ? only : new FirstPlan(sites), Asked = null };
    }
}
