using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread.Changes;

/// <summary>
/// Deletes a collection, or what a query chooses of it, at all sites: 1. all are asked for it, so that nothing is deleted while one of them
/// is missing; 2. each deletes its own, the nearest first. The client gets that one's response, and after a refusal no other site is asked.
/// </summary>
/// <param name="bodies">Keeps the body, which each site gets.</param>
internal sealed class CollectionDeletions(string site, SiteClient siteClient, IBodyStore bodies)
{
    /// <summary>Responds to the request, unless none of the sites has the collection and there are alternatives.</summary>
    /// <param name="here">Deletes what this site has, with its replicants; null to do as at the others.</param>
    public async Task<bool> TryAsync(PlannedRequest request, TargetSites sites, Func<PlannedRequest, ValueTask>? here = null)
    {
        // 1.
        var exchange = request.Exchange;
        var seen = await ObserveAsync(request, sites);
        var having = seen.Having.Select(one => one.Site).ToHashSet();
        if (having.Count == 0 || seen.Missing.Any()) seen.AddTo(sites.Trail);

        // Without a scope this site goes on alone when no other one has the collection, or lets it be seen.
        if (having.Count == 0 && sites.Shown is not null)
            ReadResponder.Warn(exchange, seen.Warnings(site, "deletion"), isForAdmitted: true);
        if (exchange.ClientGone || (having.Count == 0 && !sites.IsLast)) return exchange.ClientGone;
        if (seen.Missing.Any())
        {
            // Repeating the request cures no refusal.
            var problem = SpreadProblems.SitesMissing(seen.WhoIsMissing(), sites.Trail.ToString());
            var isRefused = seen.Missing.Any(static one => one.IsRefusing);
            await ReadResponder.RefuseAsync(exchange, isRefused ? problem with { Status = 403, RetryAfter = default } : problem);
            return true;
        }

        // 2.
        if (sites.Shown is not null) having.Add(site);
        await DeleteAsync(request, sites, having, here);
        return true;
    }

    /// <summary>Sends the deletion to each site that has what it names. Where none has, the nearest says so.</summary>
    /// <param name="warningOf">Gives the warning for a deletion that several sites have carried out; null for none.</param>
    public async Task DeleteAsync(
        PlannedRequest request, TargetSites sites, HashSet<string> having, Func<PlannedRequest, ValueTask>? here = null,
        Func<List<string>, string>? warningOf = null)
    {
        await using var body = KeptBodies.Of(request.Exchange, bodies);

        // The first response waits on its connection while the other sites delete.
        using var waiting = new AskedSites([], sites.Known);
        var deleting = new List<string>();
        var reply = await DeleteEachAsync(request with { Kept = body }, sites, having, here, waiting, deleting);
        if (deleting.Count > 1 && warningOf is not null)
            ReadResponder.Add(request.Exchange, ResponseNote.Warning(site, warningOf(deleting)));
        await ReadResponder.RespondAsync(request.Exchange, reply, waiting);
    }

    private async ValueTask<SiteObservations> ObserveAsync(PlannedRequest request, TargetSites sites)
    {
        var list = request.Match.Resource is { ListsIf.IsEmpty: false } ? request.Exchange.Target : request.Exchange.Path;
        var firstElement = new ListQuery(Encoding.UTF8.GetString(list), request.Profile.Lists).TargetFor("", 1);
        var question = new Question(Encoding.ASCII.GetBytes(firstElement));
        using var asked = await AskedSites.AskAsync(
            siteClient, request, sites.Names, sites.Known, _ => question, mayBeNone: sites.Shown is not null);
        return asked;
    }

    private async ValueTask<Reply> DeleteEachAsync(
        PlannedRequest request, TargetSites sites, HashSet<string> having, Func<PlannedRequest, ValueTask>? here, AskedSites waiting,
        List<string> deleting)
    {
        var (isDryRun, done) = (IsDryRun(request), new List<string>());
        foreach (var name in OrderOf(sites, having))
        {
            using var one = new AskedSite(name, await SendAsync(request, name, here));
            sites.Trail.Add(new SitePlan(name, IsLocal: false), one.Outcome);
            if (one.Has) deleting.Add(name);
            if (isDryRun && one.IsMissing) return Relay(waiting.Add(one.Take()));
            if (done.Count == 0)
            {
                // Without a scope this site was not asked before, and need not have the collection.
                if (one.HasNone && name == site && having.Count > 1) continue;
                if (!waiting.Add(one.Take()).Has) break;
            }
            else if (WhereNotDeleted(request, one, waiting) is { } failed)
            {
                return Reply.Refuse(SpreadProblems.PartlyDeleted(string.Join(", ", done), failed, sites.Trail.ToString()));
            }
            else
            {
                ReadResponder.PassWarnings(request.Exchange, one.Call.Answer);
            }

            done.Add(name);
        }

        return Relay(waiting.All[0]);

        Reply Relay(SiteObservation one) => Reply.Relay(one, ResponseNote.Plan(sites.Trail.ToString()));
    }

    private IEnumerable<string> OrderOf(TargetSites sites, HashSet<string> having) =>
        (sites.Shown is null ? sites.NearestFirst() : sites.NearestFirst().Prepend(site))
            .Where(name => having.Count == 0 || having.Contains(name));

    private ValueTask<Call> SendAsync(in PlannedRequest request, string to, Func<PlannedRequest, ValueTask>? here) =>
        to == site && here is not null ? SiteClient.TryWithinAsync(request, new Within(request, here)) : siteClient.TryAsync(request, to);

    private static bool IsDryRun(in PlannedRequest request) => request.Profile.Paths.Match(request.Exchange.Path).Resource is { } kind
        && RequestMarks.AnyIn(kind, Encoding.ASCII.GetString(TargetParts.QueryOf(request.Exchange.Target)));

    // A collection that has gone at a site since it was asked needs no deletion there.
    private static string? WhereNotDeleted(in PlannedRequest request, SiteObservation one, SiteObservations sites) =>
        request.Kept?.NotKept is { } lost ? $"{one.Site}: {lost.Message}" : one.IsMissing ? sites.NameWithReason(one) : null;

    // A collaboration responds to its exchange, and the client's response must wait for the other sites.
    private sealed class Within(PlannedRequest outer, Func<PlannedRequest, ValueTask> run) : IExchangeHandler
    {
        public ValueTask HandleAsync(Exchange exchange)
        {
            exchange.StandsFor = outer.Exchange.StandsFor;
            return run(outer with { Exchange = exchange, Kept = null, Edit = null });
        }
    }
}
