using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread;

/// <summary>
/// Deletes a collection, or what a query chooses of it, at all sites: 1. all are asked for it, so that nothing is deleted while one of them is missing;
/// 2. each deletes its own, one after the other. The client gets the answer of the nearest.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="places">Where requests are carried out.</param>
/// <param name="bodies">Keeps the body, which each site gets.</param>
internal sealed class CollectionDeletions(string site, Places places, IBodyStore bodies)
{
    /// <summary>Answers the request, unless none of the sites has the collection and there are alternatives.</summary>
    /// <param name="request">The request.</param>
    /// <param name="sites">The sites.</param>
    /// <param name="last">Deletes what this site has once the others have, and answers the client; null to do as at the others.</param>
    public async ValueTask<bool> TryAsync(PlannedRequest request, SitesAsked sites, Func<PlannedRequest, ValueTask>? last = null)
    {
        // 1.
        var exchange = request.Exchange;
        var question = new Question(Encoding.ASCII.GetBytes(new ListQuery(Encoding.UTF8.GetString(exchange.Path), request.Profile.Lists).TargetFor("", 1)));
        var asked = await AskedSites.AskAsync(places, request, sites.Names, sites.Known, _ => question, mayBeNone: sites.Shown is not null);
        var having = asked.All.Where(one => one.Has).Select(one => one.Site).ToHashSet();
        var missing = asked.Missing.Any() ? asked.WhoIsMissing() : "";
        if (having.Count == 0 || missing.Length > 0) asked.AddTo(sites.Trail);
        asked.Release();
        if (exchange.ClientGone || (having.Count == 0 && !sites.IsLast)) return exchange.ClientGone;
        if (missing.Length > 0)
        {
            await exchange.RespondAsync(SpreadProblems.NotWhole(missing, sites.Trail.ToString()));
            return true;
        }

        // 2. The first answer waits on its connection. Where no site has the collection, the nearest says so.
        if (last is not null && sites.Names.Contains(site) && !having.Contains(site)) last = null;
        await using var body = exchange.Request.Framing == BodyFraming.None ? null : new ReplayableBody(exchange.Body, bodies);
        Call? first = null;
        var done = new List<string>();
        foreach (var name in sites.NearestFirst().Where(name => (having.Count == 0 || having.Contains(name)) && (last is null || name != site)))
        {
            var call = await places.TryAsync(request with { Kept = body }, name);
            sites.Trail.Add(new SitePlan(name, IsLocal: false), call.Outcome);
            var one = new AskedSite(name, call);
            if (done.Count > 0 && (!one.Has || body?.NotKept is not null))
            {
                var problem = SpreadProblems.PartlyDeleted(string.Join(", ", done), $"{name}: {body?.NotKept?.Message ?? asked.WhyMissing(one)}", sites.Trail.ToString());
                call.Release();
                first!.Release();
                await exchange.RespondAsync(problem);
                return true;
            }

            if (first is not null)
            {
                call.Release();
            }
            else
            {
                first = call;
                if (!one.Has) break;
            }

            done.Add(name);
        }

        exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
        if (last is null || (first is not null && !new AskedSite("", first).Has))
        {
            await first!.AnswerClientAsync();
            return true;
        }

        first?.Release();
        await last(request with { Kept = body });
        return true;
    }
}
