using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Pages;

/// <summary>What sites are asked for one page of a joined list, and for the pages of theirs that it needs besides.</summary>
internal sealed class ListQuestions(SiteClient siteClient, PlannedRequest request, ListQuery query) : IDisposable
{
    /// <summary>Most further pages that one site is asked for to make one joined page.</summary>
    private const int ListFollowsMax = 1000;

    private readonly string _accept = AcceptedTypes.JsonOf(request.Exchange.Request);
    private readonly ListSigns _signs = new(request.Profile, request.Exchange.ResourcePath);
    private readonly Dictionary<string, AskedSite> _followed = [];
    private readonly Dictionary<string, int> _counts = [];

    /// <summary>The kind of the elements; null where the profile does not know it.</summary>
    public ResourceProfile? Resource { get; } = request.Profile.Paths.Match(request.Exchange.Path).Resource;

    private ListProfile Lists => request.Profile.Lists;

    /// <summary>What a site is asked for the page after its place.</summary>
    public Question For(ListPlace place) => For(query.TargetFor(place.From, LimitFor(place), place.Version));

    /// <summary>Looks at a site's response, which is one of <paramref name="count"/> that are held at once.</summary>
    /// <exception cref="IOException">It broke off.</exception>
    public Task<ListSurvey> SurveyAsync(ListPlace place, HeldBody body, int count = 1)
    {
        // Where the profile says all, the first element shows enough.
        var isKnown = _signs.IsCollection && Lists.Next is { IsMarker: false };
        var sizeMax = isKnown ? 1 : Math.Max(Bounds.ListFrameSizeMax, Bounds.ListAheadSizeMax / count);
        return ListSurvey.OfAsync(place, body, Lists, Resource, _signs, sizeMax);
    }

    /// <summary>Asks a site for a page that only shows how its service pages; null when it has no such list.</summary>
    /// <exception cref="IOException">The site did not respond.</exception>
    public async ValueTask<ListSurvey?> ProbeAsync(string site, string queryText)
    {
        var question = For(query.TargetWith(queryText)) with { Shared = false };
        using var asked = new AskedSite(site, await siteClient.AskAsync(request, site, question));
        if (!asked.Has) return asked.Status is >= 400 and < 500 and not 429 ? null : throw Refused(asked);
        return await SurveyAsync(new ListPlace(site), HeldBody.Of(asked.Call)) is { Verdict: ListVerdict.List } survey ? survey : null;
    }

    /// <summary>Whether a member is named as the elements commonly are, or after the path.</summary>
    public bool IsLikely(string member) => _signs.Likely.Contains(member);

    /// <summary>Asks a site for a small document beside the list; empty where it gives none.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(string site, string path)
    {
        using var asked = new AskedSite(site, await siteClient.AskAsync(request, site, Beside(path)));
        if (!asked.Has) return default;
        try
        {
            var body = HeldBody.Of(asked.Call);
            await body.FillAsync(Bounds.ListFrameSizeMax);
            return body.HasEnded ? body.Held : default;
        }
        catch (IOException)
        {
            return default;
        }
    }

    /// <summary>Whether a site's service shows no resource at a path.</summary>
    public async Task<bool> LacksAsync(string site, string path)
    {
        // A HEAD keeps a large resource off the link, but not every service knows that method.
        using var head = new AskedSite(site, await siteClient.AskAsync(request, site, Beside(path) with { IsHead = true }));
        if (head.Has) return false;
        using var asked = new AskedSite(site, await siteClient.AskAsync(request, site, Beside(path)));
        return !asked.Has;
    }

    /// <summary>Asks a site for the first page of its list, as it was at <paramref name="version"/> if that is not empty.</summary>
    /// <exception cref="IOException">It was not got.</exception>
    public Task<HeldBody> BeginAsync(string site, string version) => AskAsync(
        site, For(Lists.Next is null ? query.TargetWith(query.QueryAt(null, query.Limit)) : query.TargetFor("", query.Limit, version)));

    /// <summary>Asks a site that has answered for its next page.</summary>
    /// <exception cref="IOException">It was not got.</exception>
    public async ValueTask<BodySource> FollowAsync(ListPlace place)
    {
        var body = await AskAsync(place.Site, For(place));
        return Lists.Next is { IsMarker: true } ? await PastMarkerAsync(await SurveyAsync(place, body)) : body;
    }

    /// <summary>
    /// The page after a marker. A service that ignores markers gives its first page again, so it is asked for its whole list, of which the
    /// part up to the marker is passed over.
    /// </summary>
    /// <exception cref="IOException">It was not got.</exception>
    public async Task<HeldBody> PastMarkerAsync(ListSurvey survey)
    {
        if (!survey.HasMarker) return survey.Body;
        var body = await AskAsync(survey.Place.Site, For(query.TargetFor("", null)));
        body.BeginsAfter = survey.Place.From;
        return body;
    }

    /// <summary>Releases the calls for further pages.</summary>
    public void Dispose()
    {
        foreach (var asked in _followed.Values) asked.Dispose();
    }

    private static PageRefusedException Refused(AskedSite asked) => new(
        $"{asked.Site} did not return its next page: {asked.Problem?.Detail ?? $"its service responded with {asked.Outcome.Status}"}",
        asked.Outcome.Status,
        asked.HasResponse ? HeaderLines.ValueOf(BufferedResponse.HeadersOf(asked.Call.Answer).Span, "Retry-After") : "");

    // Every other site is asked for marks, whatever its last heartbeat said. Agents without replicants pass the response on unread.
    private Question For(string target) => new(Encoding.ASCII.GetBytes(target)) { Accept = _accept, Shared = true };

    private static Question Beside(string path) => new(Encoding.ASCII.GetBytes(path)) { TimeMaxMs = Timeouts.ListHeadsMs };

    private async Task<HeldBody> AskAsync(string site, Question question)
    {
        if (_followed.Remove(site, out var before)) before.Dispose();
        if ((_counts[site] = _counts.GetValueOrDefault(site) + 1) > ListFollowsMax)
        {
            throw new NotJoinedException(
                $"this page needs more than {ListFollowsMax} pages from {site}. Ask for larger pages, or follow the list's links");
        }

        var asked = new AskedSite(site, await siteClient.AskAsync(request, site, question));
        _followed[site] = asked;
        return asked.Has ? HeldBody.Of(asked.Call) : throw Refused(asked);
    }

    private int? LimitFor(ListPlace place) => Lists.Next is null ? query.Limit : query.Limit + place.Skipped;
}
