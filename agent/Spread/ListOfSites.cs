using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>
/// The sites' responses to one request for a list, and the page that is made of them: 1. each response is looked at; 2. what is no list
/// is given as it is, or refused; 3. <see cref="ListMerger"/> makes the page. Its beginning is held back, so that a failure in it is an
/// error response. A later failure breaks the response off.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="replicants">What is the same resource at several sites.</param>
/// <param name="request">The request.</param>
/// <param name="sites">The sites of its scope.</param>
internal sealed class ListOfSites(string site, SiteClient siteClient, IReplicantIndex replicants, PlannedRequest request, SitesAsked sites)
{
    private readonly List<AheadBody> _ahead = [];
    private AskedSite[] _have = [];
    private ListSurvey[] _surveys = [];
    private ListSurvey[] _joined = [];

    /// <summary>What the request asks for.</summary>
    public required ListQuery Query { get; init; }

    /// <summary>Where each site's list was left.</summary>
    public required ListPage Page { get; init; }

    /// <summary>The sites that were asked.</summary>
    public required AskedSites Asked { get; init; }

    /// <summary>Asks them for more.</summary>
    public required ListQuestions Asking { get; init; }

    private ListProfile Lists => request.Profile.Lists;

    private HeadEdits Edits => request.Exchange.ResponseEdits;

    /// <summary>1. Looks at the responses.</summary>
    /// <returns>The query by which the sites have to be asked again; null when their responses will do.</returns>
    /// <exception cref="IOException">A response broke off.</exception>
    public async Task<ListQuery?> LookAsync()
    {
        _have = [.. Asked.All.Where(static one => one.Has)];
        _surveys = await Task.WhenAll(_have.Select(SurveyAsync).ToArray());

        // A response that is unclear by itself is a list if another site's of the same form is.
        string[] names = [.. _surveys.Where(static one => one.Verdict == ListVerdict.List).Select(static one => one.Name)];
        _joined = [.. _surveys.Where(one => one.Verdict == ListVerdict.List
            || (one is { Verdict: ListVerdict.Unclear, Name.Length: > 0 } && names.Contains(one.Name)))];
        return Lists.Next is not null ? null : await new PagePlanner(Query, Lists, _joined, Asking.ProbeAsync)
            .CorrectionAsync(sites.NearestFirst().Where(name => Asked.All.Any(one => one.Site == name && !one.IsMissing)));
    }

    /// <summary>Answers the request, unless none of the sites has a list and there are alternatives.</summary>
    /// <exception cref="IOException">The lists cannot be joined, and the client is still to be answered.</exception>
    public async Task<bool> TryAnswerAsync()
    {
        Asked.AddTo(sites.Trail);
        if (_have.Length == 0)
        {
            if (!sites.IsLast) return false;
            var answering = Asked.WhyNone();
            Tell(answering.HasNone ? Asked.Warnings(site, "search") : []);
            Asked.Release(but: answering);
            await answering.Call.AnswerClientAsync();
            return true;
        }

        // A replicant of '&&' is one resource, whatever it looks like, and two reads of it may show two versions.
        if (Array.TrueForAll(_have, static one => one.Call.ShowsVersion))
        {
            Tell([]);
            await AnswerAsItIsAsync(Asked.Nearest(static one => one.Has)!.Site);
            return true;
        }

        if (_joined.Length > 0 && _surveys.Except(_joined).All(IsEmpty)) return await TryJoinAsync();

        // 2.
        if (!sites.IsLast && request.Profile.LooksUp(request.Exchange.Target) && _surveys.All(IsEmpty)) return false;
        var nearest = Asked.Nearest(one => one.Has && SurveyOf(one).Verdict != ListVerdict.Empty) ?? Asked.Nearest(static one => one.Has)!;
        if (UnjoinedReads.Refusal(_surveys, SurveyOf(nearest)) is { } problem)
        {
            await request.Exchange.RespondAsync(problem);
            return true;
        }

        var others =
            _have.Where(one => one != nearest && SurveyOf(one).Verdict == ListVerdict.One && !SurveyOf(one).IsSameAs(SurveyOf(nearest)))
            .ToArray();
        var names = others.Where(one => !ResourceOfSites.MembersIn(one.Call.Answer).Contains(nearest.Site)).Select(static one => one.Site);
        Tell(SurveyOf(nearest).Verdict == ListVerdict.One ? [] : Asked.Warnings(site, "list"));
        if (string.Join(", ", names) is { Length: > 0 } elsewhere)
            Edits.Added.Add("Warning"u8, ResourceOfSites.AnotherAt(nearest.Site, elsewhere));
        await AnswerAsItIsAsync(nearest.Site);
        return true;
    }

