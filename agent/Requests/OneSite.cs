using System.Runtime.CompilerServices;
using Cheops.Agent.Calls;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Requests;

/// <summary>Carries a request out at one site: by the instance here, or by another site's agent.</summary>
internal sealed class OneSite(Places places, TokenUsers tokens, UserFinder users) : ICollaboration
{
    /// <inheritdoc/>
    public ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var (at, isLocal) = (SitePlan)plan;
        var trying = request.ReadAmong is null ? places.TryAsync(request, at) : TryAmongAsync(request, at);
        return AnswerAsync(trying, isLocal ? null : request.Exchange, request.Profile, request.User is not null, at);
    }

    // The 404 stands where another site has the resource, so that a client that looks before it creates goes on to create it at all sites.
    private async ValueTask<Call> TryAmongAsync(PlannedRequest request, string at)
    {
        var exchange = request.Exchange;
        var call = await places.TryAsync(request, at);
        if (call is not { HasAnswer: true, Outcome.Status: 404 }) return call;
        var (user, problem) = await users.FindAsync(exchange, request.Profile, request.ReadAmong!);
        var question = new Question(exchange.ResourcePath.ToArray()) { Accept = "*/*", TimeMaxMs = Bounds.NameAskedTimeMaxMs };
        foreach (var other in problem is null ? Composition.SitesOf(request.ReadAmong!).Remove(at) : [])
        {
            var there = await places.AskAsync(request with { User = user }, other, question);
            var text = there.Outcome.RefusesReader ? $"this is {other}'s response; the resource may be there"
                : there.Outcome.Status == 200 ? $"{at} has no such resource, but {other} has one: name that site in the scope"
                : null;
            if (text is not null) exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(at, text));
            if (there.Outcome.RefusesReader) (call, there) = (there, call);
            there.Release();
            if (text is not null) break;
        }

        return call;
    }

    // Apart: while it waits it keeps nothing of the request, which the call has.
    [AsyncMethodBuilder(typeof(ReusedMethodBuilder))]
    private async ValueTask AnswerAsync(ValueTask<Call> trying, Exchange? ofOther, ServiceProfile profile, bool isKnown, string at)
    {
        var call = await trying;
        if (ofOther is null || call.Outcome.Status != 401 || !(isKnown || await IsAcceptedHereAsync(ofOther, profile)))
        {
            await call.AnswerClientAsync();
            return;
        }

        // Told of a 401, clients get themselves a new token and repeat: that helps only where this site does not take the old one either.
        call.Release();
        await ofOther.RespondAsync(RequestProblems.UserNotTaken(at, isKnown));
    }

    private Task<bool> IsAcceptedHereAsync(Exchange exchange, ServiceProfile profile) =>
        tokens.IsAcceptedAsync(profile.Rules.Identity, exchange.Request, CancellationToken.None);
}
