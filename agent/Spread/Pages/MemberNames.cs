using Cheops.Agent.Translation.Ids;

namespace Cheops.Agent.Spread.Pages;

/// <summary>Tells by its words whether a member beside the elements is a count, or says where the page stands.</summary>
/// <remarks>Whole words count, so that neither <c>account</c> nor <c>preview</c> passes.</remarks>
internal static class MemberNames
{
    private static readonly string[] OfPaging =
    [
        "next", "prev", "previous", "page", "pages", "pagination", "paging", "pageable", "pager", "limit", "offset", "skip", "more",
        "link", "links", "url", "href", "uri", "self", "first", "last", "size", "start", "end", "from", "to", "before", "after",
        "truncated", "cursor", "cursors", "marker", "bookmark", "continue", "continuation", "number", "num", "nb", "length", "empty",
        "remaining", "max", "perpage", "pagesize",
    ];

    private static readonly string[] Fillers =
    [
        "has", "is", "per", "of", "at", "on", "info", "index", "token", "id", "key", "current", "odata", "found", "total", "count",
        "results", "items", "elements", "rows", "hits", "entries", "records",
    ];

    public static bool IsOfPaging(string name) => IdNames.WordsOf(name) is var words && words.Exists(OfPaging.Contains)
        && words.TrueForAll(static word => OfPaging.Contains(word) || Fillers.Contains(word));

    /// <summary>Whether a member counts elements, and not pages or what a page may hold.</summary>
    public static bool IsCount(string name) => IdNames.WordsOf(name) is var words
        && words.Exists(static word => word is "total" or "count" or "totalcount" or "found" or "nb")
        && !words.Exists(static word => word is "page" or "pages" or "max" or "limit" or "per");

    /// <summary>Whether a count is that of all pages.</summary>
    public static bool IsTotal(string name) =>
        !IdNames.WordsOf(name).Contains("count") || IdNames.WordsOf(name).Contains("total");

    /// <summary>Whether a member may have the position of its object.</summary>
    public static bool IsOfPosition(string name) => IdNames.WordsOf(name) is [.., "id" or "index"];
}
