using System.Collections.Immutable;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Spread.Pages;

/// <summary>Which sites are asked for a page of a list.</summary>
/// <param name="Asked">Those, by name, each with its place.</param>
/// <param name="Done">The places of those of which all was shown.</param>
/// <param name="Others">The places of those that a later page asks.</param>
public sealed record ListPage(ImmutableArray<ListPlace> Asked, ImmutableArray<ListPlace> Done, ImmutableArray<ListPlace> Others)
{
    /// <summary>All sites, in the order in which they show what they share: first those of the earlier pages, in their order.</summary>
    public ImmutableArray<string> Ranked { get; private init; } = [];

    /// <summary>The site that ranked first on the earlier pages, which have left its replicants to it; null on the first page.</summary>
    public string? Leading { get; private init; }

    /// <summary>The place of a site that is asked.</summary>
    public ListPlace PlaceOf(string site) => Asked.First(place => place.Site == site);

    /// <summary>Plans a page.</summary>
    /// <param name="sites">The sites of the scope.</param>
    /// <param name="places">Where the page before ended; sites that are none of the scope are not asked, whatever it says.</param>
    public static ListPage Of(ImmutableArray<string> sites, ImmutableArray<ListPlace> places, ListProfile lists, ListQuery query)
    {
        var known = places.Where(place => sites.Contains(place.Site)).ToDictionary(place => place.Site);
        var all =
            sites.Order(StringComparer.Ordinal).Select(site => known.GetValueOrDefault(site) ?? new ListPlace(site)).ToImmutableArray();

        // A site that the first page lacks comes with the watch after the list, so a later page must not show half of it.
        if (places.Any(place => place.Version.Length > 0)) all = all.RemoveAll(place => !known.ContainsKey(place.Site));
        var done = all.RemoveAll(place => !place.IsDone);
        var left = all.RemoveAll(place => place.IsDone);

        // One site after the other: until the one that was begun has ended, the answers of those behind it would mostly be thrown away.
        // Clients that go on by a marker take a page without elements for the last, which could come of that.
        var begun = left.RemoveAll(place => !place.HasBegun);
        var page = lists.Next is { IsMarker: false } && query.Sort.IsEmpty && !begun.IsEmpty
            ? new ListPage(begun, done, left.RemoveAll(place => place.HasBegun))
            : new ListPage(left, done, []);
        return page with
        {
            Ranked = [.. places.Concat(all).Select(place => place.Site).Distinct()],
            Leading = places.FirstOrDefault()?.Site,
        };
    }
}
