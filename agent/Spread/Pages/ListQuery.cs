using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Spread.Pages;

/// <summary>A key by which elements are sorted.</summary>
/// <param name="Field">Where an element has it.</param>
/// <param name="Falls">Whether the largest comes first.</param>
public sealed record SortKey(ImmutableArray<string> Field, bool Falls);

/// <summary>What a request for a list asks for, and what each site is asked for it.</summary>
public sealed class ListQuery
{
    // Begins a continuation that stands in the place of a service's token. The header's name, a tilde and the continuation follow.
    private const string TokenPrefix = "cheops-in-";

    private readonly ListProfile _lists;
    private readonly string _path;
    private readonly string[] _parameters;
    private readonly ImmutableArray<(string Name, string Text)> _others;
    private string _limitName;
    private bool _isContinued;
    private int _firstPage;

    /// <summary>Reads a target.</summary>
    /// <param name="target">The target, without a scope's prefix.</param>
    public ListQuery(string target, ListProfile lists)
    {
        (_lists, _limitName) = (lists, lists.Limit[0]);
        var question = target.IndexOf('?', StringComparison.Ordinal);
        _path = question < 0 ? target : target[..question];
        _parameters = question < 0 ? [] : target[(question + 1)..].Split('&', StringSplitOptions.RemoveEmptyEntries);
        var others = ImmutableArray.CreateBuilder<(string, string)>();
        var filters = new List<(string Name, string Value)>();
        foreach (var text in _parameters)
        {
            var parameter = QueryParameter.Of(text);
            if (TryTakeWindow(parameter)) continue;
            if (parameter.IsSitesPosition(lists)) SitesPosition = text;
            if (TryTakeAfter(parameter)) continue;
            NoteConventions(parameter);
            if (TryTakeContinuation(parameter)) continue;
            IsWatch |= parameter.AsksToWatch(lists);
            filters.Add((parameter.Name, parameter.Value));
            if (!lists.Without.Contains(parameter.Name)) others.Add((parameter.Name, text));
        }

        _others = others.DrainToImmutable();
        Version = lists.Events?.VersionIn(filters) ?? RequestedVersion.None;
        SelectsOneName = lists.Events?.SelectsOneName(filters) == true;
        Sort = lists.Sort is null ? [] : KeysOf(lists.Sort, filters);
        PlaceWindow();
        if (lists.Next is null) ReadOwnLink();
    }

    /// <summary>The parameter that has the continuation where the service has none of its own.</summary>
    public const string ContinuationName = "cheops-continue";

    /// <summary>The most elements of a page; null when the request does not say.</summary>
    public int? Limit { get; private set; }

    /// <summary>The limit that the client has sent, also where it is not passed on.</summary>
    public int? PageSize { get; private set; }

    /// <summary>The parameter with an offset or a page number; empty when none is known.</summary>
    public string PositionName { get; private set; } = "";

    /// <summary>Whether that parameter has a page number.</summary>
    public bool IsByPage { get; private set; }

    /// <summary>The offset or page number in the request; null for none.</summary>
    public int? Position { get; private set; }

    /// <summary>Whether the request has that parameter with two different numbers.</summary>
    public bool HasTwoPositions { get; private set; }

    /// <summary>
    /// A parameter, as it was sent, with a position that only a site can interpret: <c>page=last</c>, a negative number, a cursor, or an
    /// offset beside a page number. Null for none.
    /// </summary>
    public string? SitesPosition { get; }

    /// <summary>The offset or page number that sites are asked for first.</summary>
    public int Start { get; private set; }

    /// <summary>Whether <see cref="Start"/> was found out by asking the sites.</summary>
    public bool IsCorrected { get; private set; }

    /// <summary>The number of elements that are passed over, besides those of <see cref="PagesBefore"/>.</summary>
    public long Skip { get; private set; }

    /// <summary>The number of whole pages that are passed over.</summary>
    public int PagesBefore => IsByPage && !_isContinued ? Math.Max(0, (Position ?? 0) - _firstPage) : 0;

    /// <summary>Whether the request continues at each site where a page has ended.</summary>
    public bool HasPlaces => From.Length > 0;

    /// <summary>Whether the request has no continuation.</summary>
    public bool IsFirstPage => !_isContinued && !HasPlaces;

    /// <summary>Whether the request may go on from an earlier response, by any kind of position or by a version.</summary>
    public bool Continues => !IsFirstPage || Position > _firstPage || After.Length + MarkedId.Length > 0 || IsWatch || Version.IsSpecific
        || (SitesPosition ?? Marker ?? PossibleOffset) is not null;

