using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Otherwise;

/// <summary>
/// Carries out <em>otherwise</em> (<c>;</c> and <c>around</c>): one location after the other, by the rules of <see cref="FirstDecision"/>.
/// </summary>
/// <remarks>
/// The first answer that an application gave is kept while others are tried, by leaving it unread on its connection:
/// it costs no memory, and back-pressure holds it where it is.
/// </remarks>
/// <param name="site">This site.</param>
/// <param name="bodies">Keeps bodies that may have to be sent again.</param>
/// <param name="planner">Plans alternatives that have operators of their own.</param>
/// <param name="collaborations">Carry these out.</param>
internal sealed class FirstThatWorks(string site, SiteClient siteClient, IBodyStore bodies, RequestPlanner planner, Func<Collaborations> collaborations) : ICollaboration
{
    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var exchange = request.Exchange;
        var alternatives = ((FirstPlan)plan).Alternatives;
        await using var body = exchange.Request.Framing == BodyFraming.None ? null : new ReplayableBody(exchange.Body, bodies);
        request = request with { Kept = body };
        var decision = new FirstDecision(exchange.Request.IsIdempotent, alternatives.Length);
        var trail = new PlanTrail();
        var isComposed = Composition.IsComposed(plan);
        var (number, isOfItem) = RequestPlanner.IsRead(exchange.Request) ? default : SiteNumberIn(exchange);
        var mayHaveOwn = "";
        Call? kept = null;
        Call last;
        List<string> notAllowed = [];
        var step = new FirstStep(FirstAction.TryNext, 0, true);
        while (true)
        {
            // 1. Try the location. 2. Note what it did. 3. Decide. 4. Keep its answer if it is the first, else let it go.
            var alternative = alternatives[step.Index];
            last = isComposed
                ? await SiteClient.TryWithinAsync(request, new Alternative(request, alternative, planner, collaborations()))
                : await siteClient.TryAsync(request, ((SitePlan)alternative).Site);
            if (last is { HasAnswer: false, Problem: null } || exchange.ClientGone)
            {
                last.Release();
                kept?.Release();
                return;
            }

            trail.Add(alternative, last.Outcome);
            if (last.Problem is { Kind: CallProblems.NotAllowedKind } refusal) notAllowed.Add(refusal.Detail);
            if (isOfItem && last is { HasAnswer: true, Outcome: { Kind: AttemptKind.Answered, Status: 400 or 409 or 412 or 422 } })
            {
                // The site has refused a change of its own resource. The next one may have any other under that number.
                kept?.Release();
                await AnswerAsync(exchange, last, trail, CallProblems.Lost());
                return;
            }

            step = decision.Next(last.Outcome);

            if (kept is not null && Supersedes(last.Outcome, kept.Outcome, exchange.Request))
            {
                kept.Release();
                kept = null;
            }

            if (step.Action != FirstAction.TryNext) break;
            if (number is not null && last.Outcome is not { Kind: AttemptKind.Answered, Status: 404 or 410 })
                mayHaveOwn = $", where {number} may be another resource";
            if (kept is null && (last.Outcome.Kind == AttemptKind.Answered || (isComposed && last is { HasAnswer: true, Outcome.Kind: AttemptKind.NotReached }))) kept = last;
            else last.Release();
            if (body?.NotKept is not { } lost) continue;

            // A refusal of one location is no answer to a scope that names further ones, which were not asked.
            kept?.Release();
            await AnswerAsync(exchange, null, trail, OtherwiseProblems.BodyNotKept(lost, step.RetrySafe, trail.ToString()));
            return;
        }

        // Whoever asked for several sites is to see in their own tool that they got something else.
        if ((isComposed || mayHaveOwn.Length > 0) && step.Index > 0 && last.Outcome is { Kind: AttemptKind.Answered, Status: < 400 })
        {
            kept?.Release();
            var (done, failed) = (alternatives[step.Index], PlanShape.First(alternatives[..step.Index]));
            var warning = WarningHeader.Of(site, $"carried out at {done}, since it did not work at {failed}{mayHaveOwn}");
            await AnswerAsync(exchange, last, trail, CallProblems.Lost(), warning);
            return;
        }

        // Asking again would not help.
        if (notAllowed.Count == alternatives.Length)
            await AnswerAsync(exchange, null, trail, CallProblems.NotAllowed(string.Join("; ", notAllowed)));
        else
            await ConcludeAsync(exchange, step, kept, last, trail);
    }

    // A number that each site counts for itself, as the item's id or before an action; null for none.
    private static (string? Number, bool IsOfItem) SiteNumberIn(Exchange exchange)
    {
        var segments = Encoding.Latin1.GetString(exchange.Path).TrimEnd('/').Split('/');
        var at = Array.FindLastIndex(segments, static segment => IdShape.Of(segment) == IdKind.Number && !IdShape.IsUnique(segment));
        var isPost = exchange.Request.MethodBytes.SequenceEqual("POST"u8);
        return at < 2 || at < segments.Length - 2 ? default : (segments[at], at == segments.Length - 1 && !isPost);
    }

    // Why several sites did not work together is kept only until an application has answered. A site that refuses a reader may have the
    // resource, which is therefore not known to be absent.
    private static bool Supersedes(AttemptOutcome last, AttemptOutcome kept, RequestHead head) => last.Kind == AttemptKind.Answered
        && (kept.Kind == AttemptKind.NotReached || (kept.Status is 404 or 410 && last.RefusesReader && RequestPlanner.IsRead(head)));

    private static async Task ConcludeAsync(Exchange exchange, FirstStep step, Call? kept, Call last, PlanTrail trail)
    {
        var problem = OtherwiseProblems.NoneReached(step.RetrySafe, trail.ToString());
        if (step.Action == FirstAction.AnswerLost || (step.Action == FirstAction.NothingReached && kept is null))
        {
            kept?.Release();

            // Another site's own account of what went wrong is worth more than ours.
            var isTold = last.Outcome.Kind == AttemptKind.Lost;
            if (last.Problem is { RetrySafe: false } own) problem = own;
            if (!isTold) last.Release();
            await AnswerAsync(exchange, isTold ? last : null, trail, problem);
            return;
        }

        var answersLast = last.HasAnswer && last.Outcome.Kind == AttemptKind.Answered
            && (kept is null || last.Outcome.Status < 400 || (!exchange.Request.IsIdempotent && last.Outcome.Status >= 500));
        var (answering, other) = answersLast ? (last, kept) : (kept, last);
        other?.Release();
        await AnswerAsync(exchange, answering, trail, problem);
    }

    private static ValueTask AnswerAsync(Exchange exchange, Call? call, PlanTrail trail, Problem problem, string? warning = null)
    {
        exchange.ClearEditsButWarnings();
        exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, trail.ToString());
        if (warning is not null) exchange.ResponseEdits.Added.Add("Warning"u8, warning);
        return call is { HasAnswer: true } ? call.AnswerClientAsync(otherwise: problem) : exchange.RespondAsync(problem);
    }
}
