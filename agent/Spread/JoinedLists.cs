using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread;

/// <summary>
/// Makes one list of those of several sites:
/// 1. all are asked at once, and the heads of their answers awaited; 2. who is missing is told, or all refused;
/// 3. <see cref="ListMerger"/> makes one page as it streams to the client. A site that breaks off breaks all off.
/// </summary>
internal sealed class JoinedLists(string site, Places places, IReplicantIndex replicants)
{
    /// <summary>Answers the request, unless none of the sites has a list and there are alternatives.</summary>
    public async ValueTask<bool> TryAsync(PlannedRequest request, SitesAsked sites)
    {
        var exchange = request.Exchange;
        var lists = request.Profile.Lists;
        var query = new ListQuery(Encoding.UTF8.GetString(exchange.Target), lists);
        ImmutableArray<ListPlace> begun = [];
        if (Continuation.IsOne(query.From) ? !Continuation.TryRead(query.From, out begun) : query.From.Length > 0 && lists.Next is not { IsMarker: true })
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

        var asking = new ListQuestions(places, request, query, page.Asked.Length, [.. sites.Known.Where(one => one.HoldsReplicants && !one.IsSelf).Select(one => one.Name)]);
        var asked = await AskedSites.AskAsync(places, request, page.Asked.Select(place => place.Site), sites.Known, one => asking.For(page.Asked.First(place => place.Site == one)), sites.Shown is null ? null : site);
        asked.AddTo(sites.Trail);
        var have = asked.All.Where(one => one.Has).ToArray();
        if (exchange.ClientGone || (have.Length == 0 && !sites.IsLast))
        {
            asked.Release();
            return exchange.ClientGone;
        }

        if (await asked.TryRefuseAsync(site, sites)) return true;
        if (lists.Events is not null
            && asked.All.FirstOrDefault(one => one is { IsLate: false, Call: { HasAnswer: true, Outcome.Status: 410 } }) is { } expired)
        {
            // Its list does not go on where it was left: clients begin anew.
            asked.Release();
            await exchange.RespondAsync(SpreadProblems.TooOld($"{expired.Site} has not kept its list as it was when this one was begun"));
            return true;
        }

        if (lists.Next is { IsMarker: true } && asked.All.FirstOrDefault(one => one is { IsLate: false, Call: { HasAnswer: true, Outcome.Status: 400 or 404 } } && page.Asked.First(place => place.Site == one.Site).From.Length > 0) is { } unmarked)
        {
            // What was shown last is gone since, so that nothing can come after it: its site says so, as to clients of its own.
            asked.Release(but: unmarked);
            exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
            await unmarked.Call.AnswerClientAsync();
            return true;
        }

        // 2. What was begun and is away now would be missing from the middle. Who names a version has seen a list, and would take what is missing for deleted.
        var lost = page.Asked.Where(place => place.HasBegun || place.Version.Length > 0).Select(place => place.Site).Intersect(asked.Missing.Select(one => one.Site)).Any();
        if (asked.Missing.Any() && (lost || query.Version.IsSpecific || PartialLists.AreRefused(exchange.Request)))
        {
            var problem = SpreadProblems.NotWhole(asked.WhoIsMissing(), sites.Trail.ToString());
            asked.Release();
            await exchange.RespondAsync(problem);
            return true;
        }

        if (have.Length == 0)
        {
            // Nobody has a list: then the own site's answer says why, else that of one that has answered.
            var answering = asked.Nearest(one => one.Call.HasAnswer) ?? asked.All[0];
            asked.Release(but: answering);
            exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
            await answering.Call.AnswerClientAsync();
            return true;
        }

        // 3. One site's part needs nobody to read ahead.
        var ahead = have.Length == 1 ? [] : have.ToDictionary(one => one.Site, one => new AheadBody(one.Call, Bounds.ListAheadSizeMax / have.Length));
        try
        {
            return await AnswerAsync(request, query, page, asked, asking, sites, ahead);
        }
        finally
        {
            await ReleaseAsync(asked, ahead);
            asking.Release();
        }
    }

    // Each site's list as it was at the site's own version.
    private static bool TryPlaces(SitesAsked sites, string version, out ImmutableArray<ListPlace> places)
    {
        var joint = JointVersion.Read(version);
        places = [.. sites.Names.Where(name => joint?.Of(name) is { Shown: Shown.All }).Select(name => new ListPlace(name) { Version = joint!.Of(name)!.Value.Number.ToString(CultureInfo.InvariantCulture) })];
        return places.Length == sites.Names.Length;
    }

