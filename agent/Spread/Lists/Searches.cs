using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// A search by name at one of several alternatives (<c>;</c>): one that finds nothing goes on to the next, as a request for an id does,
/// since clients try both.
/// </summary>
internal sealed class Searches(SiteClient siteClient)
{
    /// <summary>Answers the request, unless nothing is found at the site and there are alternatives.</summary>
    public async Task<bool> TryAsync(PlannedRequest request, TargetSites sites)
    {
        var exchange = request.Exchange;
        using var site = new AskedSite(sites.Names[0], await siteClient.TryAsync(request, sites.Names[0]));
        sites.Trail.Add(new SitePlan(site.Site, IsLocal: false), site.Outcome);
        if (!sites.IsLast && (!site.Has || exchange.ClientGone)) return exchange.ClientGone;
        ReadResponder.ReplacePlan(exchange, sites.Trail);
        try
        {
            if (sites.IsLast || !request.Profile.LooksUp(exchange.Target))
            {
                await ReadResponder.RelayAsync(site);
                return true;
            }

            // A body that cannot be read, such as XML, may have what is looked for.
            var survey = await OneList.SurveyAsync(request, site);
            if (survey is { Verdict: ListVerdict.Empty } or { Verdict: ListVerdict.List, Count: 0 }) return false;
            await ReadResponder.StreamAsync(exchange, survey.Body.HeadersToPass(), survey.Body, site.Status);
            return true;
        }
        catch (IOException) when (!exchange.AnswerStarted)
        {
            // A site that breaks off has found nothing.
            return false;
        }
    }
}
