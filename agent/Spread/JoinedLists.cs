using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Spread;

/// <summary>
/// Makes one list of those of several sites: 1. all are asked at once, and the heads of their responses awaited; 2. who is missing is told,
/// or all is refused; 3. <see cref="ListOfSites"/> looks at the responses and makes one page of them.
/// </summary>
internal sealed class JoinedLists(string site, SiteClient siteClient, IReplicantIndex replicants)
{
    /// <summary>Answers the request, unless none of the sites has a list and there are alternatives.</summary>
    public ValueTask<bool> TryAsync(PlannedRequest request, SitesAsked sites) =>
        TryAsync(request, sites, new ListQuery(Encoding.UTF8.GetString(request.Exchange.Target), request.Profile.Lists));

    private async ValueTask<bool> TryAsync(PlannedRequest request, SitesAsked sites, ListQuery query)
    {
        var exchange = request.Exchange;
        var lists = request.Profile.Lists;
        ImmutableArray<ListPlace> begun = [];
        if (Continuation.IsOne(query.From) ? !Continuation.TryRead(query.From, out begun) || !query.Accepts(begun)
            : query.From.Length > 0 && lists.Next is not { IsMarker: true })
        {
            await exchange.RespondAsync(SpreadProblems.BadContinuation());
            return true;
        }

        if (query.Version.IsExact && query.From.Length == 0 && !TryPlaces(sites, query.Version.Text, out begun))
        {
            await exchange.RespondAsync(SpreadProblems.TooOld("the version that the request names is not of these sites"));
            return true;
        }

        // 1.
        var page = ListPage.Of(sites.Names, begun, lists, query);
        if (page.Asked.IsEmpty)
        {
            // Whoever had more is no site of the scope any more.
            await exchange.RespondAsync(SpreadProblems.BadContinuation());
            return true;
        }

        var asking = new ListQuestions(siteClient, request, query);
        var asked = await AskedSites.AskAsync(
            siteClient, request, page.Asked.Select(place => place.Site), sites.Known, one => asking.For(page.PlaceOf(one)),
            sites.Shown is null ? null : site);
        var list =
            new ListOfSites(site, siteClient, replicants, request, sites) { Query = query, Page = page, Asked = asked, Asking = asking };
        ListQuery? corrected;
        try
        {
            if (exchange.ClientGone) return true;
            if (await TryRefuseAsync(request, sites, query, page, asked)) return true;

            // 3.
            if ((corrected = await list.LookAsync()) is null) return await list.TryAnswerAsync();
        }
        catch (IOException e) when (!exchange.AnswerStarted)
        {
            if (e is PageRefusedException { RetryAfter.Length: > 0 } refused)
                exchange.ResponseEdits.Added.Add("Retry-After"u8, refused.RetryAfter);
            await exchange.RespondAsync(SpreadProblems.OfList(e));
            return true;
        }
        finally
        {
            await list.ReleaseAsync();
        }

        return await TryAsync(request, sites, corrected);
    }

    // 2. With alternatives, sites that have no list refuse nothing.
    private async Task<bool> TryRefuseAsync(PlannedRequest request, SitesAsked sites, ListQuery query, ListPage page, AskedSites asked)
    {
        var (exchange, lists) = (request.Exchange, request.Profile.Lists);
        if (!sites.IsLast && !asked.All.Any(static one => one.Has)) return false;
        if (await asked.TryRefuseAsync(site, sites)) return true;
        Problem? problem = null;
        if (lists.Events is not null && asked.All.FirstOrDefault(static one => one.Status == 410) is { } expired)
        {
            // Its list does not go on where it was left: clients begin anew.
            problem = SpreadProblems.TooOld($"{expired.Site} has not kept its list as it was when this one was begun");
        }

        // A site that does not know another site's marker has elements all the same.
        if (query is { MarkedId.Length: > 0, HasPlaces: false } && asked.All.Any(static one => one.Has)
            && asked.All.FirstOrDefault(static one => one.Status is 400 or 404) is { } stranger)
            problem ??= SpreadProblems.OfList(NextUrl.UnknownMarker(stranger.Site));

        // A site that asks for a pause has its list. So has one whose last element that was shown is gone, so that nothing can come after
        // it. Each says so as to clients of its own.
        var refusing = asked.Throttling ?? asked.All.FirstOrDefault(
            one => lists.Next is { IsMarker: true } && one.Status is 400 or 404 && page.PlaceOf(one.Site).From.Length > 0);

        // What was begun and is away now would be missing from the middle, and so would the other sites' replicas that were left to it.
        // Who names a version has seen a list, and would take what is missing for deleted.
        var isLost = asked.Missing.Any(one =>
            one.Site == page.Leading || page.PlaceOf(one.Site) is { HasBegun: true } or { Version.Length: > 0 });
        var isPart = asked.Missing.Any() && (isLost || query.Version.IsSpecific || PartialLists.AreRefused(exchange.Request));
        if (problem is null && refusing is null && !isPart) return false;

        asked.AddTo(sites.Trail);
        if (problem is null && refusing is not null)
        {
            asked.Release(but: refusing);
            exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
            await refusing.Call.AnswerClientAsync();
            return true;
        }

        problem ??= SpreadProblems.NotWhole(asked.WhoIsMissing(), sites.Trail.ToString());
        asked.Release();
        await exchange.RespondAsync(problem);
        return true;
    }

    // Each site's list as it was at the site's own version.
    private static bool TryPlaces(SitesAsked sites, string version, out ImmutableArray<ListPlace> places)
    {
        var joint = JointVersion.Read(version);
        places = [.. sites.Names.Where(name => joint?.Of(name) is { Shown: Shown.All })
            .Select(name => new ListPlace(name) { Version = joint!.Of(name)!.Value.Number.ToString(CultureInfo.InvariantCulture) })];
        return places.Length == sites.Names.Length;
    }
}
