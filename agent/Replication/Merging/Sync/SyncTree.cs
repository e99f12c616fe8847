using Cheops.Agent.Mesh;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>A spanning tree of the standing links among a group's sites, as far as one site and its neighbours have them.</summary>
/// <remarks>
/// All sites order the links alike, and leave one out only where earlier links join its ends. So each keeps its links of the one minimum
/// spanning tree, however little it sees of the rest.
/// </remarks>
internal static class SyncTree
{
    /// <summary>For each site that standing links lead to, the neighbour with which the way begins.</summary>
    /// <param name="ranked">The group's sites, the best hub first.</param>
    /// <param name="self">This site.</param>
    /// <param name="neighbours">Those of the sites with which it has a direct link.</param>
    public static Dictionary<string, string> FirstHops(string[] ranked, string self, IReadOnlyDictionary<string, SiteStatus> neighbours)
    {
        var (part, links) = (Enumerable.Range(0, ranked.Length).ToArray(), new List<(string, string)>());
        for (var one = 0; one < ranked.Length; one++)
        {
            for (var other = one + 1; other < ranked.Length; other++)
            {
                if (part[one] == part[other] || !AreLinked(ranked[one], ranked[other])) continue;
                part.AsSpan().Replace(part[other], part[one]);
                links.AddRange((ranked[one], ranked[other]), (ranked[other], ranked[one]));
            }
        }

        var hops = new Dictionary<string, string>(StringComparer.Ordinal);
        var next = links.ToLookup(static link => link.Item1, static link => link.Item2);
        foreach (var first in next[self]) Visit(first, first);
        return hops;

        bool AreLinked(string one, string other) =>
            one == self || other == self ? neighbours.ContainsKey(one == self ? other : one) : (Hears(one, other), Hears(other, one)) is
                (true, not false) or (not false, true);

        bool? Hears(string site, string other) => neighbours.TryGetValue(site, out var status) ? status.HasDirectLinkWith(other) : null;

        void Visit(string site, string first)
        {
            if (site == self || !hops.TryAdd(site, first)) return;
            foreach (var further in next[site]) Visit(further, first);
        }
    }
}
