using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread;

/// <summary>
/// Deletes a collection, or what a query chooses of it, at all sites: 1. all are asked for it, so that nothing is deleted while one of them is missing;
/// 2. each deletes its own, the nearest first. The client gets that one's response, and if it is a refusal, no other site is asked.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="bodies">Keeps the body, which each site gets.</param>
internal sealed class CollectionDeletions(string site, SiteClient siteClient, IBodyStore bodies)
{
    /// <summary>Answers the request, unless none of the sites has the collection and there are alternatives.</summary>
    /// <param name="request">The request.</param>
    /// <param name="sites">The sites.</param>
    /// <param name="here">Deletes what this site has, with its replicants; null to do as at the others.</param>
    public async Task<bool> TryAsync(PlannedRequest request, SitesAsked sites, Func<PlannedRequest, ValueTask>? here = null)
    {
        // 1.
        var exchange = request.Exchange;
        var question = new Question(Encoding.ASCII.GetBytes(new ListQuery(Encoding.UTF8.GetString(exchange.Path), request.Profile.Lists).TargetFor("", 1)));
        var asked = await AskedSites.AskAsync(
            siteClient, request, sites.Names, sites.Known, _ => question, mayBeNone: sites.Shown is not null);
        var having = asked.All.Where(one => one.Has).Select(one => one.Site).ToHashSet();
        var missing = asked.Missing.Any() ? asked.WhoIsMissing() : "";
        if (having.Count == 0 || missing.Length > 0) asked.AddTo(sites.Trail);

        // Without a scope this site goes on alone when no other one has the collection, or lets it be seen.
        foreach (var warning in having.Count == 0 && sites.Shown is not null ? asked.Warnings(site, "deletion") : [])
            exchange.ForAdmitted.Add("Warning"u8, warning);
        var isRefused = asked.Missing.Any(static one => one.IsRefusing);
        asked.Release();
        if (exchange.ClientGone || (having.Count == 0 && !sites.IsLast)) return exchange.ClientGone;
        if (missing.Length > 0)
        {
            // Repeating the request cures no refusal.
            var problem = SpreadProblems.NotWhole(missing, sites.Trail.ToString());
            await exchange.RespondAsync(isRefused ? problem with { Status = 403, RetryAfter = default } : problem);
            return true;
        }

        // 2.
        if (sites.Shown is not null) having.Add(site);
        await DeleteAsync(request, sites, having, asked, here);
        return true;
    }

    /// <summary>Sends the deletion to each site that has what it names. Where none has, the nearest says so.</summary>
    /// <remarks>The first response waits on its connection.</remarks>
    public async Task DeleteAsync(
        PlannedRequest request, SitesAsked sites, HashSet<string> having, AskedSites asked, Func<PlannedRequest, ValueTask>? here = null)
    {
        var exchange = request.Exchange;
        await using var body = exchange.Request.Framing == BodyFraming.None ? null : new ReplayableBody(exchange.Body, bodies);
        var order = sites.Shown is null ? sites.NearestFirst() : sites.NearestFirst().Prepend(site);
        request = request with { Kept = body };
        var isDryRun = request.Profile.Paths.Match(exchange.Path).Resource is { } kind
            && RequestMarks.AnyIn(kind, Encoding.ASCII.GetString(TargetParts.QueryOf(exchange.Target)));
        Call? first = null;
        var done = new List<string>();
        foreach (var name in order.Where(name => having.Count == 0 || having.Contains(name)))
        {
            var call = name == site && here is not null
                ? await SiteClient.TryWithinAsync(request, new Within(request, here))
                : await siteClient.TryAsync(request, name);
            sites.Trail.Add(new SitePlan(name, IsLocal: false), call.Outcome);
            var one = new AskedSite(name, call);
            if (isDryRun && one.IsMissing)
            {
                first?.Release();
                first = call;
                break;
            }

            // What has gone at a site since it was asked needs no deletion there.
            if (done.Count > 0 && (!(one.Has || one.HasNone) || body?.NotKept is not null))
            {
                var problem = SpreadProblems.PartlyDeleted(string.Join(", ", done), $"{name}: {body?.NotKept?.Message ?? asked.WhyMissing(one)}", sites.Trail.ToString());
                call.Release();
                first!.Release();
                await exchange.RespondAsync(problem);
                return;
            }

            if (first is not null)
            {
                PassWarnings(call.Answer, exchange);
                call.Release();
            }
            else if (one.HasNone && name == site && having.Count > 1)
            {
                // Without a scope this site was not asked before, and need not have the collection.
                call.Release();
                continue;
            }
            else
            {
                first = call;
                if (!one.Has) break;
            }

            done.Add(name);
        }

        exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
        await first!.AnswerClientAsync();
    }

    private static void PassWarnings(ResponseHead response, Exchange exchange)
    {
        foreach (ref readonly var line in response.Fields)
        {
            var fits = exchange.ResponseEdits.Added.Written.Length < Bounds.WarningsSizeMax;
            if (fits && Ascii.EqualsIgnoreCase(response.Name(line), "warning"u8))
                exchange.ResponseEdits.Added.Add("Warning"u8, response.Value(line));
        }
    }

    // A collaboration responds to its exchange, and the client's response must wait for the other sites.
    private sealed class Within(PlannedRequest outer, Func<PlannedRequest, ValueTask> run) : IExchangeHandler
    {
        public ValueTask HandleAsync(Exchange exchange) => run(outer with { Exchange = exchange, Kept = null, Edit = null });
    }
}
