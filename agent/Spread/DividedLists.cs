using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto.Http;
using Cheops.Proto.Scopes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>Shows in this site's own lists and watches the whole of what other sites have shares of, to people: who belongs to the site sees its share.</summary>
/// <param name="site">This site.</param>
/// <param name="mesh">The others.</param>
/// <param name="replicants">Knows what is divided.</param>
/// <param name="users">Tells who asks.</param>
/// <param name="next">Carries out everything else.</param>
internal sealed class DividedLists(string site, SiteClient siteClient, IMesh mesh, IReplicantIndex replicants, UserFinder users, ICollaboration next) : ICollaboration
{
    // Others are asked, so it must be known for whom.
    private static readonly AllPlan Together = new(ReplicationOperator.Divided, []);

    private readonly DividedWatches _watches = new(site, siteClient, mesh, replicants);

    /// <inheritdoc/>
    public ValueTask RunAsync(PlannedRequest request, Plan plan) =>
        request.Exchange.Request.Method == HttpMethod.Get && replicants.HasDivided(request.Service) && IsOfDivisible(request) ? AnswerAsync(request, plan) : next.RunAsync(request, plan);

    private static bool IsOfDivisible(in PlannedRequest request)
    {
        var (exchange, profile) = (request.Exchange, request.Profile);
        if (exchange.Request.IsUpgrade || !AcceptedTypes.MayBeJson(exchange.Request)) return false;
        return profile.KindOf(exchange.Path) == ReadKind.List && WholeElements.MayBeDivided(request);
    }

    private async ValueTask AnswerAsync(PlannedRequest request, Plan plan)
    {
        var exchange = request.Exchange;
        var (user, problem) = await users.FindAsync(exchange, request.Profile, Together);
        if (problem is not null || request.Profile.IsOfSite(user?.Name))
        {
            // Whoever the service does not know, it says so itself.
            await next.RunAsync(request, plan);
            return;
        }

        request = request with { User = user };
        if (new ListQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists).IsWatch)
        {
            if (request.Profile.Lists.Events is null || !await _watches.TryAsync(request)) await next.RunAsync(request, plan);
            return;
        }

        var question = new Question(exchange.Target.ToArray()) { Accept = AcceptedTypes.JsonOf(AcceptedTypes.Of(exchange.Request)) };
        var asked = new AskedSite(site, await siteClient.AskAsync(request, site, question));
        try
        {
            if (!asked.Has)
            {
                await asked.Call.AnswerClientAsync();
                return;
            }

            var shared = new SharedElements(replicants, request, () => [site]);
            await using var whole = WholeElements.For(siteClient, request, mesh.Sites, replicants, shared);
            var survey = await OneList.SurveyAsync(request, site, asked.Call);
            var list = OneList.Open(request, survey, null, whole);
            await list.Body.BeginAsync();
            foreach (var warning in whole?.Warnings(site) ?? []) exchange.ResponseEdits.Added.Add("Warning"u8, warning);
            await exchange.RespondAsync(200, new FieldLines().AddEncoded(survey.Body.Headers.Span), list.Body);
        }
        catch (IOException) when (!exchange.AnswerStarted)
        {
            // No list: then as it is.
            asked.Call.Release();
            await next.RunAsync(request, plan);
        }
        finally
        {
            asked.Call.Release();
        }
    }
}
