using Cheops.Agent.Calls;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;

namespace Cheops.Agent.Spread.Lists;

/// <summary>Gathers the reasons why a joined page may not be the whole list with each element once. Each becomes a warning.</summary>
/// <param name="joined">The sites' responses that are joined.</param>
internal sealed class ListDoubts(PlannedRequest request, ListQuery query, ListSurvey[] joined, ListQuestions asking)
{
    /// <summary>Most elements of all sites' first pages that are looked at before the page is made.</summary>
    private const int LookedAtMax = 8192;

    private readonly List<string> _warnings = [];
    private UnmatchedElements? _unmatched;
    private bool _hasReplicas;
    private bool _areTold;

    /// <summary>Finds replicants that come or leave; null where no site has replicants.</summary>
    public MovingReplicants? Moving { get; init; }

    /// <summary>Where the elements of the sites' first pages are from; null where a client cannot take them for one document.</summary>
    public ListOrigins? Origins { get; private set; }

    /// <summary>Adds a warning; null for none.</summary>
    public void Add(string? warning)
    {
        if (warning is not null && !_warnings.Contains(warning)) _warnings.Add(warning);
    }

    /// <summary>Adds a warning that the client must get.</summary>
    /// <exception cref="NotJoinedException">The head was sent, so the response has to break off.</exception>
    public void Require(string warning)
    {
        if (_areTold && !_warnings.Contains(warning)) throw new NotJoinedException(warning);
        Add(warning);
    }

    /// <summary>Looks at the sites' responses before they are joined. A later page no longer asks the sites that are done.</summary>
    /// <param name="answering">The sites that have responded, also without a list.</param>
    /// <exception cref="IOException">A site did not respond to a further question.</exception>
    public async Task LookAsync(SharedElements shared, bool mayShare, IEnumerable<string> answering)
    {
        var lists = request.Profile.Lists;
        Add(ListChoice.WarningOfOtherArrays(joined, lists));
        if (joined.Length > 1) Add(await new DocumentSigns(request, joined, asking).WarningAsync());
        if (UnmatchedElements.MayBeIn(request, asking.Resource)) _unmatched = new UnmatchedElements(request, shared, asking, mayShare);
        if (query.UnknownSort is { } sort && joined.Count(static survey => survey.Count > 0) > 1)
        {
            Add($"'{sort}' sorts each site's elements, but not the joined list, so a page may lack the first ones. "
                + $"A profile needs \"lists\": {{\"sort\": {{\"both\": \"{sort}\"}}}}");
        }

        if (lists.Next is not null) return;

        var largestFirst = joined.OrderByDescending(static survey => survey.Count).Select(static survey => survey.Place.Site);
        Add(await new UnknownOffsets(query, lists, asking.ProbeAsync).WarningAsync([.. largestFirst.Union(answering)]));
        if (!query.Continues) Origins = new ListOrigins(joined[0].Fit(lists), asking.Resource);
        foreach (var survey in joined)
        {
            var list = new SiteList(new(survey.Place.Site), survey.Body.Copy(), survey.Fit(lists), asking.Resource, mayBeCut: false);
            await list.ForEachAsync(LookedAtMax / joined.Length, LookAtAsync);
        }
    }

    /// <summary>Notes an element that is shown; <paramref name="replicas"/> is null for a site's own.</summary>
    public async ValueTask NoteShownAsync(IListed element, Replicas? replicas)
    {
        if (_areTold) return;
        _hasReplicas |= replicas is { Sites.Length: > 1 };
        if (Moving is not null) await Moving.NoteAsync(element, replicas);
        if (_unmatched is not null && replicas is null && element is SiteList list) await _unmatched.NoteAsync(list);
    }

    /// <summary>The warnings, once the beginning of the page is made.</summary>
    /// <param name="page">The page; null where the profile says how lists continue.</param>
    /// <param name="sites">The sites whose elements are in the list.</param>
    public async Task<List<string>> TellAsync(JoinedPage? page, string[] sites)
    {
        if (_unmatched is not null) Add(await _unmatched.WarningAsync());
        Add(Moving?.WarningFor(sites));
        if (_hasReplicas && sites.Length > 1 && page is { ReadsAll: false, Total: not null, Next: not null })
            Add("the total of this long list may count a replicant once for each site. Name one site in the scope to count its elements");
        if (page is { Next: not null, MayHaveTokens: true })
            Add("this list has more pages, and only the Link header leads to them. Follow it, or ask for a page that holds all elements");
        _areTold = true;
        return _warnings;
    }

    private ValueTask LookAtAsync(SiteList list)
    {
        Origins?.Add(list);
        return _unmatched?.NoteAsync(list) ?? default;
    }
}
