using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Pages;

/// <summary>Asks a site for a page that only shows how its service pages; null when it has no such list.</summary>
/// <exception cref="IOException">The site did not respond.</exception>
internal delegate ValueTask<ListSurvey?> ProbeAsync(string site, string query);

/// <summary>
/// Finds out how a service pages whose profile has no <c>next</c>, and plans a <see cref="JoinedPage"/>. What the sites' first pages do not
/// show is not guessed: one site is asked once more.
/// </summary>
/// <param name="surveys">The sites' responses that are lists.</param>
/// <remarks>
/// Pages by offset or number shift when a site goes down or returns between them. A position after the last element's time or key needs
/// <c>sort</c> in the profile, or later pages may miss or repeat elements. A site's token in a header is not followed.
/// </remarks>
internal sealed class PagePlanner(ListQuery query, ListProfile lists, ListSurvey[] surveys, ProbeAsync probe)
{
    /// <summary>Most elements of a list with replicants that is read whole for each page, so that its total is exact.</summary>
    private const int ListCountedMax = 1000;

    /// <summary>Most pages of such a list.</summary>
    private const int ListCountedPagesMax = 32;

    private readonly NextOfPage[] _next = [.. surveys.Select(static survey => NextUrl.Of(survey.Frame, survey.Body))];

    /// <summary>The query by which the sites have to be asked again; null when their responses will do.</summary>
    /// <param name="answering">The sites that have responded, with a list or with 404.</param>
    /// <exception cref="IOException">A site did not respond, or the page cannot be found.</exception>
    public async Task<ListQuery?> CorrectionAsync(IEnumerable<string> answering)
    {
        if (query.HasTwoPositions && surveys.Length > 0)
            throw new NotJoinedException($"the request has '{query.PositionName}' with two numbers. Send only one");
        if (query is { SitesPosition: not null, HasPlaces: false, IsCorrected: false } && surveys.Length > 0
            && await WithoutSitesPositionAsync(answering) is { } plain) return plain;
        if (query is not { IsByPage: true, Position: { } page, IsCorrected: false }) return null;

        var first = lists.FirstPage ?? await FindFirstPageAsync(answering);
        if (KnowsPageSize()) return first == query.Start ? null : query.StartingAt(first, first);

        // No page size is known. The request without a number has shown the first pages of all sites, so page N is their pages N.
        return page == query.Start && first == query.Start ? null : query.StartingAt(page, page);
    }

    /// <summary>Plans the page.</summary>
    /// <param name="mayShare">Whether any of the sites may have replicas.</param>
    /// <exception cref="IOException">A site did not respond, or the lists cannot be joined.</exception>
    public async Task<JoinedPage> PlanAsync(bool mayShare)
    {
        RequireCommonMeaning();
        var largest = surveys.MaxBy(static survey => survey.Count)!;
        if (await HasUnknownOffsetAsync(largest.Place.Site))
            throw new NotJoinedException(
                $"each site would skip '{query.PossibleOffset}' elements of its own. Follow the list's links, name one site in the "
                + $"scope, or put \"lists\": {{\"offset\": \"{query.PossibleOffset}\"}} into a profile");

        var (limit, seen) = await FindLimitAsync(largest);
        var links = LinksIn(seen, largest);
        var ofSites = query;
        if (limit is null && !links.AreCertain && EchoedLimit(out var name) is { } echoed)
            ofSites = query.WithLimit(name, (limit = echoed).Value);
        var size = limit ?? await FindSizeAsync(largest, links.AreCertain);
        var isOfNames = lists.After.Length > 0 || HasOnlyNames(largest);
        return new JoinedPage(query, lists)
        {
            OfSites = ofSites,
            Size = lists.After.Length > 0 ? query.PageSize : size,
            Skip = query.Skip + (query.PagesBefore * (long)(size ?? int.MaxValue)),
            HasLinks = links.AreCertain,
            UrlPlace = links.Place,
            SampleQuery = links.SampleQuery,
            LinksArePaths = links.ArePaths,
            TokenHeader = TokenHeaderIn(seen),
            MayHaveTokens = await MayHaveTokensAsync(largest, seen),
            IsOfNames = isOfNames,
            ReadsAll = isOfNames || (mayShare && !query.HasPlaces && IsSmall(size)),
            IsById = limit is not null && !links.AreCertain && MayBeSortedByIds(),
        };
    }

