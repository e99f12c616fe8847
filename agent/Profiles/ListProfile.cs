using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>How a service answers with lists: what must be known to make one of those of several sites.</summary>
public sealed record ListProfile
{
    /// <summary>Nothing but conventions.</summary>
    public static ListProfile Conventions { get; } = new()
    {
        Counts = FieldConventions.Paths(
            "count", "total", "total_count", "totalCount", "total_rows", "total_items", "totalItems", "totalElements", "meta.count",
            "meta.total", "meta.total_count", "pagination.total", "hits.total.value"),
        Offset = ["offset", "skip", "$skip", "page[offset]"],
        Page = ["page", "page_number", "pageNumber", "page[number]", "pageNo", "pageNum", "pageIndex", "currentPage", "_page"],
    };

    /// <summary>
    /// The members, or nested members such as <c>data.keys</c>, under which the elements come; empty for the conventions: the one list in
    /// the answer, or the answer itself.
    /// </summary>
    public ImmutableArray<string> Elements { get; init; } = [];

    /// <summary>Paths below a collection that list it as well, such as <c>/detail</c>, where else an item has its id.</summary>
    public ImmutableArray<string> Below { get; init; } = [];

    /// <summary>
    /// The parameter that says how many elements a page may have, the first that a request has; the first is used where it has none.
    /// </summary>
    public ImmutableArray<string> Limit { get; init; } =
        ["limit", "per_page", "page_size", "perPage", "pageSize", "$top", "page[limit]", "page[size]", "_limit", "_per_page"];

    /// <summary>The parameters that say how many elements come before a page.</summary>
    public ImmutableArray<string> Offset { get; init; } = [];

    /// <summary>The parameters that have the number of a page.</summary>
    public ImmutableArray<string> Page { get; init; } = [];

    /// <summary>The number of the first page; null when the service has to be asked.</summary>
    public int? FirstPage { get; init; }

    /// <summary>Whether the profile itself names <see cref="Offset"/> or <see cref="Page"/>, so that any request may have it.</summary>
    public bool NamesPosition { get; init; }

    /// <summary>The parameter with the name after which a list in the order of names continues; empty for none.</summary>
    public string After { get; init; } = "";

    /// <summary>How a list goes on after a page; null for the conventions: links, offsets and page numbers.</summary>
    public ListContinuation? Next { get; init; }

    /// <summary>
    /// The fields by which a site itself orders the elements, joined by <c>/</c> and compared by their bytes; empty when that is not known.
    /// </summary>
    public ImmutableArray<FieldPath> Order { get; init; } = [];

    /// <summary>How a request says in which order the elements are to come; null when it cannot.</summary>
    public ListSort? Sort { get; init; }

    /// <summary>Numbers of the answer of which the sum is told.</summary>
    public ImmutableArray<FieldPath> Counts { get; init; } = [];

    /// <summary>Fields of the answer, beside the elements, that speak of one site and are left out.</summary>
    public ImmutableArray<FieldPath> OfOneSite { get; init; } = [];

    /// <summary>The query by which a GET asks for what the method LIST gives; empty where LIST is not joined.</summary>
    public string ListQuery { get; init; } = "";

    /// <summary>Parameters that mean something at one site only, and are not passed on.</summary>
    public ImmutableArray<string> Without { get; init; } = [];

    /// <summary>Parameters that ask for changes instead of a list, with any value but <c>0</c> and <c>false</c>.</summary>
    public ImmutableArray<string> Watch { get; init; } = [];

    /// <summary>
    /// The format of the lists' versions and changes. Null when none is known: several sites cannot be watched together then.
    /// </summary>
    public IWatchFormat? Events { get; init; }

    /// <summary>The fields with the id of an element whose kind names none, from the service's <see cref="FieldConventions"/>.</summary>
    public ImmutableArray<FieldPath> Ids { get; init; } = [];

    /// <summary>How a list looks that is a table; null when there is none.</summary>
    public ListTable? Table { get; init; }
}

/// <summary>How a list goes on after a page.</summary>
/// <param name="Parameter">The parameter that says where.</param>
/// <param name="IsMarker">
/// Whether its value is the id of the last element, so that a client may go on after any; else a word of the service's own.
/// </param>
/// <param name="Field">
/// The field of the answer that has the value, or with <paramref name="IsMarker"/> the URL of the next page; null for
/// <paramref name="Links"/>.
/// </param>
/// <param name="Links">
/// What follows the elements' name in that of the member with links, such as <c>_links</c>; empty for <paramref name="Field"/>.
/// </param>
/// <param name="IsPath">Whether such a URL is a path alone.</param>
public sealed record ListContinuation(string Parameter, bool IsMarker, FieldPath? Field, string Links, bool IsPath);

/// <summary>How a request says in which order the elements are to come.</summary>
/// <param name="Key">The parameter that names a key; it may come several times.</param>
/// <param name="Direction">The parameter that says <c>asc</c> or <c>desc</c> for the key at the same place.</param>
/// <param name="Both">The parameter with all keys, such as <c>name:asc,size:desc</c>; empty for none.</param>
/// <param name="Default">
/// The keys where the request says none, and those that decide between equal ones; with <c>-</c> before them they fall.
/// </param>
/// <param name="Fields">The fields of the elements that keys stand for; other keys are fields themselves.</param>
public sealed record ListSort(
    string Key, string Direction, string Both, ImmutableArray<string> Default, ImmutableDictionary<string, FieldPath> Fields);
