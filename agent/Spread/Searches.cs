using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread;

/// <summary>
/// A search by name at one of several alternatives (<c>;</c>): one that finds nothing goes on to the next, as a request for an id does, since clients
/// try both.
/// </summary>
internal sealed class Searches(Places places)
{
    /// <summary>Answers the request, unless nothing is found at the site and there are alternatives.</summary>
    public async ValueTask<bool> TryAsync(PlannedRequest request, SitesAsked sites)
    {
        var exchange = request.Exchange;
        var asked = new AskedSites([new AskedSite(sites.Names[0], await places.TryAsync(request, sites.Names[0]))], sites.Known);
        var site = asked.All[0];
        asked.AddTo(sites.Trail);
        try
        {
            if (!sites.IsLast && (!site.Has || exchange.ClientGone)) return exchange.ClientGone;
            exchange.ResponseEdits.Clear();
            exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
            if (sites.IsLast || !request.Profile.LooksUp(exchange.Target))
            {
                await site.Call.AnswerClientAsync();
                return true;
            }

            var list = OneList.Open(request, site.Site, site.Call, sitesOf: null);
            await list.Body.BeginAsync();
            if (list.Merger.IsEmpty) return false;
            await exchange.RespondAsync(200, new FieldLines().AddEncoded(BufferedResponse.HeadersOf(site.Call.Answer).Span), list.Body);
            return true;
        }
        catch (IOException) when (!exchange.AnswerStarted)
        {
            // What cannot be read as a list finds nothing.
            return false;
        }
        finally
        {
            asked.Release();
        }
    }
}
