using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Spread.Pages;

/// <summary>One parameter of a list's query, decoded, and what it commonly means.</summary>
internal readonly record struct QueryParameter(string Name, string Value)
{
    // Larger numbers are taken for times since 1970.
    private const int SecondsOfTimesMin = 100_000_000;

    private static readonly string[] Markers = ["marker", "after", "after_id", "since_id", "starting_after"];
    private static readonly string[] Starts = ["start", "_start", "from", "startAt", "startIndex", "start_index"];

    private static readonly string[] Cursors =
        ["cursor", "pagecursor", "startcursor", "nextcursor", "pagetoken", "nexttoken", "continuationtoken", "skiptoken", "bookmark"];

    private static readonly string[] Sizes =
        ["size", "count", "max", "n", "num", "rows", "take", "top", "length", "maxresults", "maxitems", "maxcount", "hitsperpage"];

    private static readonly string[] Positions = ["page", "pagenum", "pagenumber", "currentpage", "offset", "pageoffset"];

    private static readonly string[] Sorts = ["sort", "sortby", "sortkey", "sortfield", "order", "orderby", "ordering"];

    /// <summary>The value, where it has only digits; else null.</summary>
    public long? Number => NumberOf(Value);

    /// <summary>Whether the list is to continue after a numeric id.</summary>
    public bool IsNumericMarker => Markers.Contains(Name) && Number > 0;

    /// <summary>Whether the list is to continue after another id. <c>after</c> may have a time as well.</summary>
    public bool IsIdMarker => Markers.Contains(Name) && Number is null && (Name != "after" || ListSigns.IsId(Value));

    /// <summary>Whether it is an offset in some services, and a filter in others.</summary>
    public bool MayBeOffset => Starts.Contains(Name) && Number is > 0 and < SecondsOfTimesMin;

    /// <summary>Whether it is the size of a page in some services.</summary>
    public bool IsSize => Number > 0 && Sizes.Contains(ListSigns.Plain(Name));

    /// <summary>Whether it has a number that an offset could have.</summary>
    public bool IsUnknownNumber => Number is > 0 and < SecondsOfTimesMin && !IsSize;

    public bool AsksForDescending =>
        Value != "false" && $"{Name}={Value}".Split('=', ':', ',', ' ').Any(static word => word is "desc" or "descending");

    /// <summary>Whether it commonly names the field by which a list is sorted.</summary>
    public bool AsksToSort => Value is not ("" or "asc" or "desc") && Number is null && Sorts.Contains(ListSigns.Plain(Name));

    private bool IsNamedLikePosition => Number > 0 && Positions.Contains(ListSigns.Plain(Name));

    /// <summary>Reads a parameter as it was sent.</summary>
    public static QueryParameter Of(string text) => text.IndexOf('=', StringComparison.Ordinal) is >= 0 and var equals
        ? new(Decode(text[..equals]), Decode(text[(equals + 1)..]))
        : new(Decode(text), "");

    /// <summary>A text of digits as a number; else null.</summary>
    public static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>Whether its name is that of an offset or a page number.</summary>
    public bool NamesPosition(ListProfile lists) => lists.Offset.Contains(Name) || lists.Page.Contains(Name);

    /// <summary>
    /// Whether it may be a position that only a site can interpret. Another word is a filter, as in <c>page=home</c>, and an id is the
    /// client's own marker.
    /// </summary>
    public bool IsSitesPosition(ListProfile lists) => NamesPosition(lists)
        ? Value is "" or "first" or "last" or "end" || Value.Any(char.IsAsciiDigit)
        : IsNamedLikePosition
            || (Value.Length > 0 && Cursors.Contains(ListSigns.Plain(Name)) && (Number is not null || !ListSigns.IsId(Value)));

    public bool AsksToWatch(ListProfile lists) =>
        lists.Watch.Contains(Name) && Value != "0" && !Value.Equals("false", StringComparison.OrdinalIgnoreCase);

    private static string Decode(string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        return Encoding.UTF8.GetString(PercentEncoding.Decode(bytes, new byte[bytes.Length], plusIsSpace: true));
    }
}
