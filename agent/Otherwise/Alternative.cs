using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;

namespace Cheops.Agent.Otherwise;

/// <summary>
/// One alternative of a change such as <c>(Site1 &amp; Site2) ; Site3</c>, carried out as if the scope said nothing else. The agent sends
/// the request to itself for this: so whatever collaboration answers, the answer can be held back while the next alternative is tried.
/// </summary>
/// <param name="planner">Plans it.</param>
/// <param name="collaborations">Carry it out.</param>
internal sealed class Alternative(PlannedRequest request, Plan alternative, RequestPlanner planner, Collaborations collaborations)
    : IExchangeHandler
{
    /// <inheritdoc/>
    public async ValueTask HandleAsync(Exchange exchange)
    {
        // Replicants are looked up off the threads that serve sockets.
        await Scheduling.Yield();
        var planned = planner.PlanAlternative(exchange, request.Service, request.Profile, alternative, request.Mode);
        if (planned.Plan is not { } plan)
        {
            await collaborations.RefuseAsync(request with { Exchange = exchange }, planned);
            return;
        }

        // Only that site knows whether what it has is a replica, which must not be changed alone.
        var isAskedFirst = plan is SitePlan { IsLocal: false };
        var within = request with { Exchange = exchange, Kept = null, Chosen = planned.Chosen, Replicate = isAskedFirst };
        await collaborations.RunAsync(within, plan);
    }
}
