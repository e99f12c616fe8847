using System.Globalization;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Watches;

/// <summary>
/// Watches this site for people, with each divided resource as its aggregate, which also changes when another site's share does. Versions
/// are this site's own, as in its lists.
/// </summary>
/// <param name="replicants">Knows what is divided.</param>
/// <remarks>
/// A watch that began before the service's first divided resource shows the local share until it is restarted. A watch names a site that
/// holds a rollout back only if that site did so at its start.
/// </remarks>
internal sealed class DividedWatches(string site, SiteClient siteClient, IMesh mesh, IReplicantIndex replicants)
{
    /// <summary>Answers the request, unless this site cannot be watched from there: it says why.</summary>
    public async Task<bool> TryAsync(PlannedRequest request)
    {
        var exchange = request.Exchange;
        var query = new WatchQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists);
        var from = default(SiteVersion);
        if (query.Options is { BeginsWithState: false, Version: { IsSpecific: true, Text: var text } })
        {
            if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version)) return false;
            from = new SiteVersion(Shown.All, version);
        }

        var questions = new WatchQuestions(siteClient, request, query);
        using var own = new AskedSite(site, await questions.AskAsync(site, questions.For(from)));
        if (!own.Has) return false;

        // The index may read the disk: not on a thread that serves sockets.
        await Scheduling.Yield();
        string[] others = [.. replicants.SitesWithShares(request.Service).Intersect(mesh.Sites.Select(static one => one.Name))
            .Where(one => one != site).Take(Bounds.JointVersionSitesMax)];
        var writer = query.Format.CreateWriter(null, questions.Table is { } table ? table with { SiteColumn = "" } : null);
        var merger = new WatchMerger(
            new WatchRules
            {
                Sites = [site],
                SendingState = query.Options.BeginsWithState ? [site] : [],
                Answering = [site],
                From = JointVersion.None.With(site, from),
                WantsBookmarks = query.Options.WantsBookmarks,
                TellsState = query.Options.MarksStateEnd,
                VersionsOf = site,
            },
            writer);
        var shared = new SharedElements(replicants, request, () => [site]);
        var aggregate = new AggregateEvents(siteClient, request, mesh, replicants, shared, questions, writer, merger, () => [site]);
        using var stream = new WatchStream(merger, SeeAsync, exchange.Deadlines);
        await stream.RespondAsync(exchange, query.Options.TimeMaxMs, () => [
            new SiteWatch(site, from, questions, stream).RunAsync(own.Take()),
            .. others.Select(one => new SiteWatch(one, default(SiteVersion), questions, stream).RunAsync(null)),
            aggregate.FinishAsync(stream, goesOn: false),
            stream.EndWhenAsync(exchange.IsDraining),
        ]);
        return true;

        async ValueTask<SeenNews> SeeAsync(SiteNews news)
        {
            var seen = await aggregate.SeeAsync(news);
            if (news.Site == site) return seen ?? new SeenNews(news, news.Event is { Kind: not WatchEventKind.Bookmark } ? site : null);

            // Another site's event counts only for a resource of which this site has a share.
            return new SeenNews(new SiteNews(news.Site, NewsKind.Answers), null) { Then = seen?.Then };
        }
    }
}