    /// <summary>Lets go of all responses.</summary>
    public async Task ReleaseAsync()
    {
        await Task.WhenAll(_ahead.Select(static one => one.EndAsync().AsTask()));
        _ahead.Clear();
        Asked.Release();
        Asking.Release();
    }

    private static bool IsEmpty(ListSurvey survey) => survey.Verdict == ListVerdict.Empty;

    private ListSurvey SurveyOf(AskedSite one) => _surveys[Array.IndexOf(_have, one)];

    // One site's part needs nobody to read ahead.
    private Task<ListSurvey> SurveyAsync(AskedSite one)
    {
        var ahead = _have.Length == 1 ? null : new AheadBody(one.Call, Bounds.ListAheadSizeMax / _have.Length);
        if (ahead is not null) _ahead.Add(ahead);
        return Asking.SurveyAsync(Page.PlaceOf(one.Site), HeldBody.Of(one.Call, ahead), _have.Length);
    }

    // 3.
    private async Task<bool> TryJoinAsync()
    {
        var exchange = request.Exchange;
        string[] telling =
            [.. _have.Where(one => one.Site != site && one.Call.Answer.TryGet(SiteClient.SharedField, out _))
                .Select(static one => one.Site)];
        var mayShare = replicants.Any || telling.Length > 0;
        var page = Lists.Next is null ? await new PagePlanner(Query, Lists, _joined, Asking.ProbeAsync).PlanAsync(mayShare) : null;

        // This site ranks first. Continuations keep the ranks of the first page.
        var leads = sites.Shown is not null || !Continuation.IsOne(Query.From);
        string[] ranked =
        [
            .. (leads ? Page.Ranked.Prepend(site) : Page.Ranked).Distinct().Where(name =>
                name == sites.Shown?.Here || Page.Done.Any(place => place.Site == name) || _have.Any(one => one.Site == name)
                || (name == site && Page.Others.Any(place => place.Site == name))),
        ];
        var shared = new SharedElements(replicants, request, () => ranked, [.. telling], sites.Shown) { Reads = sites.Wholes };
        await using var whole =
            !mayShare ? null : WholeElements.For(siteClient, request, sites.Known, replicants, shared, Asked, sites.Wholes);
        var held = new HeldLists(shared.PathOf);
        if (sites.Wholes is { WasQuiet: true } && replicants.Any) whole?.Held = held;
        foreach (var survey in mayShare && _joined.Length > 1 ? _joined : [])
        {
            if (survey.Place.Site == site ? survey == _joined[0] : whole?.Held is null) continue;
            await survey.Body.FillAsync(Bounds.ListAheadSizeMax / _joined.Length);
            if (survey.Body.HasEnded && !survey.HasMarker) held.Add(ListOf(survey, survey.Body.Copy(), page));
        }

        var read = await OpenAsync(page);
        var once = new ShownOnce(shared, ranked, read, mayShare, held, site)
        {
            FindsNamesakes = Asking.Resource is { IsFoundAnywhere: true } && !Lists.Order.IsEmpty,
        };
        var merger = new ListMerger(read, new MergeRules
        {
            Lists = Lists,
            SiteField = request.Profile.SiteField,
            Query = Query,
            Page = page,
            Limit = page is null ? Query.Limit : page.Size,
            Skip = page?.Skip ?? Query.Skip + (Query.PagesBefore * (long)(Query.Limit ?? int.MaxValue)),
            Marker = Continuation.IsOne(Query.From) ? "" : Query.From,
            Done = [.. Page.Done, .. EmptyPlaces()],
            Others = Page.Others,
            Ranked = ranked,
            LeftOut = [.. sites.Names.Except(Page.Done.Concat(Page.Others).Select(place => place.Site))
                .Except(_have.Select(one => one.Site))],
            Follow = Asking.FollowAsync,
            SitesOf = once.SitesOfAsync,
            Whole = whole is null ? null : whole.AskAsync,
        });
        var body = new HeldBody(
            new MergedBody(merger, target => ListHeaders.UrlOf(request, page is null ? Query.TargetAfter(target) : target)));
        await body.FillAsync(Bounds.ListHeldSizeMax);

        // Who looks for a name and finds none goes on to the next alternative (see Searches).
        if (merger.IsEmpty && !sites.IsLast && request.Profile.LooksUp(exchange.Target)) return false;
        Tell(Asked.Warnings(site, "list").Concat(whole?.Warnings(site) ?? []));
        if (once.OfNamesakes is { } namesakes) Edits.Added.Add("Warning"u8, WarningHeader.Of(site, namesakes));

        // What a site says to an id after which nothing can come, ours is, too.
        var nearest = Asked.Nearest(static one => one.Has)!.Site;
        if (merger.LacksMarker)
        {
            await AnswerAsItIsAsync(nearest);
        }
        else if (!merger.IsEmpty || Query.PagesBefore == 0 || !await TryAnswerPastEndAsync(nearest))
        {
            var headers = ListHeaders.Of(request, [.. _joined.Select(static survey => survey.Body)], page);
            await (exchange.Request.Method == HttpMethod.Head
                ? exchange.RespondAsync(200, "", body.Held, headers)
                : exchange.RespondAsync(200, headers, body));
        }

        return true;
    }

