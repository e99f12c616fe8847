using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread;

/// <summary>
/// A search by name at one of several alternatives (<c>;</c>): one that finds nothing goes on to the next, as a request for an id does, since clients
/// try both.
/// </summary>
internal sealed class Searches(SiteClient siteClient)
{
    /// <summary>Answers the request, unless nothing is found at the site and there are alternatives.</summary>
    public async Task<bool> TryAsync(PlannedRequest request, SitesAsked sites)
    {
        var exchange = request.Exchange;
        var asked = new AskedSites([new AskedSite(sites.Names[0], await siteClient.TryAsync(request, sites.Names[0]))], sites.Known);
        var site = asked.All[0];
        asked.AddTo(sites.Trail);
        try
        {
            if (!sites.IsLast && (!site.Has || exchange.ClientGone)) return exchange.ClientGone;
            exchange.ClearEditsButWarnings();
            exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
            if (sites.IsLast || !request.Profile.LooksUp(exchange.Target))
            {
                await site.Call.AnswerClientAsync();
                return true;
            }

            // What cannot be read, such as XML, may have what is looked for.
            var survey = await OneList.SurveyAsync(request, site.Site, site.Call);
            if (survey is { Verdict: ListVerdict.Empty } or { Verdict: ListVerdict.List, Count: 0 }) return false;
            await exchange.RespondAsync(site.Status, new FieldLines().AddEncoded(survey.Body.Headers.Span), survey.Body);
            return true;
        }
        catch (IOException) when (!exchange.AnswerStarted)
        {
            // A site that breaks off has found nothing.
            return false;
        }
        finally
        {
            asked.Release();
        }
    }
}
