using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Proto;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Lists;

/// <summary>What has come of the sites' responses to a request for a list. By default the next alternative is tried.</summary>
internal readonly record struct ListOutcome(bool HasResponded)
{
    public static ListOutcome Responded => new(HasResponded: true);

    /// <summary>The query with which the sites are asked again; null for none.</summary>
    public ListQuery? Corrected { get; init; }

    /// <summary>The site that gets the client's own request, since there is nothing to join; null for none.</summary>
    public string? ForwardTo { get; init; }
}

/// <summary>
/// The sites' responses to one request for a list, and the page that is made of them: 1. each response is looked at; 2. what is no list
/// is given as it is, or refused; 3. <see cref="ListMerger"/> makes the page. Its beginning is held back, so that a failure in it is an
/// error response. A later failure breaks the response off.
/// </summary>
internal sealed class ListOfSites(string site, SiteClient siteClient, IReplicantIndex replicants, PlannedRequest request, TargetSites sites)
    : IAsyncDisposable
{
    /// <summary>What is held of a joined page before its head is sent: a failure up to there is an error response.</summary>
    private const int ListHeldSizeMax = 1024 * 1024;

    /// <summary>Most pages of a site that are read again to see that it lists a replica, where nothing suggests otherwise.</summary>
    private const int PagesCheckedMax = 8;

    /// <summary>The size of those pages, where the profile says how lists continue.</summary>
    private const int PageCheckedSize = 500;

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

    /// <summary>Is told of the page, which a client may send back; null where nobody is.</summary>
    public SavedLists? Saved { get; init; }

    private ListProfile Lists => request.Profile.Lists;

    private SiteObservation Nearest => Asked.Nearest(static one => one.Has)!;

    // A client that looks for a name and finds none goes on to the next alternative (see Searches).
    private bool MaySearchOn => !sites.IsLast && request.Profile.LooksUp(request.Exchange.Target);

    /// <summary>1. Looks at the responses.</summary>
    /// <returns>The query by which the sites have to be asked again; null when their responses will do.</returns>
    /// <exception cref="IOException">A response broke off.</exception>
    public async Task<ListQuery?> LookAsync()
    {
        _have = [.. Asked.Each.Where(static one => one.Has)];
        _surveys = await Task.WhenAll(_have.Select(SurveyAsync).ToArray());

        // A response that is unclear by itself is a list if another site's of the same form is.
        string[] names = [.. _surveys.Where(static one => one.Verdict == ListVerdict.List).Select(static one => one.Name)];
        var isFormWithArrays = _surveys.Any(static one => one is { Verdict: ListVerdict.List, OtherArrays.Count: > 0 });
        _joined = [.. _surveys.Where(one => one.Verdict == ListVerdict.List
            || (one is { Verdict: ListVerdict.Unclear, Name.Length: > 0 } && names.Contains(one.Name)
                && (one.OtherArrays.Count == 0 || isFormWithArrays)))];
        return Lists.Next is not null ? null : await new PagePlanner(Query, Lists, _joined, Asking.ProbeAsync)
            .CorrectionAsync(sites.NearestFirst().Where(name => Asked.All.Any(one => one.Site == name && !one.IsMissing)));
    }

    /// <summary>Responds with the page, or says what is to be done in its place.</summary>
    /// <exception cref="IOException">The lists cannot be joined, and the client still needs a response.</exception>
    public async Task<ListOutcome> RespondAsync()
    {
        Asked.AddTo(sites.Trail);
        if (_have.Length == 0)
        {
            if (!sites.IsLast) return default;
            var whyNone = Asked.WhyNone();
            NotePlan(whyNone.HasNone ? Asked.Warnings(site, "search") : []);
            await ReadResponder.RespondAsync(request.Exchange, Reply.Relay(whyNone), Asked);
            return ListOutcome.Responded;
        }

        // A replicant of '&&' is one resource, whatever it looks like, and two reads of it may show two versions.
        if (Array.TrueForAll(_have, static one => one.Call.ShowsVersion))
        {
            NotePlan([]);
            return new ListOutcome { ForwardTo = Nearest.Site };
        }

        if (_joined.Length > 0 && _surveys.Except(_joined).All(IsEmpty)) return await JoinAsync();
        return MaySearchOn && _surveys.All(IsEmpty) ? default : await ChooseUnjoinedAsync();
    }

    /// <summary>Stops reading ahead. Only then may the sites' calls be released.</summary>
    public async ValueTask DisposeAsync() => await Task.WhenAll(_ahead.Select(static one => one.EndAsync().AsTask()));

    private static bool IsEmpty(ListSurvey survey) => survey.Verdict == ListVerdict.Empty;

    private ListSurvey SurveyOf(SiteObservation one) => _surveys[Array.IndexOf(_have, Asked[one])];

    // One site's part needs nobody to read ahead.
    private Task<ListSurvey> SurveyAsync(AskedSite one)
    {
        var ahead = _have.Length == 1 ? null : new AheadBody(one.Call, Bounds.ListAheadSizeMax / _have.Length);
        if (ahead is not null) _ahead.Add(ahead);
        return Asking.SurveyAsync(Page.PlaceOf(one.Site), HeldBody.Of(one.Call, ahead), _have.Length);
    }

    // 2.
    private async Task<ListOutcome> ChooseUnjoinedAsync()
    {
        var nearest = Asked.Nearest(one => one.Has && !IsEmpty(SurveyOf(one))) ?? Nearest;
        var shown = SurveyOf(nearest);
        request.Exchange.Observation?.ListElements = shown.Candidate;
        if (ListChoice.ProblemOfUnjoined(_surveys, shown) is { } problem)
        {
            await ReadResponder.RefuseAsync(request.Exchange, problem);
            return ListOutcome.Responded;
        }

        var namesakes = _have.Where(one => one != nearest && SurveyOf(one) is { Verdict: ListVerdict.One } other && !other.IsSameAs(shown)
            && !one.Replicas.Sites.Contains(nearest.Site));
        NotePlan(shown.Verdict == ListVerdict.One ? [] : Asked.Warnings(site, "list"));
        if (string.Join(", ", namesakes.Select(static one => one.Site)) is { Length: > 0 } elsewhere)
            ReadResponder.Add(request.Exchange, ResponseNote.AnotherAt(nearest.Site, elsewhere));
        return new ListOutcome { ForwardTo = nearest.Site };
    }

    // 3.
    private async Task<ListOutcome> JoinAsync()
    {
        var marking = MarkingSites();
        var mayShare = replicants.Any || !marking.IsEmpty;
        var page = Lists.Next is null ? await new PagePlanner(Query, Lists, _joined, Asking.ProbeAsync).PlanAsync(mayShare) : null;
        if (page is { HasLinks: false }) TellOfUnreadPages();
        var ranked = RankSites();
        var shared = new SharedElements(replicants, request, () => ranked, marking, sites.Shown)
        {
            Reads = sites.Aggregates,
            IsQuiet = sites.Aggregates is { WasQuiet: true },
        };
        await using var aggregates =
            mayShare ? AggregateElements.For(siteClient, request, sites.Known, replicants, shared, Asked, sites.Aggregates) : null;
        var doubts = new ListDoubts(request, Query, _joined, Asking) { Moving = mayShare ? new MovingReplicants(shared) : null };
        await doubts.LookAsync(shared, mayShare, _have.Select(static one => one.Site));
        using var again = new ListQuestions(siteClient, request, page?.OfSites ?? Query.WithLimit(Lists.Limit[0], PageCheckedSize));
        var held = new HeldLists(shared.PathOf);
        if (mayShare) await HoldListsAsync(held, aggregates, page);
        var earlier = new EarlierLists(shared, OpenerOf(again, page), again.FollowAsync);
        var read = await OpenAsync(page, doubts);
        var once = new ShownOnce(shared, ranked, read, mayShare, held, site)
        {
            FindsNamesakes = Asking.Resource is { IsFoundAnywhere: true } && !Lists.Order.IsEmpty,
            IsGoneHereAsync = IsGoneHereAsync,
            Earlier = earlier,
            Doubts = doubts,
            MayFilter = Query.MayFilter,

            // Lists with versions are large, and controllers read them all the time.
            PagesChecked = Lists.Events is null ? PagesCheckedMax : 0,
        };
        var merger = new ListMerger(read, RulesFor(page, ranked, once, aggregates));
        var body = new HeldBody(
            new MergedBody(merger, target => ListHeaders.UrlOf(request, page is null ? Query.TargetAfter(target) : target)));
        await body.FillAsync(ListHeldSizeMax);
        if (merger.IsEmpty && MaySearchOn) return default;
        NotePlan(Asked.Warnings(site, "list").Concat(aggregates?.Warnings(site) ?? []));
        doubts.Add(once.OfNamesakes);
        await TellAsync(doubts, page, ranked);
        return await SendAsync(merger, body, page);
    }

    private async Task TellAsync(ListDoubts doubts, JoinedPage? page, string[] ranked)
    {
        foreach (var warning in await doubts.TellAsync(page, ranked))
            ReadResponder.Add(request.Exchange, ResponseNote.Warning(site, warning));
        if (page is { Next: null } && doubts.Origins is { } origins && _have.Length > 1) Saved?.Note(request, origins);
    }

    // A response that is held whole saves the question. It has to be copied before the page reads on in it.
    private Func<string, Task<SiteList>> OpenerOf(ListQuestions again, JoinedPage? page)
    {
        var whole = _joined.Where(static survey => survey is { Place.HasBegun: false, Body.HasEnded: true })
            .ToDictionary(static survey => survey.Place.Site, static survey => survey.Body.Copy());
        return async of =>
        {
            var version = Page.Done.Concat(Page.Asked).FirstOrDefault(place => place.Site == of)?.Version ?? "";
            var held = whole.GetValueOrDefault(of);
            return new SiteList(new(of), held ?? await again.BeginAsync(of, version), _joined[0].Fit(Lists), Asking.Resource, false)
            {
                Pages = PagesOf(page),
                Limit = held is null && page is null ? PageCheckedSize : Query.Limit,
            };
        };
    }

    private static SitePages? PagesOf(JoinedPage? page) => page is null ? null : new SitePages(page.OfSites, page.HasLinks);

    private ImmutableArray<string> MarkingSites() =>
        [.. _have.Where(one => one.Site != site && one.Call.Answer.TryGet(SiteClient.SharedField, out _)).Select(static one => one.Site)];

    private async Task<bool> IsGoneHereAsync(byte[] item)
    {
        using var asked = new AskedSite(site, await siteClient.AskAsync(request, site, new Question(item)));
        return asked.Status is 404 or 410;
    }

    // Nothing says by which parameter a site takes its token back. After a full page, a larger limit leads on. A client that has set a
    // limit expects no whole list.
    private void TellOfUnreadPages()
    {
        foreach (var survey in _joined)
        {
            if (ListHeaders.TokenHeaderOf(survey.Body) is not { } header || survey.Count == Query.Limit) continue;
            var reason = $"{survey.Place.Site} has more pages, but links to them only in the header {header}. "
                + "Ask for a page that holds all elements, or name one site in the scope";
            if (Query.Limit is null) throw new NotJoinedException(reason);
            ReadResponder.Add(request.Exchange, ResponseNote.Warning(site, reason));
            return;
        }
    }

    // This site ranks first. Continuations keep the ranks of the first page.
    private string[] RankSites()
    {
        var leads = sites.Shown is not null || !Continuation.IsOne(Query.From);
        return
        [
            .. (leads ? Page.Ranked.Prepend(site) : Page.Ranked).Distinct().Where(name =>
                name == sites.Shown?.Here || Page.Done.Any(place => place.Site == name) || _have.Any(one => one.Site == name)
                || (name == site && Page.Others.Any(place => place.Site == name))),
        ];
    }

    // This site's list is held to know early which replicas it has. The others' stand in for questions while no change is under way.
    private async ValueTask HoldListsAsync(HeldLists held, AggregateElements? aggregates, JoinedPage? page)
    {
        if (sites.Aggregates is { WasQuiet: true } && replicants.Any) aggregates?.Held = held;
        foreach (var survey in _joined.Length > 1 ? _joined : [])
        {
            if (survey.Place.Site == site ? survey == _joined[0] : aggregates?.Held is null) continue;
            await survey.Body.FillAsync(Bounds.ListAheadSizeMax / _joined.Length);
            if (survey.Body.HasEnded && !survey.HasMarker) held.Add(ListOf(survey, survey.Body.Copy(), page));
        }
    }

    private MergeRules RulesFor(JoinedPage? page, string[] ranked, ShownOnce once, AggregateElements? aggregates) => new()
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
        LeftOut = [.. sites.Names.Except(Page.Done.Concat(Page.Others).Select(place => place.Site)).Except(_have.Select(one => one.Site))],
        Follow = Asking.FollowAsync,
        SitesOf = once.SitesOfAsync,
        Aggregate = aggregates is null ? null : aggregates.AskAsync,
    };

    private async ValueTask<ListOutcome> SendAsync(ListMerger merger, HeldBody body, JoinedPage? page)
    {
        // After an id that no site has, the client gets what a single site responds to that.
        if (merger.LacksMarker) return new ListOutcome { ForwardTo = Nearest.Site };
        if (merger.IsEmpty && Query.PagesBefore > 0 && await TryRefusePastEndAsync(Nearest.Site)) return ListOutcome.Responded;
        request.Exchange.Observation?.IsJoined = true;
        var (exchange, headers) = (request.Exchange, ListHeaders.Of(request, [.. _joined.Select(static survey => survey.Body)], page));
        await (exchange.Request.Method == HttpMethod.Head
            ? ReadResponder.SendAsync(exchange, "", body.Held, headers)
            : ReadResponder.StreamAsync(exchange, headers, body));
        return ListOutcome.Responded;
    }

    private IEnumerable<ListPlace> EmptyPlaces() => _surveys.Except(_joined).Select(static survey => survey.Place with { IsDone = true });

    private async Task<ImmutableArray<SiteList>> OpenAsync(JoinedPage? page, ListDoubts doubts)
    {
        var read = ImmutableArray.CreateBuilder<SiteList>();
        foreach (var survey in _joined) read.Add(ListOf(survey, await Asking.PastMarkerAsync(survey), page, doubts));
        if (sites.Shown?.Away is { } away && Query.Version.Text.Length == 0 && !Continuation.IsOne(Query.From))
        {
            var lists = _joined[0].Fit(Lists);
            read.AddRange(await away.ListsOfAsync(
                request, Asked, read[0], (of, answer) => new SiteList(new ListPlace(of), answer, lists, Asking.Resource, mayBeCut: false)));
        }

        return read.ToImmutable();
    }

    private SiteList ListOf(ListSurvey survey, BodySource body, JoinedPage? page, ListDoubts? doubts = null) =>
        new(survey.Place, body, survey.Fit(Lists), Asking.Resource, mayBeCut: Query.Limit is not null)
        {
            Pages = PagesOf(page),
            Warn = doubts is null ? null : doubts.Require,
            Limit = Query.Limit,
        };

    private void NotePlan(IEnumerable<string> warnings)
    {
        ReadResponder.Add(request.Exchange, ResponseNote.Plan(sites.Trail.ToString()));
        ReadResponder.Warn(request.Exchange, warnings);
    }

    // Some services refuse a page past the last one, and their clients count pages until then.
    private async Task<bool> TryRefusePastEndAsync(string at)
    {
        using var asked = new AskedSite(at, await siteClient.AskAsync(request, at, new Question(request.Exchange.Target.ToArray())));
        if (asked.Status is not (400 or 404 or 416 or 422)) return false;
        await ReadResponder.RelayAsync(asked);
        return true;
    }
}