    private IEnumerable<ListPlace> EmptyPlaces() => _surveys.Except(_joined).Select(static survey => survey.Place with { IsDone = true });

    private async Task<ImmutableArray<SiteList>> OpenAsync(JoinedPage? page)
    {
        var read = ImmutableArray.CreateBuilder<SiteList>();
        foreach (var survey in _joined) read.Add(ListOf(survey, await Asking.PastMarkerAsync(survey), page));
        if (sites.Shown?.Away is { } away && Query.Version.Text.Length == 0 && !Continuation.IsOne(Query.From))
        {
            var lists = _joined[0].Fit(Lists);
            read.AddRange(await away.ListsOfAsync(
                request, Asked, read[0], (of, answer) => new SiteList(new ListPlace(of), answer, lists, Asking.Resource, mayBeCut: false)));
        }

        return read.ToImmutable();
    }

    private SiteList ListOf(ListSurvey survey, BodySource body, JoinedPage? page) =>
        new(survey.Place, body, survey.Fit(Lists), Asking.Resource, mayBeCut: Query.Limit is not null)
        {
            Pages = page is null ? null : new SitePages(page.OfSites, page.HasLinks),
            Limit = Query.Limit,
        };

    private void Tell(IEnumerable<string> warnings)
    {
        Edits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
        foreach (var warning in warnings) Edits.Added.Add("Warning"u8, warning);
    }

    private async Task AnswerAsItIsAsync(string at)
    {
        await ReleaseAsync();
        await (await siteClient.TryAsync(request, at)).AnswerClientAsync();
    }

    // Some services refuse a page past the last one, and their clients count pages until then.
    private async Task<bool> TryAnswerPastEndAsync(string at)
    {
        var call = await siteClient.AskAsync(request, at, new Question(request.Exchange.Target.ToArray()));
        var isRefused = new AskedSite(at, call).Status is 400 or 404 or 416 or 422;
        if (isRefused) await call.AnswerClientAsync();
        else call.Release();
        return isRefused;
    }
}
