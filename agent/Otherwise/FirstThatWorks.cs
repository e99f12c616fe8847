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
    /// <summary>Most bytes of a gRPC call that are kept for the next site. A client's stream may never end.</summary>
    internal const int KeptCallSizeMax = 16 * 1024 * 1024;

    private readonly AcceptedChanges _accepted = new(site, siteClient);

    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var exchange = request.Exchange;
        await using var body = exchange.Request.Framing == BodyFraming.None
            ? null
            : new ReplayableBody(exchange.Body, bodies, request.IsGrpc ? KeptCallSizeMax : long.MaxValue);
        request = request with { Kept = body };
        Conclusion? conclusion = null;
        string? unreached = null;

        // Only these go on after a 5xx in any case, and leave nothing behind.
        var mayDefer = exchange.Request.IsIdempotent && RequestPlanner.IsRead(exchange.Request) && !Composition.IsComposed(plan);
        var (service, errors) = (request.Service, siteClient.Errors);
        var isChange = !RequestPlanner.IsRead(exchange, request.Profile) && !RequestPlanner.IsTrialOfChange(exchange, request.Profile);
        var attempts = new Attempts(
            site, exchange, (FirstPlan)plan, isChange, one => mayDefer && errors.Defers(service, ((SitePlan)one).Site, exchange.Target));
        using (attempts)
        {
            while (conclusion is null)
            {
                var call = attempts.Add(await TryAsync(request, attempts));
                if (call is { HasAnswer: false, Problem: null } || exchange.ClientGone) return;
                if (mayDefer && call.Outcome.Kind == AttemptKind.Answered)
                    errors.Note(service, ((SitePlan)attempts.Next).Site, exchange.Target, call.Health.Status);
                if (isChange && call.Outcome is { Kind: AttemptKind.Answered, Status: 202 })
                    unreached = await _accepted.WarningAsync(request, attempts.Next, attempts.Later);
                conclusion = attempts.Judge(body?.NotKept);
            }
        }

        body?.StopKeeping();
        if (unreached is not null) exchange.ResponseEdits.Added.Add("Warning"u8, unreached);
        await RespondAsync(exchange, conclusion.Value, attempts.Trail);
    }

    private ValueTask<Call> TryAsync(in PlannedRequest request, Attempts attempts)
    {
        var impatience = attempts.IsLastResort ? null : siteClient.ImpatienceOf(request, attempts.Later, attempts.Trail.HasResponse);
        if (!attempts.IsComposed) return siteClient.TryAsync(request with { Impatience = impatience }, ((SitePlan)attempts.Next).Site);

        // Several sites together find out for themselves whether they can do without one.
        return attempts.Next is SitePlan one && impatience?.WhyPassedOver(one.Site) is { } reason
            ? new(Call.PassedOver(request.Exchange, reason))
            : SiteClient.TryWithinAsync(request, new Alternative(request, attempts.Next, planner, collaborations()));
    }

    private static ValueTask RespondAsync(Exchange exchange, Conclusion conclusion, PlanTrail trail)
    {
        var (call, problem, warning) = conclusion;
        exchange.ClearEditsButWarnings();
        exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, trail.ToString());
        if (warning is not null) exchange.ResponseEdits.Added.Add("Warning"u8, warning);
        return call is { HasAnswer: true } ? call.AnswerClientAsync(otherwise: problem) : exchange.RespondAsync(problem);
    }
}
