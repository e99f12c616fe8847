using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// One page of a joined list where no profile has <c>next</c>. The sites' lists form one sequence, which is the same for every request. A
/// page is a window on it, so offsets, page numbers and links all lead through the same elements.
/// </summary>
/// <remarks>
/// A request by offset or page number reads from the start. The agent's own links carry each site's place, so following them costs each
/// page once.
/// </remarks>
internal sealed class JoinedPage(ListQuery query, ListProfile lists)
{
    private readonly List<FieldPath> _countsOfPage = [];
    private ImmutableArray<SiteList> _sites = [];
    private FieldPath? _totalField;
    private string? _next;
    private int _count;
    private int _dropped;

    /// <summary>The query by which the sites' further pages are asked for.</summary>
    public required ListQuery OfSites { get; init; }

    /// <summary>The most elements of the page; null for all that there are.</summary>
    public int? Size { get; init; }

    /// <summary>The number of elements that are passed over before the page.</summary>
    public long Skip { get; init; }

    /// <summary>Whether the service gives a link whenever there is a next page.</summary>
    public bool HasLinks { get; init; }

    /// <summary>Where responses have the URL of the next page; empty where that was not seen.</summary>
    public ImmutableArray<string> UrlPlace { get; init; } = [];

    /// <summary>Whether the service's <c>Link</c> headers have paths, and not absolute URLs.</summary>
    public bool LinksArePaths { get; init; }

    /// <summary>A site's link to its second page, which shows by which parameter the service counts; empty for none.</summary>
    public string SampleQuery { get; init; } = "";

    /// <summary>Whether all lists are read to their ends for each page, so that the total is exact.</summary>
    public bool ReadsAll { get; init; }

    /// <summary>Whether the elements are names, of which each is shown once.</summary>
    public bool IsOfNames { get; init; }

    /// <summary>Whether the sites' elements are interleaved by their ids, so that clients can continue after the last id.</summary>
    public bool IsById { get; init; }

    /// <summary>The target of the next page; null for none. Until the page has ended, that of a page which may be empty.</summary>
    public string? Next => _sites.IsEmpty ? TargetAhead() : _next;

    /// <summary>The header in which the service has the token of a next page; null where none was seen.</summary>
    public string? TokenHeader { get; init; }

    /// <summary>Whether the service may page by such tokens, although no site's list is long enough to show one.</summary>
    public bool MayHaveTokens { get; init; }

    /// <summary>What stands in <see cref="TokenHeader"/>; null for nothing.</summary>
    public string? NextToken => TokenHeader is { } header && Next is { } target ? ListQuery.TokenOf(target, header) : null;

    /// <summary>Whether the first site's token leads to nothing that this page or <see cref="NextToken"/> does not.</summary>
    public bool ReplacesToken => NextToken is not null || (!_sites.IsEmpty && _sites[0].FirstPageCount == query.Limit);

    /// <summary>The number of elements on all pages; null when it is not known.</summary>
    public long? Total { get; private set; }

    /// <summary>Notes how the page has ended.</summary>
    /// <param name="sites">The sites' lists.</param>
    /// <param name="places">Where each site's list continues; empty when no site has more.</param>
    /// <param name="count">The number of elements in the page.</param>
    /// <param name="dropped">The number of elements that were left out because they are shown once.</param>
    /// <param name="last">The name or id of the last element.</param>
    /// <exception cref="NotJoinedException">The continuation would be too long.</exception>
    public void End(ImmutableArray<SiteList> sites, ListPlace[] places, int count, int dropped, string last)
    {
        (_sites, _count, _dropped) = (sites, count, dropped);
        var counts = lists.Counts.Where(field => SumOf(field) is not null).ToArray();
        var hasPages = sites.Any(static site => site.HasPages);
        _countsOfPage.AddRange(counts.Where(field => field.Segments[^1] == "count" && (hasPages || counts.Length > 1)
            && sites.All(site => ElementFields.NumberAt(site.Frame, field.Segments.AsSpan()) == site.FirstPageCount)));
        _totalField = counts.FirstOrDefault(field => !_countsOfPage.Contains(field));
        var sum = sites.All(static site => site.StatedTotal is not null) ? sites.Sum(static site => site.StatedTotal)
            : _totalField is null ? null : SumOf(_totalField);
        Total = query.Total ?? (sum - dropped is < 0 ? 0 : sum - dropped);
        _next = places.Length == 0 ? null
            : lists.After.Length > 0 ? query.TargetAfterName(last)
            : ReadsAll || !HasLinks ? TargetAhead()
            : query.TargetAfterPage(Continuation.WriteOrRefuse(places), 0, Total, count, SampleQuery);
    }