    // Page 1 is the second page where a request without a number gives another one. Sites that have a place were not asked for it.
    private async ValueTask<int> FindFirstPageAsync(IEnumerable<string> answering)
    {
        foreach (var site in answering)
        {
            var own = surveys.FirstOrDefault(survey => survey.Place.Site == site);
            if (own is { Place.From.Length: > 0 }) continue;
            if (await probe(site, query.QueryAt(null, query.Limit)) is { First: { } element }) return element == own?.First ? 1 : 0;
        }

        return 1;
    }

    private bool KnowsPageSize() => query.HasPlaces || query.Limit is not null || SizeOfSites() is not null
        || EchoedLimit(out _) is not null || _next.Any(static next => next.HasLinks);

    // The client's limit, unless the service ignores it; and what all responses so far say of their next pages.
    private async ValueTask<(int? Limit, NextOfPage[] Seen)> FindLimitAsync(ListSurvey largest)
    {
        if (query.Limit is not { } limit || largest.Count > limit) return (null, _next);
        var dependsOnLimit = surveys.Sum(static survey => survey.Count) > limit || query.Position is not null || query.Skip > 0;
        if (!dependsOnLimit || largest.Count <= 1 || query.HasPlaces || _next.Any(static next => next.Query is not null))
            return (limit, _next);

        // A page of one shows whether the service knows the limit, and how it would name a next page.
        if (await probe(largest.Place.Site, query.QueryAt(query.Position is null ? null : query.Start, 1)) is not { } small)
            return (limit, _next);
        return (small.Count > 1 ? null : limit, [.. _next, NextUrl.Of(small.Frame, small.Body)]);
    }

    private PageLinks LinksIn(NextOfPage[] seen, ListSurvey largest)
    {
        var byWord = Array.FindIndex(seen, static next => next.Word.Length > 0);
        if (byWord >= 0 && query.PositionName.Length == 0)
            throw NextUrl.Unknown((surveys.ElementAtOrDefault(byWord) ?? largest).Place.Site, seen[byWord].Word);

        // A member that is null at one site may have a number at another, and is then no link.
        return new PageLinks(
            AreCertain: query.HasPlaces || (byWord < 0 && seen.Any(static next => next.HasLinks)),
            Place: Array.Find(seen, static next => next.Query is not null && !next.Place.IsEmpty)?.Place ?? [],
            SampleQuery: Array.Find(seen, static next => next.Query is not null)?.Query ?? "",
            ArePaths: seen.Any(static next => next.IsPath));
    }

    private string? TokenHeaderIn(NextOfPage[] seen) =>
        query.TokenHeader ?? Array.Find(seen, static next => next.TokenHeader is not null)?.TokenHeader;

    // A client that waits for a token takes a page without one for the last. Only a site with two elements shows whether there are any.
    private async ValueTask<bool> MayHaveTokensAsync(ListSurvey largest, NextOfPage[] seen)
    {
        if (query is not { Limit: { } limit, PositionName: "", IsFirstPage: true } || largest is not { Count: 1, Name: "" }) return false;
        if (surveys.Sum(static survey => survey.Count) <= limit || PageNumbers.TotalIn(largest.Body) is not null) return false;
        if (TokenHeaderIn(seen) is not null || seen.Any(static next => next.HasLinks)) return false;
        return limit > 1 || await probe(largest.Place.Site, query.QueryAt(null, 2)) is not { Count: > 1 };
    }

    // The size of the service's own pages; null when that is not known.
    private async ValueTask<int?> FindSizeAsync(ListSurvey largest, bool hasLinks)
    {
        var size = SizeOfSites() ?? (hasLinks ? null : await SecretSizeAsync(largest));
        if (size is null && query.PagesBefore > 0 && !surveys.All(static survey => survey.IsComplete))
            throw new NotJoinedException($"the sites' pages are too large to be counted. Give a page size, such as '{lists.Limit[0]}=100'");
        return size;
    }

    private bool HasOnlyNames(ListSurvey largest) =>
        !query.HasPlaces && largest.Count > 0 && surveys.All(static survey => survey is { HasOnlyNames: true, IsComplete: true });

    private bool MayBeSortedByIds() => lists.Sort is null && !surveys.Any(static survey => survey.HasNumbers);

