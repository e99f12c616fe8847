using System.Collections.Immutable;
using Cheops.Proto.Scopes;

namespace Cheops.Proto.Operations;

/// <summary>
/// How a number comes down to sites: <c>%</c> divides it between its parts by their weights, and <c>&amp;</c> gives each part all of it.
/// A part of several sites weighs as much as the heaviest of them.
/// </summary>
internal sealed class ShareTree
{
    private readonly string? _site;
    private readonly long _weight;
    private readonly bool _isRepeated;
    private readonly ShareTree[] _parts = [];

    private ShareTree(Named site) => (_site, _weight) = (site.Name, site.Number);

    private ShareTree(bool isRepeated, ShareTree[] parts)
    {
        (_isRepeated, _parts) = (isRepeated, parts);
        foreach (var part in parts) _weight = Math.Max(_weight, part._weight);
    }

    /// <summary>The tree of some sites. Those that the layout does not name are further parts of its outermost operator.</summary>
    /// <param name="layout">Sites joined by <c>%</c> and <c>&amp;</c>; null for <c>%</c> alone.</param>
    /// <param name="sites">The sites that take part, with their weights.</param>
    public static ShareTree Of(Location? layout, IEnumerable<Named> sites)
    {
        List<Named> left = [.. sites];
        var laidOut = Take(layout, left);
        return new ShareTree(layout is AllLocation, [.. laidOut, .. left.Select(static site => new ShareTree(site))]);
    }

    private static ShareTree[] Take(Location? layout, List<Named> left)
    {
        var taken = new List<ShareTree>();
        foreach (var part in PartsOf(layout))
        {
            if (part is SiteLocation named && left.Find(one => one.Name == named.Name) is { } site && left.Remove(site))
                taken.Add(new ShareTree(site));
            else if (Take(part, left) is { Length: > 0 } inner) taken.Add(new ShareTree(part is AllLocation, inner));
        }

        return [.. taken];
    }

    private static ImmutableArray<Location> PartsOf(Location? layout) => layout switch
    {
        AllLocation all => all.Replicas,
        SpreadLocation spread => spread.Parts,
        _ => [],
    };

    /// <summary>A site's share of a total; 0 for one that takes no part.</summary>
    public long ShareOf(string site, long total)
    {
        if (_site == site) return total;
        var at = Array.FindIndex(_parts, part => part.Has(site));
        return at < 0 ? 0 : _parts[at].ShareOf(site, _isRepeated ? total : ShareAt(at, total));
    }

    /// <summary>
    /// The sites whose shares make up the whole once. Of parts that repeat each other one counts: that of a given site, else the first that
    /// answers.
    /// </summary>
    public IEnumerable<string> Whole(string site, Func<string, bool> answers)
    {
        if (_site is not null) return [_site];
        if (!_isRepeated || _parts.Length == 0) return _parts.SelectMany(part => part.Whole(site, answers));
        var counted = Array.Find(_parts, part => part.Has(site))
            ?? Array.Find(_parts, part => part.Whole(site, answers).All(answers)) ?? _parts[0];
        return counted.Whole(site, answers);
    }

    private bool Has(string site) => _site == site || Array.Exists(_parts, part => part.Has(site));

    // Somebody has to do it.
    private long WeightAt(int at) => _weight == 0 ? 1 : _parts[at]._weight;

    // The next one always goes to the part that has least for its weight, the first of equals: so a larger total takes nothing from any
    // part. After as many as all weights together, each part has its weight, and it begins anew.
    private long ShareAt(int at, long total)
    {
        var all = _weight == 0 ? _parts.Length : _parts.Sum(static part => part._weight);
        var given = new long[_parts.Length];
        for (var left = total % all; left > 0; left--)
        {
            var least = -1;
            for (var i = 0; i < given.Length; i++)
            {
                if (WeightAt(i) > 0 && (least < 0 || ((2 * given[i]) + 1) * WeightAt(least) < ((2 * given[least]) + 1) * WeightAt(i)))
                    least = i;
            }

            given[least]++;
        }

        return (total / all * WeightAt(at)) + given[at];
    }
}