    /// <summary>The number of elements on all pages, as the first page has stated it; null when that is not known.</summary>
    public long? Total { get; private set; }

    /// <summary>The name after which the page begins (<see cref="ListProfile.After"/>); empty for none.</summary>
    public string After { get; private set; } = "";

    /// <summary>The parameter by which the request continues after a numeric id, though no profile has it; null for none.</summary>
    public string? Marker { get; private set; }

    /// <summary>The id other than a number after which the request continues, though no profile has it; empty for none.</summary>
    public string MarkedId { get; private set; } = "";

    /// <summary>A parameter that is an offset in some services and a filter in others; null for none.</summary>
    public string? PossibleOffset { get; private set; }

    /// <summary>Whether the request has a limit, or a parameter that is one in some services.</summary>
    public bool MayHaveLimit => Limit is not null || _others.Any(static one => one.Name == "size");

    /// <summary>The header from which the client has its continuation; null if it has followed a link, or has none.</summary>
    public string? TokenHeader { get; private set; }

    /// <summary>Whether the request has parameters that may choose among the elements.</summary>
    public bool MayFilter => !_others.IsEmpty;

    /// <summary>The parameters with a number that may be an offset by its size, and whose meaning is not known.</summary>
    public IEnumerable<string> UnknownNumbers => _others.Select(static one => QueryParameter.Of(one.Text))
        .Where(static parameter => parameter.IsUnknownNumber).Select(static parameter => parameter.Name).Distinct();

    /// <summary>A parameter that asks for an order which the profile does not describe; null for none.</summary>
    public string? UnknownSort { get; private set; }

    /// <summary>Whether the request asks for a descending order.</summary>
    public bool IsDescending { get; private set; }

    /// <summary>
    /// What the request goes on after: a continuation, or what the application itself would understand; empty for the beginning.
    /// </summary>
    public string From { get; private set; } = "";

    /// <summary>Whether changes are asked for, and no list.</summary>
    public bool IsWatch { get; }

    /// <summary>The version that the list must have reached, or have exactly.</summary>
    public RequestedVersion Version { get; }

    /// <summary>Whether the list has only the elements of one name.</summary>
    public bool SelectsOneName { get; }

    /// <summary>By what the elements are sorted, the first key first; empty when that is not known.</summary>
    public ImmutableArray<SortKey> Sort { get; }

    /// <summary>The query for a site's first page, where no profile has <c>next</c>.</summary>
    public string FirstQuery => QueryAt(Position is null ? null : Start, Limit);

    /// <summary>What a site is asked for.</summary>
    /// <param name="from">What to go on after; empty for the beginning.</param>
    /// <param name="limit">The most elements; null to leave that to the site.</param>
    /// <param name="version">The site's own version as of which its list is to be, where it begins; empty for the newest.</param>
    public string TargetFor(string from, int? limit, string version = "")
    {
        // Where links alone tell how a list goes on, all of the next query stands in them.
        if (_lists.Next is null) return TargetWith(from.Length > 0 ? from : QueryAt(Position is null ? null : Start, limit));
        var parameters = _others.Select(one => one.Text);
        if (limit is { } most) parameters = parameters.Append(string.Create(CultureInfo.InvariantCulture, $"{_limitName}={most}"));
        if (from.Length > 0) parameters = parameters.Append($"{_lists.Next!.Parameter}={Encode(from)}");
        else if (version.Length > 0 && _lists.Events is { } format) parameters = parameters.Append(format.ExactQuery(version));
        return Join(_path, parameters);
    }

    /// <summary>The request's path with a query.</summary>
    public string TargetWith(string query) => query.Length == 0 ? _path : $"{_path}?{query}";

    /// <summary>The request's query with another position and limit; each is null for none.</summary>
    public string QueryAt(int? position, int? limit) => QueryAt(PositionName, position, limit);

    /// <summary>
    /// The same request, where sites are asked for <paramref name="start"/> first, and pages count from <paramref name="first"/>.
    /// </summary>
    public ListQuery StartingAt(int start, int first)
    {
        var other = (ListQuery)MemberwiseClone();
        (other.Start, other._firstPage, other.IsCorrected) = (start, first, true);
        return other;
    }

    /// <summary>The query for one element, if it has a limit, with another number in <see cref="PossibleOffset"/>.</summary>
    public string QueryStartingAt(int number) => string.Join('&', _others.Where(one => one.Name != PossibleOffset)
        .Select(static one => one.Text).Concat(Limit is null ? [] : [$"{Encode(_limitName)}=1"])
        .Append($"{PossibleOffset}={Text(number)}"));

