using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;

namespace Cheops.Agent.Spread.Targets;

/// <summary>Whether people see an element of another site's list, by the element's own path there. May read the disk.</summary>
internal delegate ValueTask<bool> ShowsAsync(string site, byte[] path);

/// <summary>
/// Says which resources of other sites people see at this one without a scope, as if they were here. To show more, implement this and
/// name it in <c>Hosting/RequestComposition</c>. <c>Unscoped/ShownHereRequests</c> then joins lists and watches with those of the sites,
/// leaves out the elements that no implementation shows, and finds there a single resource that is not here.
/// </summary>
internal interface IShownHere
{
    /// <summary>
    /// Whether a service may have such resources; false is certain. Every request without a scope asks this, so it never blocks and
    /// allocates nothing.
    /// </summary>
    bool IsAny(string service);

    /// <summary>The resources that a request may be about; null for none. May read the disk.</summary>
    ValueTask<ShownHere?> FindAsync(PlannedRequest request);
}

/// <summary>The resources of other sites that belong to what a request asks for.</summary>
/// <param name="Sites">The sites that may have some; this one and those that are not known any more may be among them.</param>
/// <param name="Shows">Which of their elements people see.</param>
internal sealed record ShownHere(ImmutableArray<string> Sites, ShowsAsync Shows)
{
    /// <summary>This site.</summary>
    public string Here { get; init; } = "";

    /// <summary>Whether the path is one place: a name that one of the sites has is taken, and a collection is deleted at all.</summary>
    public bool IsOnePlace { get; init; }

    /// <summary>Whether the request asks for a list, where its path alone does not tell.</summary>
    public bool IsList { get; init; }

    /// <summary>Stands in for sites that are away; null for nothing.</summary>
    public IShownAway? Away { get; init; }

    /// <summary>The union of several; null where none of the other <paramref name="sites"/> has anything.</summary>
    public static ShownHere? Of(ImmutableArray<ShownHere> all, string here, IEnumerable<string> sites)
    {
        ImmutableArray<string> others = [.. sites.Where(site => all.Any(one => one.Sites.Contains(site)))];
        if (others.IsEmpty) return null;
        return new ShownHere(others, ShowsAsync)
        {
            Here = here,
            IsOnePlace = all.Any(static one => one.IsOnePlace),
            IsList = all.Any(static one => one.IsList),
            Away = all.FirstOrDefault(static one => one.Away is not null)?.Away,
        };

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

/// <summary>Opens a list of a site from a body that is not the site's own response.</summary>
internal delegate SiteList OpenList(string site, BodySource body);

/// <summary>Says what people see here of other sites (<see cref="ShownHere"/>) while these are away.</summary>
internal interface IShownAway
{
    /// <summary>The reply to a request for one resource that no responding site has; null where nothing is known of it.</summary>
    ValueTask<Reply?> ReplyAsync(PlannedRequest request, SiteObservations asked);

    /// <summary>The lists of the sites that are away, in the form of the list <paramref name="like"/>.</summary>
    ValueTask<ImmutableArray<SiteList>> ListsOfAsync(PlannedRequest request, SiteObservations asked, SiteList like, OpenList open);
}
