using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Spread.Watching;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Spread;

/// <summary>
/// Makes one stream of what changes at several sites: 1. all are asked at once, from where the client has seen what each has; 2. who is missing is told, or
/// all refused; 3. <see cref="SiteWatch"/> follows each site, and <see cref="WatchMerger"/> makes one of what they tell.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="mesh">The sites.</param>
/// <param name="replicants">What is the same resource at several sites.</param>
internal sealed class JoinedWatches(string site, SiteClient siteClient, IMesh mesh, IReplicantIndex replicants)
{
    /// <summary>Answers the request, unless none of the sites can be watched and there are alternatives.</summary>
    public async Task<bool> TryAsync(PlannedRequest request, SitesAsked sites)
    {
        var exchange = request.Exchange;
        var query = new WatchQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists);
        var questions = new WatchQuestions(siteClient, request, query);
        var from = sites.Names.ToDictionary(name => name, name => query.From is { } version ? version.Of(name) : default(SiteVersion));

        // 1.
        var asked = await AskedSites.AskAsync(siteClient, request, sites.Names, sites.Known, name => questions.For(from[name]), sites.Shown is null ? null : site);
        asked.AddTo(sites.Trail);
        var have = asked.All.Where(one => one.Has).ToArray();
        if (exchange.ClientGone || (have.Length == 0 && !sites.IsLast))
        {
            asked.Release();
            return exchange.ClientGone;
        }

        if (await asked.TryRefuseAsync(site, sites)) return true;

        // 2. Who has seen a version takes what is not told with all that is there for deleted.
        if (asked.Missing.Any()
            && (PartialLists.AreRefused(exchange.Request) || query.Options is { MarksStateEnd: true, Version.IsSpecific: true }))
        {
            var problem = SpreadProblems.NotWhole(asked.WhoIsMissing(), sites.Trail.ToString());
            asked.Release();
            await exchange.RespondAsync(problem);
            return true;
        }

        if (have.Length == 0 && asked.Nearest(one => !one.IsLate && one.Call.HasAnswer && one.Call.Outcome.Status != 410) is { } refusing)
        {
            // Nobody lets the client watch, or knows the kind.
            asked.Release(but: refusing);
            exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
            await refusing.Call.AnswerClientAsync();
            return true;
        }

        if (have.Length == 0 && query.From is null)
        {
            var problem = SpreadProblems.NotWhole(asked.WhoIsMissing(), sites.Trail.ToString());
            asked.Release();
            await exchange.RespondAsync(problem);
            return true;
        }

        // 3.
        exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
        foreach (var warning in asked.Warnings(site, "watch until it is back")) exchange.ResponseEdits.Added.Add("Warning"u8, warning);
        await AnswerAsync(request, query, questions, from, asked, sites);
        return true;
    }

    private async Task AnswerAsync(
        PlannedRequest request, WatchQuery query, WatchQuestions questions, Dictionary<string, SiteVersion?> from, AskedSites asked,
        SitesAsked sites)
    {
        var exchange = request.Exchange;
        var writer = query.Format.CreateWriter(request.Profile.SiteField, questions.Table);
        var merger = new WatchMerger(
            new WatchRules
            {
                Sites = from.Keys,
                Telling = query.Options.BeginsWithState ? [.. asked.All.Where(one => one.Has).Select(one => one.Site)] : [],
                Answering = [.. asked.All.Where(one => !one.IsMissing).Select(one => one.Site)],
                From = query.From ?? from.Keys.Aggregate(JointVersion.None, (version, name) => version.With(name, default)),
                HasOtherSites = query.From?.IsOf(from.Keys) == false,
                WantsBookmarks = query.Options.WantsBookmarks,
                TellsState = query.Options.MarksStateEnd,
            },
            writer);

        // What is shared is told with the own site's version: it decides when that is put back.
        var shared = new SharedElements(replicants, request, Shown, others: sites.Shown) { Reads = sites.Wholes };
        var whole = new WholeEvents(siteClient, request, mesh, replicants, shared, questions, writer, merger, Shown)
        {
            AsksMembers = true,
            Reads = sites.Wholes,
        };
        using var stream = new WatchStream(merger, SeeAsync, exchange.Deadlines);

        // The client comes back when the agent is about to stop, or 'everywhere' stands for other sites than before: what that means for it is seen then.
        var isOfAll = request.Workflow?.Scope.ToString().Contains(SiteLocation.EverywhereName, StringComparison.Ordinal) == true;
        var before = SitesWith(request.Service);
        await stream.AnswerAsync(
            exchange, query.Options.TimeMaxMs,
            () =>
            [
                .. asked.All.Select(FollowAsync),
                whole.FinishAsync(stream, goesOn: query.From is not null),
                stream.EndWhenAsync(() => exchange.IsDraining() || (isOfAll && !SitesWith(request.Service).SetEquals(before))),
            ]);

        Task FollowAsync(AskedSite one)
        {
            var isAnswered = one is { IsLate: false, Call.HasAnswer: true };
            if (!isAnswered) one.Call.Release();
            return new SiteWatch(one.Site, from[one.Site], questions, stream).RunAsync(isAnswered ? one.Call : null);
        }

        IEnumerable<string> Shown() => from.Keys.Where(merger.Answering.Contains).OrderBy(name => name == site ? "" : name, StringComparer.Ordinal);

        async ValueTask<SeenNews> SeeAsync(SiteNews news)
        {
            if (news.Event is not { Kind: not WatchEventKind.Bookmark } change)
                return await whole.SeeAsync(news) ?? new SeenNews(news, null);
            var listed = whole.Listed(news.Site, change);
            if (change.Kind == WatchEventKind.Deleted && await shared.IsElsewhereAsync(listed)) return new SeenNews(news, null);
            if (news.Kind == NewsKind.Element && (await shared.SitesOutlivingAsync(listed)).Contains(news.Site))
                return new SeenNews(news, null);

            // Of what is not seen here, this site may have a share.
            if (!await shared.IsSeenAsync(listed) && WholeReads.DivisionOf(await shared.FindAsync(listed))?.Sites.Contains(site) != true)
                return new SeenNews(news, null);
            return await whole.SeeAsync(news) ?? new SeenNews(news, await shared.SitesOfAsync(listed));
        }
    }

    // One that is not heard from may offer anything, as for a plan.
    private HashSet<string> SitesWith(string service) =>
        [.. mesh.Sites.Where(one => one.MayOffer(service)).Select(one => one.Name)];
}