    /// <summary>The query for a few elements, with another number in one of <see cref="UnknownNumbers"/>.</summary>
    public string QueryTrying(string name, int number) => string.Join('&', _others.Where(one => one.Name != name)
        .Select(static one => QueryParameter.Of(one.Text).IsSize ? $"{Encode(one.Name)}=2" : one.Text)
        .Concat(Limit is null ? [] : [$"{Encode(_limitName)}=2"]).Append($"{Encode(name)}={Text(number)}"));

    /// <summary>
    /// The continuation of a target as a header's token; null if it has none. It is known again in whichever parameter it comes back.
    /// </summary>
    public static string? TokenOf(string target, string header) =>
        target.Split($"{ContinuationName}=") is [_, .., var word] ? $"{TokenPrefix}{header}~{word}" : null;

    /// <summary>The same request without <see cref="SitesPosition"/>.</summary>
    public ListQuery WithoutSitesPosition() => new(Join(_path, _parameters.Where(text => text != SitesPosition)), _lists);

    /// <summary>The same request with a limit.</summary>
    public ListQuery WithLimit(string name, int limit)
    {
        var other = (ListQuery)MemberwiseClone();
        (other._limitName, other.Limit) = (name, limit);
        return other;
    }

    /// <summary>Whether the places of a client's continuation may be sent to sites. Where links lead on, each is a whole query.</summary>
    public bool Accepts(ImmutableArray<ListPlace> places) =>
        _lists.Next is not null || places.All(static place => place.From.All(static c => c > ' ' && c != 127));

    /// <summary>The target of the page that begins after a name.</summary>
    public string TargetAfterName(string name) => TargetWith($"{QueryAt(null, PageSize)}&{_lists.After}={Encode(name)}".TrimStart('&'));

    /// <summary>
    /// The target of the next page where no profile has <c>next</c>. Beside the continuation it has the next offset or page number, since
    /// some clients take only that from a link.
    /// </summary>
    /// <param name="places">A continuation with the sites' places; empty for the beginning of their lists.</param>
    /// <param name="skip">The number of elements that are passed over after these places.</param>
    /// <param name="total">The number of elements on all pages; null when it is not known.</param>
    /// <param name="count">The number of elements in this page.</param>
    /// <param name="sample">The query of a site's link to its next page; empty for none.</param>
    public string TargetAfterPage(string places, long skip, long? total, int count, string sample)
    {
        var (name, position) = (PositionName, (long?)Math.Max(Position ?? Start, _firstPage) + (IsByPage ? 1 : count));
        if (Position is null)
        {
            var own = new ListQuery($"?{sample}", _lists);
            if (own.Position is not null) (name, position) = (own.PositionName, own.IsByPage ? own.Position : count);
            if (name.Length == 0 || !IsFirstPage) position = null;
        }

        var word = $"{places}.{Text(skip)}.{Text(total)}.{Text(position)}";
        return TargetWith($"{QueryAt(name, position, PageSize)}&{ContinuationName}={word}".TrimStart('&'));
    }

    /// <summary>The target of the page after this one.</summary>
    public string TargetAfter(string continuation)
    {
        var parameters = _others.Select(one => one.Text);
        if (Limit is { } most) parameters = parameters.Append(string.Create(CultureInfo.InvariantCulture, $"{_limitName}={most}"));
        return Join(_path, parameters.Append($"{_lists.Next?.Parameter ?? ContinuationName}={Encode(continuation)}"));
    }

    private bool TryTakeWindow(QueryParameter parameter) =>
        TryTakeToken(parameter) || TryTakeLimit(parameter) || TryTakePosition(parameter);

    private bool TryTakeToken(QueryParameter parameter)
    {
        if (_lists.Next is not null || !parameter.Value.StartsWith(TokenPrefix, StringComparison.Ordinal)) return false;
        if (parameter.Value[TokenPrefix.Length..].Split('~') is not [var header, var word] || !ListHeaders.IsOfToken(header)) return false;
        (TokenHeader, From) = (header, word);
        return true;
    }

    // A limit of 0 means no limit, and is passed on as it is.
    private bool TryTakeLimit(QueryParameter parameter)
    {
        if (Limit is not null || !_lists.Limit.Contains(parameter.Name) || parameter.Number is not (<= int.MaxValue and long limit))
            return false;
        (_limitName, Limit) = (parameter.Name, limit == 0 ? null : (int)limit);
        return limit > 0;
    }

