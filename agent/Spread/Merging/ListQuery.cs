using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Spread.Merging;

/// <summary>A key by which elements are sorted.</summary>
/// <param name="Field">Where an element has it.</param>
/// <param name="Falls">Whether the largest comes first.</param>
public sealed record SortKey(ImmutableArray<string> Field, bool Falls);

/// <summary>What a request for a list asks for, and what each site is asked for it.</summary>
public sealed class ListQuery
{
    // Larger numbers are taken for times since 1970.
    private const int SecondsOfTimesMin = 100_000_000;

    private static readonly string[] Markers = ["marker", "after", "after_id", "since_id", "starting_after"];

    private static readonly string[] Starts = ["start", "_start", "from", "startAt", "startIndex", "start_index"];

    private static readonly string[] Cursors =
        ["cursor", "pagecursor", "startcursor", "nextcursor", "pagetoken", "nexttoken", "continuationtoken", "skiptoken", "bookmark"];

    private readonly ListProfile _lists;
    private readonly string _path;
    private readonly string[] _parameters;
    private readonly ImmutableArray<(string Name, string Text)> _others;
    private string _limitName;
    private readonly bool _isContinued;
    private int _firstPage;

    /// <summary>Reads a target.</summary>
    /// <param name="target">The target, without a scope's prefix.</param>
    /// <param name="lists">What is known of the service's lists.</param>
    public ListQuery(string target, ListProfile lists)
    {
        _lists = lists;
        _limitName = lists.Limit[0];
        var question = target.IndexOf('?', StringComparison.Ordinal);
        _path = question < 0 ? target : target[..question];
        var others = ImmutableArray.CreateBuilder<(string, string)>();
        var sorting = new List<(string Name, string Value)>();
        var decoded = new List<(string Name, string Value)>();
        _parameters = question < 0 ? [] : target[(question + 1)..].Split('&', StringSplitOptions.RemoveEmptyEntries);
        foreach (var text in _parameters)
        {
            var equals = text.IndexOf('=', StringComparison.Ordinal);
            var (name, value) = equals < 0 ? (Decode(text), "") : (Decode(text[..equals]), Decode(text[(equals + 1)..]));
            if (lists.Limit.Contains(name) && Limit is null && int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var limit))
            {
                (_limitName, Limit) = (name, limit == 0 ? null : limit);
                if (limit > 0) continue;
            }

            var isPosition = lists.Offset.Contains(name) || lists.Page.Contains(name);
            if (isPosition && (Position is null || name == PositionName) && NumberOf(value) is { } position)
            {
                var number = (int)Math.Min(position, int.MaxValue - 1);
                (PositionName, Position) = (name, Position ?? number);
                HasTwoPositions |= Position != number;
                continue;
            }

            // Another word is a filter, as in 'page=home'. An id is the client's own marker.
            if (isPosition ? value is "" or "first" or "last" or "end" || value.Any(char.IsAsciiDigit)
                : value.Length > 0 && Cursors.Contains(ListSigns.Plain(name)) && (NumberOf(value) is not null || !ListSigns.IsId(value)))
                SitesPosition = text;

            if (lists.After.Length > 0 && name == lists.After)
            {
                After = value;
                continue;
            }

            if (lists.Next is null && Markers.Contains(name) && NumberOf(value) > 0) Marker = name;

            if (Starts.Contains(name) && NumberOf(value) is > 0 and < SecondsOfTimesMin) PossibleOffset = name;

            // 'after' may have a time as well.
            if (lists.Next is null && Markers.Contains(name) && NumberOf(value) is null && (name != "after" || ListSigns.IsId(value)))
                MarkedId = value;
            IsDescending |= value != "false"
                && $"{name}={value}".Split('=', ':', ',', ' ').Any(static word => word is "desc" or "descending");
            if (lists.Next?.Parameter == name || (lists.Next is null && name == ContinuationName))
            {
                From = value;
                continue;
            }

            IsWatch |= lists.Watch.Contains(name) && value != "0" && !value.Equals("false", StringComparison.OrdinalIgnoreCase);
            decoded.Add((name, value));
            if (lists.Sort is { } sort && (name == sort.Key || name == sort.Direction || name == sort.Both)) sorting.Add((name, value));
            if (!lists.Without.Contains(name)) others.Add((name, text));
        }

        _others = others.DrainToImmutable();
        Version = lists.Events?.VersionIn(decoded) ?? RequestedVersion.None;
        SelectsOneName = lists.Events?.SelectsOneName(decoded) == true;
        Sort = lists.Sort is null ? [] : KeysOf(lists.Sort, sorting);
        if (Position is null && lists.NamesPosition) PositionName = lists.Offset.Concat(lists.Page).First();
        IsByPage = lists.Page.Contains(PositionName);
        Start = _firstPage = IsByPage ? lists.FirstPage ?? 1 : 0;
        Skip = IsByPage ? 0 : Position ?? 0;

