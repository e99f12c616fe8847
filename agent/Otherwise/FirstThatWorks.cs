using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Otherwise;

/// <summary>
/// Carries out <em>otherwise</em> (<c>;</c> and <c>around</c>): tries one location after the other, until <see cref="Attempts"/> concludes.
/// </summary>
/// <param name="bodies">Keeps bodies that may have to be sent again.</param>
/// <param name="planner">Plans alternatives that have operators of their own.</param>
/// <param name="collaborations">Carry these out.</param>
internal sealed class FirstThatWorks(
    string site, SiteClient siteClient, IBodyStore bodies, RequestPlanner planner, Func<Collaborations> collaborations) : ICollaboration
{
    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var exchange = request.Exchange;
        await using var body = exchange.Request.Framing == BodyFraming.None ? null : new ReplayableBody(exchange.Body, bodies);
        request = request with { Kept = body };
        Conclusion? conclusion = null;
        var attempts = new Attempts(site, exchange, (FirstPlan)plan);
        using (attempts)
        {
            while (conclusion is null)
            {
                var call = attempts.Add(await TryAsync(request, attempts));
                if (call is { HasAnswer: false, Problem: null } || exchange.ClientGone) return;
                conclusion = attempts.Judge(body?.NotKept);
            }
        }

        await RespondAsync(exchange, conclusion.Value, attempts.Trail);
    }

    private ValueTask<Call> TryAsync(in PlannedRequest request, Attempts attempts) => attempts.IsComposed
        ? SiteClient.TryWithinAsync(request, new Alternative(request, attempts.Next, planner, collaborations()))
        : siteClient.TryAsync(request, ((SitePlan)attempts.Next).Site);

    private static ValueTask RespondAsync(Exchange exchange, Conclusion conclusion, PlanTrail trail)
    {
        var (call, problem, warning) = conclusion;
        exchange.ClearEditsButWarnings();
        exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, trail.ToString());
        if (warning is not null) exchange.ResponseEdits.Added.Add("Warning"u8, warning);
        return call is { HasAnswer: true } ? call.AnswerClientAsync(otherwise: problem) : exchange.RespondAsync(problem);
    }
}
