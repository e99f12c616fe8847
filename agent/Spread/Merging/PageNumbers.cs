using System.Globalization;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Merging;

/// <summary>The numbers by which responses commonly describe their pages, in members and in headers.</summary>
internal static class PageNumbers
{
    private static readonly string[] Totals = ["total", "total_count", "totalCount", "total_items", "totalItems", "totalElements"];

    /// <summary>The members in which such numbers are gathered.</summary>
    public static string[] Containers { get; } = ["meta", "pagination", "paging"];

    /// <summary>What a member or a header says; <paramref name="name"/> is without a header's <c>X-</c>.</summary>
    public static PageNumber Of(string name) => ListSigns.Plain(name) switch
    {
        "total" or "totalcount" => PageNumber.Total,
        "totalpages" or "pagecount" or "lastpage" or "pages" or "numpages" => PageNumber.Pages,
        "page" or "currentpage" or "pagenumber" => PageNumber.Page,
        "offset" or "skip" => PageNumber.Offset,
        "hasmore" or "hasnext" => PageNumber.HasMore,
        "nextpage" => PageNumber.NextPage,
        "prevpage" or "previouspage" => PageNumber.PreviousPage,
        _ => PageNumber.None,
    };

    /// <summary>The number of elements on all pages that a response's headers state; null for none.</summary>
    public static long? TotalIn(HeldBody? body) =>
        long.TryParse(body?.Header("X-Total-Count") is { Length: > 0 } text ? text : body?.Header("X-Total"), NumberStyles.None,
            CultureInfo.InvariantCulture, out var total) ? total : null;

    /// <summary>The number of elements on all pages, where a response certainly states it.</summary>
    public static long? TotalOf(byte[] frame, HeldBody? body) => TotalIn(body) ?? NumberIn(frame, Totals, out _);

    /// <summary>The first of some members that is a number, beside the elements or in one of the <see cref="Containers"/>.</summary>
    public static long? NumberIn(byte[] frame, IEnumerable<string> names, out string found)
    {
        foreach (var name in names)
        {
            found = name;
            if (ElementFields.NumberAt(frame, [name]) is { } number) return number;
            foreach (var container in Containers)
            {
                if (ElementFields.NumberAt(frame, [container, name]) is { } inner) return inner;
            }
        }

        found = "";
        return null;
    }
}

/// <summary>What a member or a header says of a page.</summary>
internal enum PageNumber
{
    /// <summary>Nothing.</summary>
    None,
    /// <summary>The number of elements on all pages.</summary>
    Total,
    /// <summary>The number of pages.</summary>
    Pages,
    /// <summary>This page's number.</summary>
    Page,
    /// <summary>The number of elements before this page.</summary>
    Offset,
    /// <summary>Whether there is a next page.</summary>
    HasMore,
    /// <summary>The next page's number.</summary>
    NextPage,
    /// <summary>The previous page's number.</summary>
    PreviousPage,
}