    /// <summary>Whether <see cref="Edits"/> may change a member of the frame.</summary>
    public static bool MayEdit(string member) =>
        NextUrl.MayBeIn(member) || PageNumbers.Of(member) != PageNumber.None || PageNumbers.IsContainer(member)
        || MemberNames.IsCount(member);

    /// <summary>What the frame says of this page instead of one site's.</summary>
    /// <param name="urlOf">Gives the URL of a target.</param>
    public List<FrameEdit> Edits(Func<string, string> urlOf)
    {
        var edits = new List<FrameEdit>();
        foreach (var field in lists.Counts)
        {
            var value = _countsOfPage.Contains(field) ? _count
                : field == _totalField ? Total
                : query.Total is null ? SumOf(field) - _dropped : null;
            edits.Add(new FrameEdit(field.Segments, value?.ToString(CultureInfo.InvariantCulture)));
        }

        using var frame = FrameWriter.Parse(_sites[0].Frame);
        if (frame.RootElement.ValueKind == JsonValueKind.Object) AddNumbers(frame.RootElement, [], edits);
        AddOtherCounts(edits);
        if ((UrlPlace.IsEmpty ? NextUrl.PlaceIn([.. _sites.Select(static site => site.Frame)]) : UrlPlace) is { } place)
            AddNextLink(place, urlOf, edits);
        return edits;
    }

    private void AddNextLink(ImmutableArray<string> place, Func<string, string> urlOf, List<FrameEdit> edits)
    {
        if (!HasLinks && NextUrl.IsForWords(place) && Next is not null && query.PositionName.Length == 0)
            throw NextUrl.Unknown(_sites[0].Site, string.Join('.', place));

        // Where there is an object around the URL, another site may have none.
        var isInside = place[^1] == "href";
        if (isInside) place = place[..^1];
        var next = NextAt(place, urlOf);
        edits.RemoveAll(edit => edit.Path.SequenceEqual(place));
        edits.AddRange(NextUrl.OfOneSite(place).Select(path => new FrameEdit(path, IsAlwaysThere(path) ? "null" : null)));
        if (next is null && NextUrl.IsNone(ElementFields.Read(_sites[0].Frame, place.AsSpan(), out _))) return;
        edits.Add(new FrameEdit(place, next is null ? "null" : isInside ? $$"""{"href":{{next}}}""" : next));
    }

    // The next page as JSON, in the form that the service has there: a URL, a page number or an offset. Null on the last page.
    private string? NextAt(ImmutableArray<string> place, Func<string, string> urlOf)
    {
        if (Next is not { } target) return null;
        if (SampleQuery.Length > 0 || query.PositionName.Length == 0 || !HasNumberAt(place)) return FrameWriter.TextOf(urlOf(target));
        return query.IsByPage ? ValueOf(PageNumber.NextPage, null) : $"{(query.Position ?? 0) + _count}";
    }

    // Services that have this member beside the elements give it on the first page too, and their clients read it unchecked.
    private bool IsAlwaysThere(ImmutableArray<string> path) =>
        path is ["previous"] && JsonTree.TryParse(_sites[0].Frame) is JsonObject frame && frame.ContainsKey("previous");

