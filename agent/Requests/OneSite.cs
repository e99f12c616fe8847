using System.Runtime.CompilerServices;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Requests;

/// <summary>Carries a request out at one site: by the instance here, or by another site's agent.</summary>
internal sealed class OneSite(SiteClient siteClient, TokenUsers tokens) : ICollaboration
{
    /// <inheritdoc/>
    public ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var (at, isLocal) = (SitePlan)plan;
        return AnswerAsync(
            siteClient.TryAsync(request, at), isLocal ? null : request.Exchange, request.Profile, request.User is not null, at);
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