        // A list in the order of names is read whole, in pages as large as the service makes them.
        PageSize = Limit;
        if (lists.After.Length > 0) Limit = null;
        if (lists.Next is not null || From.Split('.') is not [var places, var skip, var total, var madeFor]) return;

        // A client that has changed the number in a link means that number.
        _isContinued = Position is null || madeFor == Text(Position);
        (From, Total) = _isContinued ? (places, NumberOf(total)) : ("", null);
        if (_isContinued) Skip = Math.Min(NumberOf(skip) ?? 0, int.MaxValue);
    }

    /// <summary>The parameter that has the continuation where the service has none of its own.</summary>
    public const string ContinuationName = "cheops-continue";

    /// <summary>The most elements of a page; null when the request does not say.</summary>
    public int? Limit { get; private set; }

    /// <summary>The limit that the client has sent, also where it is not passed on.</summary>
    public int? PageSize { get; }

    /// <summary>The parameter with an offset or a page number; empty when none is known.</summary>
    public string PositionName { get; } = "";

    /// <summary>Whether that parameter has a page number.</summary>
    public bool IsByPage { get; }

    /// <summary>The offset or page number in the request; null for none.</summary>
    public int? Position { get; }

    /// <summary>Whether the request has that parameter with two different numbers.</summary>
    public bool HasTwoPositions { get; }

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
    public long Skip { get; }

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
    public long? Total { get; }

    /// <summary>The name after which the page begins (<see cref="ListProfile.After"/>); empty for none.</summary>
    public string After { get; } = "";

    /// <summary>The parameter by which the request continues after a numeric id, though no profile has it; null for none.</summary>
    public string? Marker { get; }

    /// <summary>The id other than a number after which the request continues, though no profile has it; empty for none.</summary>
    public string MarkedId { get; } = "";

    /// <summary>A parameter that is an offset in some services and a filter in others; null for none.</summary>
    public string? PossibleOffset { get; }

    /// <summary>Whether the request asks for a descending order.</summary>
    public bool IsDescending { get; }

    /// <summary>What the request goes on after: a continuation, or what the application itself would understand; empty for the beginning.</summary>
    public string From { get; } = "";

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

    /// <summary>The query for one element, with another number in <see cref="PossibleOffset"/>.</summary>
    public string QueryStartingAt(int number) => string.Join('&', _others.Where(one => one.Name != PossibleOffset)
        .Select(static one => one.Text).Append($"{Encode(_limitName)}=1").Append($"{PossibleOffset}={Text(number)}"));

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

    private static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string Text(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "";

    private string QueryAt(string name, long? position, int? limit)
    {
        var parameters = _others.Select(static one => one.Text);
        if (limit is not null) parameters = parameters.Append($"{Encode(_limitName)}={Text(limit)}");
        return string.Join('&', position is null ? parameters : parameters.Append($"{Encode(name)}={Text(position)}"));
    }

    private static string Join(string path, IEnumerable<string> parameters) => string.Join('&', parameters) is { Length: > 0 } query ? $"{path}?{query}" : path;

    private static ImmutableArray<SortKey> KeysOf(ListSort sort, List<(string Name, string Value)> asked)
    {
        var falls = sort.Default is [['-', ..], ..];
        var keys = ImmutableArray.CreateBuilder<SortKey>();
        var directions = asked.Where(one => one.Name == sort.Direction).Select(one => one.Value).ToArray();
        foreach (var (index, key) in asked.Where(one => one.Name == sort.Key).Select(one => one.Value).Index())
            Add(key, index < directions.Length ? directions[index] : "");
        foreach (var pair in asked.Where(one => one.Name == sort.Both).SelectMany(one => one.Value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)))
            Add(pair.Split(':')[0], pair.Contains(':', StringComparison.Ordinal) ? pair[(pair.IndexOf(':', StringComparison.Ordinal) + 1)..] : "");
        foreach (var key in sort.Default) Add(key.TrimStart('-'), key.StartsWith('-') ? "desc" : "asc");
        return keys.DrainToImmutable();

        void Add(string key, string direction)
        {
            var field = sort.Fields.TryGetValue(key, out var known) ? known.Segments : [key];
            if (keys.All(other => !other.Field.SequenceEqual(field))) keys.Add(new SortKey(field, direction.Length == 0 ? falls : direction.StartsWith("desc", StringComparison.OrdinalIgnoreCase)));
        }
    }

    private static string Decode(string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        return Encoding.UTF8.GetString(PercentEncoding.Decode(bytes, new byte[bytes.Length], plusIsSpace: true));
    }

    private static string Encode(string text)
    {
        var output = new ArrayBufferWriter<byte>(text.Length + 16);
        PercentEncoding.Write(text, output, inQuery: true);
        return Encoding.ASCII.GetString(output.WrittenSpan);
    }
}