    private async ValueTask<bool> AnswerAsync(PlannedRequest request, ListQuery query, ListPage page, AskedSites asked, ListQuestions asking, SitesAsked sites, Dictionary<string, AheadBody> ahead)
    {
        var exchange = request.Exchange;
        var lists = request.Profile.Lists;
        var resource = request.Profile.Paths.Match(exchange.Path).Resource;
        var have = asked.All.Where(one => one.Has).ToArray();
        string[] shown = [.. sites.Shown is null ? Enumerable.Empty<string>() : [site], .. page.Done.Select(place => place.Site), .. have.Select(one => one.Site)];
        var shared = new SharedElements(
            replicants, request, () => shown,
            [.. have.Where(one => one.Site != site && one.Call.Answer.TryGet(Encoding.ASCII.GetBytes(SharedLists.FieldName), out _)).Select(one => one.Site)],
            sites.Shown);
        ImmutableArray<SiteList> read = [.. have.Select(one => new SiteList(page.Asked.First(place => place.Site == one.Site), ahead.TryGetValue(one.Site, out var begun) ? begun : new TimedBody(one.Call), lists, resource, mayBeCut: query.Limit is not null))];
        if (sites.Shown?.Away is { } away && query.Version.Text.Length == 0 && !Continuation.IsOne(query.From))
            read = [.. read, .. await away.ListsOfAsync(request, asked, read[0], (of, answer) => new SiteList(new ListPlace(of), answer, lists, resource, mayBeCut: false))];
        await using var whole = WholeElements.For(places, request, sites.Known, replicants, shared, asked);
        var merger = new ListMerger(
            read,
            new MergeRules
            {
                Lists = lists,
                SiteField = request.Profile.SiteField,
                Query = query,
                FollowsUrls = lists.Next is null,
                Limit = lists.Next is null ? null : query.Limit,
                Marker = Continuation.IsOne(query.From) ? "" : query.From,
                Done = page.Done,
                Others = page.Others,
                LeftOut = [.. sites.Names.Except(page.Done.Concat(page.Others).Select(place => place.Site)).Except(have.Select(one => one.Site))],
                Follow = asking.FollowAsync,
                SitesOf = shared.SitesOfAsync,
                Whole = whole is null ? null : whole.AskAsync,
            });
        var fields = FieldsOf(have[0].Call.Answer);
        if (lists.Next is null && LinkAfter(query, page, have) is { } link) fields.Add("Link"u8, link);
        var body = new MergedBody(merger, continuation => UrlAfter(request, query, continuation));
        try
        {
            // With the first element, or the end, it is known that the answers are lists, and go on after what the client names.
            await body.BeginAsync();
        }
        catch (IOException e) when (e is NoListException || request.Profile.KindOf(exchange.Path) == ReadKind.Unknown)
        {
            // The path alone did not tell that it is one resource, or a page for people.
            await AnswerAsItIsAsync(request, asked, ahead);
            return true;
        }
        catch (IOException e)
        {
            await exchange.RespondAsync(SpreadProblems.Broken(e.Message));
            return true;
        }

        // Who looks for a name and finds none goes on to the next alternative (see Searches).
        if (merger.IsEmpty && !sites.IsLast && request.Profile.LooksUp(exchange.Target)) return false;
        exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
        foreach (var warning in asked.Warnings(site, "list").Concat(whole?.Warnings(site) ?? [])) exchange.ResponseEdits.Added.Add("Warning"u8, warning);

        // What a site says to an id after which nothing can come, ours is, too.
        if (merger.LacksMarker) await AnswerAsItIsAsync(request, asked, ahead);
        else await exchange.RespondAsync(200, fields, body);
        return true;
    }

    private static async ValueTask ReleaseAsync(AskedSites asked, Dictionary<string, AheadBody> ahead)
    {
        await Task.WhenAll(ahead.Values.Select(static one => one.EndAsync().AsTask()));
        asked.Release();
    }

    // As the nearest of those that have it answers the request as it is.
    private async ValueTask AnswerAsItIsAsync(PlannedRequest request, AskedSites asked, Dictionary<string, AheadBody> ahead)
    {
        var nearest = asked.Nearest(one => one.Has)!.Site;
        await ReleaseAsync(asked, ahead);
        var call = await places.TryAsync(request, nearest);
        await call.AnswerClientAsync();
    }

    // What of an answer's head speaks of that answer alone is not said of all.
    private static FieldLines FieldsOf(ResponseHead head)
    {
        var fields = new FieldLines();
        foreach (var line in Encoding.Latin1.GetString(BufferedResponse.HeadersOf(head).Span).Split("\r\n", StringSplitOptions.RemoveEmptyEntries))
        {
            var name = line[..line.IndexOf(':', StringComparison.Ordinal)].ToLowerInvariant();
            if (name is not ("link" or "etag" or "last-modified" or "content-md5" or "digest" or "content-digest" or "accept-ranges" or "x-total-count" or "content-encoding"))
                fields.AddEncoded(Encoding.Latin1.GetBytes($"{line}\r\n"));
        }

        return fields;
    }

    // Where a list goes on by links, all that the sites have answered with is shown, so that the heads of their answers tell the rest.
    private static string? LinkAfter(ListQuery query, ListPage page, AskedSite[] have)
    {
        var places = have.Select(one => NextOf(one.Call.Answer) is { } next ? new ListPlace(one.Site) { From = next } : new ListPlace(one.Site) { IsDone = true }).ToArray();
        if (page.Others.IsEmpty && places.All(place => place.IsDone)) return null;
        return Continuation.Write([.. page.Done, .. places]) is { } word ? $"<{query.TargetAfter(word)}>; rel=\"next\"" : null;
    }

    private static string? NextOf(ResponseHead head)
    {
        foreach (ref readonly var line in head.Fields)
        {
            if (Ascii.EqualsIgnoreCase(head.Name(line), "link"u8) && LinkField.NextQuery(Encoding.Latin1.GetString(head.Value(line))) is { } query) return query;
        }

        return null;
    }

    private static string UrlAfter(in PlannedRequest request, ListQuery query, string continuation)
    {
        var target = query.TargetAfter(continuation);
        if (request.Profile.Lists.Next is { IsPath: true }) return target;

        // As a service that is told so would write it.
        var address = new FieldLines();
        ForwardedFields.AddAddress(request.Exchange, address, request.Prefix);
        var (host, port) = (Told("X-Forwarded-Host"), Told("X-Forwarded-Port"));
        return $"{Told("X-Forwarded-Proto")}://{host}{(port.Length > 0 && !host.Contains(':', StringComparison.Ordinal) ? $":{port}" : "")}{Told("X-Forwarded-Prefix")}{target}";

        string Told(string name) => HeaderLines.ValueOf(address.Written, name).Split(',')[0].Trim();
    }
}
