using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Interception;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Pages;

/// <summary>The numbers by which responses commonly describe their pages, in members and in headers.</summary>
internal static class PageNumbers
{
    private static readonly string[] Totals = ["total", "total_count", "totalCount", "total_items", "totalItems", "totalElements"];

    /// <summary>Whether a member gathers what a response says of its page.</summary>
    public static bool IsContainer(string name) => ListSigns.Plain(name) is
        "meta" or "metadata" or "responsemetadata" or "pagination" or "paging" or "pageinfo" or "info" or "links";

    /// <summary>The paths of a frame's members and of those in its containers, the outer ones first.</summary>
    public static List<ImmutableArray<string>> MembersOf(byte[] frame)
    {
        using var document = FrameWriter.Parse(frame);
        var paths = new List<ImmutableArray<string>>();
        Add(document.RootElement, []);
        return paths;

        void Add(JsonElement members, ImmutableArray<string> at)
        {
            if (members.ValueKind != JsonValueKind.Object) return;
            foreach (var member in members.EnumerateObject()) paths.Add(at.Add(member.Name));
            foreach (var member in members.EnumerateObject())
            {
                if (IsContainer(member.Name)) Add(member.Value, at.Add(member.Name));
            }
        }
    }

    /// <summary>What a member or a header says; <paramref name="name"/> is without a header's <c>X-</c>.</summary>
    public static PageNumber Of(string name) => ListSigns.Plain(name) switch
    {
        "total" or "totalcount" => PageNumber.Total,
        "totalpages" or "pagecount" or "lastpage" or "pages" or "numpages" => PageNumber.Pages,
        "page" or "currentpage" or "pagenumber" => PageNumber.Page,
        "offset" or "skip" => PageNumber.Offset,
        "hasmore" or "hasnext" or "hasnextpage" => PageNumber.HasMore,
        "nextpage" => PageNumber.NextPage,
        "prevpage" or "previouspage" => PageNumber.PreviousPage,
        _ => PageNumber.None,
    };

    /// <summary>The number of elements on all pages that a response's headers state; null for none.</summary>
    public static long? TotalIn(HeldBody? body) => body is null ? null : TotalIn(body.Headers.Span);

    /// <inheritdoc cref="TotalIn(HeldBody?)"/>
    public static long? TotalIn(ReadOnlySpan<byte> headers) => long.TryParse(
        HeaderLines.ValueOf(headers, "X-Total-Count") is { Length: > 0 } text ? text : HeaderLines.ValueOf(headers, "X-Total"),
        NumberStyles.None, CultureInfo.InvariantCulture, out var total) ? total : null;

    /// <summary>The number of elements on all pages, where a response certainly states it.</summary>
    public static long? TotalOf(byte[] frame, HeldBody? body) => TotalIn(body) ?? NumberIn(frame, Totals, out _);

    /// <summary>The first of some members that is a number, beside the elements or in a container.</summary>
    public static long? NumberIn(byte[] frame, IEnumerable<string> names, out string found)
    {
        foreach (var path in MembersOf(frame))
        {
            found = path[^1];
            if (names.Contains(found) && ElementFields.NumberAt(frame, path.AsSpan()) is { } number) return number;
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
