using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Watches;
using Cheops.Proto.Scopes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Unscoped;

/// <summary>
/// Shows people a divided resource as its aggregate in this site's own lists and watches. A user that belongs to the site sees its share.
/// </summary>
/// <param name="replicants">Knows what is divided.</param>
/// <param name="next">Carries out everything else.</param>
/// <remarks>
/// The share of a site that is down counts as not ready, with a warning only if it is within the list's first MiB. The total includes the
/// share of a site that refuses the user. A role without <c>get</c> sees no other site's part of the status, and gets a warning.
/// </remarks>
internal sealed class DividedLists(
    string site, SiteClient siteClient, IMesh mesh, IReplicantIndex replicants, UserFinder users, ICollaboration next) : ICollaboration
{
    // Others are asked, so it must be known for whom.
    private static readonly AllPlan Together = new(ReplicationOperator.Divided, []);

    private readonly DividedWatches _watches = new(site, siteClient, mesh, replicants);

    /// <inheritdoc/>
    public ValueTask RunAsync(PlannedRequest request, Plan plan) =>
        request.Exchange.Request.Method == HttpMethod.Get && replicants.HasDivided(request.Service) && IsOfDivisible(request)
            ? RespondAsync(request, plan)
            : next.RunAsync(request, plan);

    private static bool IsOfDivisible(in PlannedRequest request)
    {
        var (exchange, profile) = (request.Exchange, request.Profile);
        if (exchange.Request.IsUpgrade || !AcceptedTypes.MayBeJson(exchange.Request)) return false;
        return profile.KindOf(exchange.Path) == ReadKind.List && AggregateElements.MayBeDivided(request);
    }

    private async ValueTask RespondAsync(PlannedRequest request, Plan plan)
    {
        var exchange = request.Exchange;
        var (user, problem) = await users.FindAsync(exchange, request.Profile, Together);
        if (problem is not null || request.Profile.IsOfSite(user?.Name))
        {
            // The service itself refuses a user that it does not know.
            await next.RunAsync(request, plan);
            return;
        }

        request = request with { User = user };
        if (new ListQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists).IsWatch)
        {
            if (request.Profile.Lists.Events is null || !await _watches.TryAsync(request)) await next.RunAsync(request, plan);
            return;
        }

        if (!await TryListAsync(request)) await next.RunAsync(request, plan);
    }

    // False where the response is no list, so that the client gets it as it is.
    private async ValueTask<bool> TryListAsync(PlannedRequest request)
    {
        var exchange = request.Exchange;
        var question = new Question(exchange.Target.ToArray()) { Accept = AcceptedTypes.JsonOf(exchange.Request) };
        using var asked = new AskedSite(site, await siteClient.AskAsync(request, site, question));
        if (!asked.Has)
        {
            await ReadResponder.RelayAsync(asked);
            return true;
        }

        try
        {
            var shared = new SharedElements(replicants, request, () => [site]);
            await using var aggregates = AggregateElements.For(siteClient, request, mesh.Sites, replicants, shared);
            var survey = await OneList.SurveyAsync(request, asked);
            var list = OneList.Open(request, survey, null, aggregates);
            await list.Body.BeginAsync();
            ReadResponder.Warn(exchange, aggregates?.Warnings(site) ?? []);
            await ReadResponder.StreamAsync(exchange, survey.Body.HeadersToPass(), list.Body);
            return true;
        }
        catch (IOException) when (!exchange.AnswerStarted)
        {
            return false;
        }
    }
}
