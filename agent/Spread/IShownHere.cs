using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Spread.Merging;

namespace Cheops.Agent.Spread;

/// <summary>Whether people see an element of a list that another site has, by the path that it has there as a resource of its own. May read the disk.</summary>
internal delegate ValueTask<bool> ShowsAsync(string site, byte[] path);

/// <summary>
/// Says what of other sites people see at this one without a scope, as if it were here. To show something more, implement this and name it in
/// <c>Hosting/RequestComposition</c>: <see cref="ShownHereRequests"/> joins lists and watches with those of the sites, and leaves out of them what
/// none shows; one resource that is not here is found there.
/// </summary>
internal interface IShownHere
{
    /// <summary>Whether there may be such things of a service; false is certain. Asked for every request without a scope: never blocks, allocates nothing.</summary>
    bool IsAny(string service);

    /// <summary>What a request may be about; null for nothing. May read the disk.</summary>
    ValueTask<ShownHere?> FindAsync(PlannedRequest request);
}

/// <summary>What of other sites belongs to what a request asks for.</summary>
/// <param name="Sites">The sites that may have some; this one and those that are not known any more may be among them.</param>
/// <param name="Shows">Which of their elements people see.</param>
internal sealed record ShownHere(ImmutableArray<string> Sites, ShowsAsync Shows)
{
    /// <summary>This site.</summary>
    public string Here { get; init; } = "";

    /// <summary>Whether all that is at the path is one place: a name that one of the sites has is taken, and all is deleted together.</summary>
    public bool IsOnePlace { get; init; }

    /// <summary>Whether the request asks for a list, where its path alone does not tell.</summary>
    public bool IsList { get; init; }

    /// <summary>What is shown of sites that are away; null for nothing.</summary>
    public IShownAway? Away { get; init; }

    /// <summary>What several say.</summary>
    /// <param name="all">What they say.</param>
    /// <param name="here">This site.</param>
    /// <param name="sites">The other sites that there are.</param>
    /// <returns>Null where no other site has any.</returns>
    public static ShownHere? Of(ImmutableArray<ShownHere> all, string here, IEnumerable<string> sites)
    {
        ImmutableArray<string> others = [.. sites.Where(site => all.Any(one => one.Sites.Contains(site)))];
        return others.IsEmpty ? null : new ShownHere(others, ShowsAsync) { Here = here, IsOnePlace = all.Any(static one => one.IsOnePlace), IsList = all.Any(static one => one.IsList), Away = all.FirstOrDefault(static one => one.Away is not null)?.Away };

        async ValueTask<bool> ShowsAsync(string site, byte[] path)
        {
            foreach (var one in all)
            {
                if (one.Sites.Contains(site) && await one.Shows(site, path)) return true;
            }

            return false;
        }
    }
}

/// <summary>Opens a list of a site from an answer that is not the site's own.</summary>
internal delegate SiteList OpenList(string site, BodySource answer);

/// <summary>Says what people see at this site of others (<see cref="ShownHere"/>) while these are away.</summary>
internal interface IShownAway
{
    /// <summary>Answers a request for one resource that none of the sites that answer has. Then what was asked is released.</summary>
    /// <returns>False where nothing is known of it.</returns>
    ValueTask<bool> TryAnswerAsync(PlannedRequest request, AskedSites asked);

    /// <summary>The lists of sites that are away.</summary>
    /// <param name="request">The request for the list.</param>
    /// <param name="asked">The sites that were asked.</param>
    /// <param name="like">The list of one that has answered.</param>
    /// <param name="open">Opens them.</param>
    ValueTask<ImmutableArray<SiteList>> ListsOfAsync(PlannedRequest request, AskedSites asked, SiteList like, OpenList open);
}