    // Such a position holds for the joined list if it changes nothing at any site, or if one site has all elements.
    private async Task<ListQuery?> WithoutSitesPositionAsync(IEnumerable<string> answering)
    {
        var plain = query.WithoutSitesPosition();
        var having = 0;
        var matters = query.SitesPosition!.EndsWith("=last", StringComparison.Ordinal)
            && surveys.Sum(static survey => survey.Count) > query.Limit;
        foreach (var site in answering)
        {
            var with = surveys.FirstOrDefault(survey => survey.Place.Site == site);
            var without = await probe(site, plain.FirstQuery);
            matters |= with?.First != without?.First
                || (with is { IsComplete: true } && without is { IsComplete: true } && with.Count != without.Count);
            if ((with?.First ?? without?.First) is not null) having++;
        }

        if (!matters) return plain;
        return having < 2 ? null : throw new NotJoinedException(
            $"'{query.SitesPosition}' means a different position in each site's list. Follow the list's links, "
                + "ask by one offset or page number, or name one site in the scope. For a cursor, a profile needs 'next' in 'lists'");
    }

    // A marker and the place of a cell have to mean the same at all sites.
    private void RequireCommonMeaning()
    {
        if (surveys.Length < 2) return;
        if (query.Marker is { } marker && surveys.Any(static survey => survey.HasNumbers))
            throw new NotJoinedException(
                $"'{marker}' is a number that means a different element at each site. Use the list's links, offsets or pages");

        // Only a service that sorts by ids can continue after an id that another site has.
        if (query is { MarkedId.Length: > 0, HasPlaces: false } && surveys.FirstOrDefault(BeginsBeforeMarker) is { } restarted)
            throw NextUrl.UnknownMarker(restarted.Place.Site);

        var tables = lists.Table is null ? surveys.Where(static survey => survey.HasCells) : [];
        if (tables.Select(ColumnsOf).Distinct().Skip(1).Any())
            throw new NotJoinedException("the sites' tables have different columns. Name one site in the scope");
    }

    // A filter, such as a year, gives the same first element for 1 and for 2.
    private async Task<bool> HasUnknownOffsetAsync(string site) =>
        query is { PossibleOffset: not null, MayHaveLimit: true, Position: null, IsFirstPage: true } && surveys.Length > 1
        && (await probe(site, query.QueryStartingAt(1)))?.First != (await probe(site, query.QueryStartingAt(2)))?.First;

    private bool BeginsBeforeMarker(ListSurvey survey) =>
        survey.FirstId is { } id && string.CompareOrdinal(id, query.MarkedId) * (query.IsDescending ? -1 : 1) <= 0;

    private static string ColumnsOf(ListSurvey survey)
    {
        using var frame = FrameWriter.Parse(survey.Frame);
        return frame.RootElement.ValueKind != JsonValueKind.Object ? "" : string.Concat(frame.RootElement.EnumerateObject()
            .Where(static member => member.Value.ValueKind == JsonValueKind.Array
                && (member.Name.StartsWith("col", StringComparison.Ordinal) || member.Name is "fields" or "header" or "headers"))
            .SelectMany(static member => member.Value.GetRawText().Split((char[]?)null)));
    }

    // A page after which there is another one is full.
    private int? SizeOfSites() => surveys.Where((survey, i) => survey is { IsComplete: true, Count: > 0 } && _next[i].HasMore)
        .Select(static survey => (int?)survey.Count).Max();

    private int? EchoedLimit(out string name)
    {
        name = "";
        foreach (var survey in surveys.Where(static survey => survey is { IsComplete: true, Count: > 0 }))
        {
            if (PageNumbers.NumberIn(survey.Frame, lists.Limit, out name) == survey.Count) return survey.Count;
        }

        return null;
    }

    // A client that sends offsets without a limit may rely on the size of the service's pages.
    private async Task<int?> SecretSizeAsync(ListSurvey largest) =>
        query is { IsByPage: false, Position: not null } && largest is { IsComplete: true, Count: > 0 }
        && !(PageNumbers.TotalOf(largest.Frame, largest.Body) <= largest.Count)
        && await probe(largest.Place.Site, query.QueryAt(largest.Count, null)) is { First: { } next } && next != largest.First
            ? largest.Count : null;

    // Only reading everything shows how many replicas the sites' totals count twice.
    private bool IsSmall(int? size)
    {
        var total = 0L;
        foreach (var survey in surveys)
        {
            var stated = lists.Counts.Select(field => ElementFields.NumberAt(survey.Frame, field.Segments.AsSpan())).Max();
            if ((PageNumbers.TotalIn(survey.Body) ?? stated) is not { } own) return false;
            total += own;
        }

        return total <= ListCountedMax && total <= (long)(size ?? int.MaxValue) * ListCountedPagesMax;
    }

    // How the service links to next pages; see the members of JoinedPage.
    private readonly record struct PageLinks(bool AreCertain, ImmutableArray<string> Place, string SampleQuery, bool ArePaths);
}