    /// <summary>What a member or header says of this page, as JSON; null when that is not known.</summary>
    /// <param name="number">What it says.</param>
    /// <param name="ofSites">The sum of what the sites say; null when not all do.</param>
    public string? ValueOf(PageNumber number, long? ofSites)
    {
        var page = query.IsByPage ? query.Position ?? query.Start : (int?)null;
        var value = number switch
        {
            PageNumber.Total => Total,
            PageNumber.Pages => Total is { } total && Size is { } size ? Math.Max(1, (total + size - 1) / size) : ofSites,
            PageNumber.Page => page ?? (query.IsFirstPage ? 1 : null),
            PageNumber.Offset => query.IsByPage ? Skip : query.Position ?? (query.IsFirstPage ? ofSites : null),
            PageNumber.NextPage when Next is not null => (page ?? 1) + 1L,
            PageNumber.PreviousPage when Skip > 0 => page - 1,
            _ => null,
        };
        return number == PageNumber.HasMore ? Next is null ? "false" : "true" : value?.ToString(CultureInfo.InvariantCulture);
    }

    private bool HasNumberAt(ImmutableArray<string> place) => ListSigns.Plain(place[^1]) is "nextpage" or "nextoffset"
        || _sites.Any(site => ElementFields.NumberAt(site.Frame, place.AsSpan()) is not null);

    private string? TargetAhead() =>
        Size is { } size ? query.TargetAfterPage(query.From, Skip + size, ReadsAll ? null : query.Total, size, SampleQuery) : null;

    private void AddNumbers(JsonElement members, ImmutableArray<string> at, List<FrameEdit> edits)
    {
        foreach (var member in members.EnumerateObject())
        {
            var (path, kind) = (at.Add(member.Name), member.Value.ValueKind);
            if (kind == JsonValueKind.Object && PageNumbers.IsContainer(member.Name)) AddNumbers(member.Value, path, edits);
            if (member.Name == "last" && kind is JsonValueKind.True or JsonValueKind.False)
                edits.Add(new FrameEdit(path, IsLast(path) ? "true" : "false"));

            var number = PageNumbers.Of(member.Name);
            var isOwnKind = number == PageNumber.HasMore ? kind is JsonValueKind.True or JsonValueKind.False : kind == JsonValueKind.Number;
            if (number == PageNumber.None || !isOwnKind || edits.Exists(edit => edit.Path.SequenceEqual(path))) continue;
            if (lists.OfOneSite.Any(field => field.Segments.SequenceEqual(path))) continue;
            var value = number == PageNumber.Total ? (Total ?? (SumOf(path) - _dropped))?.ToString(CultureInfo.InvariantCulture)
                : ValueOf(number, SumOf(path));

            // A first page has the same number at every site.
            if (number != PageNumber.Page || query.Position is not null || !query.IsFirstPage) edits.Add(new FrameEdit(path, value));
        }
    }

    // Where no profile names the counts, any other would be one site's. A later page lacks the numbers of sites that are done.
    private void AddOtherCounts(List<FrameEdit> edits)
    {
        if (lists.Counts != ListProfile.Conventions.Counts || query.HasPlaces) return;
        foreach (var path in PageNumbers.MembersOf(_sites[0].Frame).Where(static path => MemberNames.IsCount(path[^1])))
        {
            if (SumOf(path) is not { } sum || IsTaken(path)) continue;
            var countsElements = _sites.All(site => ElementFields.NumberAt(site.Frame, path.AsSpan()) == site.FirstPageCount);
            var value = !countsElements ? sum : MemberNames.IsTotal(path[^1]) ? Math.Max(0, sum - _dropped) : _count;
            edits.Add(new FrameEdit(path, value.ToString(CultureInfo.InvariantCulture)));
        }

        bool IsTaken(ImmutableArray<string> path) => edits.Exists(edit => edit.Path.SequenceEqual(path))
            || lists.OfOneSite.Any(field => field.Segments.SequenceEqual(path));
    }

    // Without a size, the page is the sites' pages together.
    private bool IsLast(ImmutableArray<string> flag) =>
        Size is null ? _sites.All(site => ElementFields.Read(site.Frame, flag.AsSpan(), out _) != "false") : Next is null;

    private long? SumOf(FieldPath field) => SumOf(field.Segments);

    private long? SumOf(ImmutableArray<string> path) => FrameWriter.Sum([.. _sites.Select(static site => site.Frame)], path);
}
