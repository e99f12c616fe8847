using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Sync;

namespace Cheops.Tests.Unit.Replication.Merging;

public sealed class SyncTreeTests
{
    [Fact]
    public void A_change_reaches_every_site_that_links_lead_to()
    {
        var random = new Random(TestSeed.Value);
        for (var round = 0; round < 500; round++)
        {
            var (count, density) = (random.Next(3, 14), random.NextDouble());
            var links = (from one in Enumerable.Range(0, count) from other in Enumerable.Range(0, one) select (one, other))
                .Where(_ => random.NextDouble() < density).ToHashSet();
            bool AreLinked(int one, int other) => links.Contains((one, other)) || links.Contains((other, one));

            var (kept, origin) = (KeptOf(count, AreLinked), random.Next(count));
            Assert.Equal(Reached(origin, count, AreLinked), Reached(origin, count, (one, other) => kept.Contains((one, other))));
        }
    }

    [Theory]
    [InlineData(30)]
    [InlineData(3)]
    public void Sites_that_share_their_hubs_keep_one_link_each(int reachable) =>
        Assert.Equal(2 * 29, KeptOf(30, (one, other) => Math.Min(one, other) < reachable).Count);

    // Each site has had a link with every other, and says which of them have ended.
    private static HashSet<(int, int)> KeptOf(int count, Func<int, int, bool> areLinked)
    {
        int[] all = [.. Enumerable.Range(0, count)];
        var (ranked, kept) = (Array.ConvertAll(all, site => $"{site}"), new HashSet<(int, int)>());
        var statuses = Array.ConvertAll(all, site => new SiteStatus
        {
            Name = ranked[site],
            State = SiteState.Up,
            RoundTripsFromThere = ranked.ToImmutableDictionary(other => other, _ => TimeSpan.Zero),
            UnlinkedFromThere = [.. all.Where(other => !areLinked(site, other)).Select(other => ranked[other])],
        });
        foreach (var site in all)
        {
            var neighbours = all.Where(other => other != site && areLinked(site, other)).Select(other => statuses[other]);
            var hops = SyncTree.FirstHops(ranked, ranked[site], neighbours.ToDictionary(other => other.Name));
            kept.UnionWith(hops.Values.Select(first => (site, Array.IndexOf(ranked, first))));
        }

        return kept;
    }

    private static SortedSet<int> Reached(int origin, int count, Func<int, int, bool> sends)
    {
        SortedSet<int> reached = [origin];
        for (var step = 0; step < count; step++)
            reached.UnionWith([.. Enumerable.Range(0, count).Where(other => reached.Any(site => sends(site, other)))]);
        return reached;
    }
}
