using System.Runtime.CompilerServices;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Requests;

/// <summary>Carries a request out at one site: by the instance here, or by another site's agent.</summary>
internal sealed class OneSite(SiteClient siteClient, TokenUsers tokens, IBodyStore bodies) : ICollaboration
{
    /// <inheritdoc/>
    public ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var (at, isLocal) = (SitePlan)plan;
        if (isLocal && request.IsGrpc) return CallHereAsync(request, at);
        return AnswerAsync(
            siteClient.TryAsync(request, at), isLocal ? null : request.Exchange, request.Profile, request.User is not null, at);
    }

    // Services end their connections now and then, and a call that crosses their GOAWAY is sent again. Its start is kept for that.
    [AsyncMethodBuilder(typeof(ReusedMethodBuilder))]
    private async ValueTask CallHereAsync(PlannedRequest request, string here)
    {
        await using var kept = new ReplayableBody(request.Exchange.Body, bodies, Bounds.BodyMemorySizeMax);
        var call = await siteClient.TryAsync(request with { Kept = kept }, here);
        kept.StopKeeping();
        await call.AnswerClientAsync();
    }

    // Apart: while it waits it keeps nothing of the request, which the call has.
    [AsyncMethodBuilder(typeof(ReusedMethodBuilder))]
    private async ValueTask AnswerAsync(ValueTask<Call> trying, Exchange? ofOther, ServiceProfile profile, bool isKnown, string at)
    {
        var call = await trying;
        if (ofOther is not null && call.Outcome.Status == 401) call = await ExplainAsync(call, ofOther, profile, isKnown, at);
        else if (ofOther is not null && call is { Outcome.Status: 403, MayForbidStranger: true })
            WarnOfCredential(ofOther, UserProblems.PerhapsUnknownAt(at));
        await call.AnswerClientAsync();
    }

    // After a 401, clients get themselves a new token and repeat. That helps only where this site does not take the old one either.
    private async Task<Call> ExplainAsync(Call call, Exchange exchange, ServiceProfile profile, bool isKnown, string at)
    {
        using var refusal = new OwnedCall(call);
        var isUser = isKnown || await IsAcceptedHereAsync(exchange, profile);
        if (!isUser) WarnOfCredential(exchange, UserProblems.UnknownAt(at, 401));
        return isUser ? new Call(exchange, RequestProblems.UserNotTaken(at, isKnown)) : refusal.Take();
    }

    private void WarnOfCredential(Exchange exchange, string warning)
    {
        if (HeaderLines.Names(BufferedResponse.HeadersOf(exchange.Request, removed: 0).Span).Any(MayBeCredential))
            exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(siteClient.Site, warning));
    }

    private static bool MayBeCredential(string header) => CredentialNames.Has(header)
        || header.Contains("session", StringComparison.OrdinalIgnoreCase) || header.Contains("auth", StringComparison.OrdinalIgnoreCase);

    private Task<bool> IsAcceptedHereAsync(Exchange exchange, ServiceProfile profile) =>
        exchange.Naming is { IsCompletedSuccessfully: true, Result.User: not null }
            ? Task.FromResult(true)
            : tokens.IsAcceptedAsync(profile.Rules.Identity, exchange.Request, CancellationToken.None);
}