    private bool TryTakePosition(QueryParameter parameter)
    {
        if (!parameter.NamesPosition(_lists) || (Position is not null && parameter.Name != PositionName)) return false;
        if (parameter.Number is not { } position) return false;
        var number = (int)Math.Min(position, int.MaxValue - 1);
        (PositionName, Position) = (parameter.Name, Position ?? number);
        HasTwoPositions |= Position != number;
        return true;
    }

    private bool TryTakeAfter(QueryParameter parameter)
    {
        if (_lists.After.Length == 0 || parameter.Name != _lists.After) return false;
        After = parameter.Value;
        return true;
    }

    private bool TryTakeContinuation(QueryParameter parameter)
    {
        if (parameter.Name != (_lists.Next?.Parameter ?? ContinuationName)) return false;
        From = parameter.Value;
        return true;
    }

    // Parameters that no profile has, and that may move or order the page all the same.
    private void NoteConventions(QueryParameter parameter)
    {
        if (_lists.Next is null && parameter.IsNumericMarker) Marker = parameter.Name;
        if (_lists.Next is null && parameter.IsIdMarker) MarkedId = parameter.Value;
        if (parameter.MayBeOffset) PossibleOffset = parameter.Name;
        if (parameter.AsksToSort && parameter.Name != _lists.Sort?.Key && parameter.Name != _lists.Sort?.Both) UnknownSort = parameter.Name;
        IsDescending |= parameter.AsksForDescending;
    }

    // Where the page begins in the joined list, and how large it is.
    private void PlaceWindow()
    {
        if (Position is null && _lists.NamesPosition) PositionName = _lists.Offset.Concat(_lists.Page).First();
        IsByPage = _lists.Page.Contains(PositionName);
        Start = _firstPage = IsByPage ? _lists.FirstPage ?? 1 : 0;
        Skip = IsByPage ? 0 : Position ?? 0;

        // A list in the order of names is read to its end, in pages as large as the service makes them.
        PageSize = Limit;
        if (_lists.After.Length > 0) Limit = null;
    }

    // The four parts that TargetAfterPage has written into a link.
    private void ReadOwnLink()
    {
        if (From.Split('.') is not [var places, var skip, var total, var madeFor]) return;

        // A client that has changed the number in a link means that number.
        _isContinued = Position is null || madeFor == Text(Position);
        (From, Total) = _isContinued ? (places, QueryParameter.NumberOf(total)) : ("", null);
        if (_isContinued) Skip = Math.Min(QueryParameter.NumberOf(skip) ?? 0, int.MaxValue);
    }

    private static string Text(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "";

    private string QueryAt(string name, long? position, int? limit)
    {
        var parameters = _others.Select(static one => one.Text);
        if (limit is not null) parameters = parameters.Append($"{Encode(_limitName)}={Text(limit)}");
        return string.Join('&', position is null ? parameters : parameters.Append($"{Encode(name)}={Text(position)}"));
    }

    private static string Join(string path, IEnumerable<string> parameters) =>
        string.Join('&', parameters) is { Length: > 0 } query ? $"{path}?{query}" : path;

    private static ImmutableArray<SortKey> KeysOf(ListSort sort, List<(string Name, string Value)> asked)
    {
        var falls = sort.Default is [['-', ..], ..];
        var keys = ImmutableArray.CreateBuilder<SortKey>();
        var directions = asked.Where(one => one.Name == sort.Direction).Select(one => one.Value).ToArray();
        foreach (var (index, key) in asked.Where(one => one.Name == sort.Key).Select(one => one.Value).Index())
            Add(key, index < directions.Length ? directions[index] : "");
        var pairs = asked.Where(one => one.Name == sort.Both)
            .SelectMany(one => one.Value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries));
        foreach (var pair in pairs.Select(static pair => pair.Split(':', 2)))
            Add(pair[0].TrimStart('-'), pair.Length > 1 ? pair[1] : pair[0].StartsWith('-') ? "desc" : "");
        foreach (var key in sort.Default) Add(key.TrimStart('-'), key.StartsWith('-') ? "desc" : "asc");
        return keys.DrainToImmutable();

        void Add(string key, string direction)
        {
            var field = sort.Fields.TryGetValue(key, out var known) ? known.Segments : [key];
            var isDescending = direction.Length == 0 ? falls : direction.StartsWith("desc", StringComparison.OrdinalIgnoreCase);
            if (keys.All(other => !other.Field.SequenceEqual(field))) keys.Add(new SortKey(field, isDescending));
        }
    }

    private static string Encode(string text)
    {
        var output = new ArrayBufferWriter<byte>(text.Length + 16);
        PercentEncoding.Write(text, output, inQuery: true);
        return Encoding.ASCII.GetString(output.WrittenSpan);
    }
}
