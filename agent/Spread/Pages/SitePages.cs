using Cheops.Agent.Spread.Asking;

namespace Cheops.Agent.Spread.Pages;

/// <summary>Lists cannot be joined, and asking again does not help.</summary>
/// <param name="message">Why, and what to do, for a person.</param>
internal sealed class NotJoinedException(string message) : IOException(message);

/// <summary>A site's service refuses a further page.</summary>
/// <param name="message">Which site and why, for a person.</param>
/// <param name="status">The status of its response; 0 for none.</param>
/// <param name="retryAfter">Its <c>Retry-After</c> header; empty for none.</param>
internal sealed class PageRefusedException(string message, int status, string retryAfter = "") : IOException(message)
{
    /// <summary>The status of the response; 0 for none.</summary>
    public int Status => status;

    /// <summary>The response's <c>Retry-After</c> header; empty for none.</summary>
    public string RetryAfter => retryAfter;
}

/// <summary>
/// Finds one site's next page where no profile has <c>next</c>: by the link that the site gives, else by the next offset or page number,
/// else by a larger limit.
/// </summary>
/// <param name="query">What the site was asked for first.</param>
/// <param name="hasLinks">Whether the service is known to give a link whenever there is a next page.</param>
internal sealed class SitePages(ListQuery query, bool hasLinks)
{
    private int _pages;
    private int _received;
    private int? _limit = query.Limit;
    private bool _hasLinks = hasLinks;

    /// <summary>Whether the next page was computed, so that there may be none.</summary>
    public bool IsGuess { get; private set; }

    /// <summary>
    /// Whether nothing suggests a next page: only a service with a secret largest page has one. It comes after the current pages of all
    /// other sites, because a first request without a position, which cannot ask for it, has shown those.
    /// </summary>
    public bool IsDoubtful { get; private set; }

    /// <summary>Whether the site has stated more elements than its pages have had so far.</summary>
    public bool IsShortOfTotal { get; private set; }

    /// <summary>Whether the site has stated a total, and its pages have had as many elements.</summary>
    public bool HasReachedTotal { get; private set; }

    /// <summary>Whether any page may be asked for by a computed position.</summary>
    public bool MayGuess => query.PositionName.Length > 0;

    /// <summary>The end of a sentence that says how a profile confirms the position's parameter; empty where none is used.</summary>
    public string AdviceOnPosition => !MayGuess ? ""
        : $". If the service pages by it, put \"lists\": {{\"{(query.IsByPage ? "page" : "offset")}\": \"{query.PositionName}\"}} "
            + "into a profile";

    /// <summary>Whether a status says that the page that was guessed does not exist.</summary>
    public bool IsPastEnd(int status) => IsGuess && (status is 404 or 416 || (status is 400 or 422 && query.IsByPage));

    /// <summary>Where the site's list continues after a page of <paramref name="count"/> elements.</summary>
    /// <exception cref="NotJoinedException">It continues in an unknown way.</exception>
    public ListPlace After(string site, byte[] frame, HeldBody? body, int count)
    {
        _pages++;
        _received += count;
        var total = PageNumbers.TotalOf(frame, body);
        (IsGuess, IsDoubtful, IsShortOfTotal, HasReachedTotal) = (false, false, total > _received, total <= _received);
        var next = NextUrl.Of(frame, body);
        _hasLinks |= next.HasLinks;
        if (next.Query is { } linked)
        {
            // Only the query of a link is followed, and that of the first page would give that page again.
            if (linked.Split('&').ToHashSet().SetEquals(query.FirstQuery.Split('&')))
                throw new NotJoinedException($"{site}'s list has its next page at another path. Name one site in the scope");
            return new ListPlace(site) { From = linked };
        }

        var isFull = count == _limit;
        RequireKnownWay(site, next, isFull);
        var mayHaveMore = next.Word.Length > 0 || (!_hasLinks && !next.IsLast && (isFull || MayBeCut(frame, body)));
        if (count == 0 || !mayHaveMore) return new ListPlace(site) { IsDone = true };
        (IsGuess, IsDoubtful) = (true, !isFull && next.Word.Length == 0);
        if (query.PositionName.Length > 0)
            return new ListPlace(site) { From = query.QueryAt(query.Start + (query.IsByPage ? _pages : _received), query.Limit) };
        _limit = (int)Math.Min(4L * count, int.MaxValue);
        return new ListPlace(site) { From = query.QueryAt(null, _limit), Skipped = count };
    }

    // A token in a header is never sent back. After a full page, a larger limit leads on. The client hears of a first page's token.
    private void RequireKnownWay(string site, NextOfPage next, bool isFull)
    {
        if (query.PositionName.Length > 0) return;
        if (next.Word.Length > 0) throw NextUrl.Unknown(site, next.Word);
        if (next.TokenHeader is { } header && !isFull && _pages > 1) throw NextUrl.Unknown(site, header);
    }

    // Without a limit, page N of all sites is their pages N together, and none has a next one.
    private bool MayBeCut(byte[] frame, HeldBody? body) =>
        query.Position is not null && (!query.IsByPage || query.Limit is not null) && !(PageNumbers.TotalOf(frame, body) <= _received);
}
