using Cheops.Agent.Membership.State;
using Cheops.Proto;
using CsCheck;

namespace Cheops.Tests.Unit.Membership;

public sealed class NeighbourhoodTests
{
    private static readonly SiteEntry[] Reached =
        [.. Enumerable.Range(1, 800).Select(id => Known.Cheap(id, 1, id, $"10.0.{id / 250}.{id % 250}:7422"))];
    private static readonly SiteEntry[] Hidden = [.. Enumerable.Range(1, 800).Select(id => Known.Cheap(id))];

    // Some sites, of which a share cannot be reached, and some were removed.
    private static readonly Gen<Catalog> Meshes =
        Gen.Select(Gen.Int[2, 400], Gen.Int[0, 9], Gen.Int[0, 5], Gen.Int).Select((count, hidden, removed, seed) =>
        {
            var chance = new Random(seed);
            return All(Enumerable.Range(0, count).Where(_ => chance.Next(10) >= removed)
                .Select(at => chance.Next(10) < hidden ? Hidden[at] : Reached[at]));
        });

    private static Catalog All(IEnumerable<SiteEntry> sites) => sites.Aggregate(Catalog.Empty, static (all, one) => all.With(one));

    private static bool[][] Links(Catalog catalog)
    {
        var near = new Neighbourhood(catalog);
        return [.. catalog.Members.Select(one => catalog.Members.Select(other => near.AreLinked(one, other)).ToArray())];
    }

    [Fact]
    public void Any_two_sites_are_linked_or_have_neighbours_in_common() =>
        Meshes.Sample(
            catalog =>
            {
                var (links, sites, reached) = (Links(catalog), catalog.Members, catalog.Members.Count(one => one.IsReached));
                for (var one = 0; one < sites.Count; one++)
                {
                    for (var other = 0; other < one; other++)
                    {
                        Assert.True(links[one][other] == links[other][one]);
                        Assert.False(links[one][other] && !sites[one].IsReached && !sites[other].IsReached, "neither can dial the other");
                        if (links[one][other]) continue;
                        var common = 0;
                        for (var at = 0; at < sites.Count && common < 2; at++) common += links[one][at] && links[other][at] ? 1 : 0;
                        Assert.True(
                            common >= Math.Min(reached, 2), $"{common} in common of {sites.Count} sites, {reached} of them reached");
                    }
                }
            },
            iter: 15);

    [Fact]
    public void Few_are_all_linked_and_of_many_each_has_few_links()
    {
        Assert.All(Links(All(Reached.Skip(100).Take(Bounds.SitesAllLinkedMax))), links =>
            Assert.Equal(Bounds.SitesAllLinkedMax - 1, links.Count(static isLinked => isLinked)));
        var many = Links(All(Reached));
        Assert.InRange(many.Max(links => links.Count(static isLinked => isLinked)), 60, 90 + Bounds.SitesAllLinkedMax);
        Assert.InRange(many.Average(links => links.Count(static isLinked => isLinked)), 60, 90);
    }

    [Fact]
    public void Who_comes_or_goes_changes_little_between_others() =>
        Gen.Select(Gen.Int[40, 300], Gen.Int[0, 300]).Sample(
            (count, gone) =>
            {
                var sites = Reached.Take(count).ToArray();
                var before = new Neighbourhood(All(sites));
                Assert.Equal(0, Changes(before, new Neighbourhood(All(sites.Append(Reached[count]))), sites));

                // Whoever takes the place has other links; nobody else.
                var rest = sites.Where((_, at) => at != gone % count).ToArray();
                Assert.InRange(Changes(before, new Neighbourhood(All(rest)), rest), 0, 2 * 6 * (int)Math.Sqrt(count));
            },
            iter: 6);

    // Each link that goes interrupts all links of the site that dialed it.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_newcomer_changes_no_link_in_the_square_though_some_are_behind_NAT_and_some_were_removed(int seed)
    {
        var (chance, catalog) = (new Random(seed), Catalog.Empty);
        for (var at = 0; at < 150; at++)
        {
            var (before, there) = (new Neighbourhood(catalog), catalog.Members.Where(one => one.IsReached).ToArray());
            catalog = Settled(catalog.With(chance.Next(3) == 0 ? Hidden[at] : Reached[at]));
            Assert.Equal(0, Changes(before, new Neighbourhood(catalog), there));
            if (at % 10 == 9) catalog = Settled(catalog.Without(new RemovedKey(there[chance.Next(there.Length)].Key, "", "", 0)));
        }

        static Catalog Settled(Catalog catalog)
        {
            var near = new Neighbourhood(catalog);
            return catalog.Members.Where(one => near.PlaceOf(one) != one.Place)
                .Aggregate(catalog, (all, one) => all.With(Known.Changed(one.Facts with { Place = near.PlaceOf(one) })));
        }
    }

    private static int Changes(Neighbourhood before, Neighbourhood after, SiteEntry[] sites)
    {
        var changes = 0;
        for (var one = 0; one < sites.Length; one++)
        {
            for (var other = 0; other < one; other++)
                changes += before.AreLinked(sites[one], sites[other]) == after.AreLinked(sites[one], sites[other]) ? 0 : 1;
        }

        return changes;
    }
}
