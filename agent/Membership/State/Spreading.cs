using Cheops.Proto;

namespace Cheops.Agent.Membership.State;

/// <summary>What a member is to be told now.</summary>
/// <param name="Site">The member.</param>
/// <param name="News">What it may not know.</param>
/// <param name="Compares">Whether all that both know is compared.</param>
internal sealed record ToldNow(string Site, Catalog News, bool Compares);

/// <summary>
/// Whom a site tells what of the others, and when. News go to a few members at once, each of which tells as many: so thousands know within
/// seconds, and each is told a few times. What is missed so is found by comparing with one member now and then, and when members come up.
/// </summary>
/// <param name="chance">A number below another one.</param>
internal sealed class Spreading(Func<int, int> chance)
{
    /// <summary>Bytes of news that are told unasked; with more, members compare what they know.</summary>
    private const int NewsSizeMax = 64 * 1024;

    /// <summary>How long a site that one member compares with takes part in no other comparison, after each message.</summary>
    private const int NewsTurnMs = 1_000;

    /// <summary>How many members are told of news at once: each tells as many, so that thousands know within seconds.</summary>
    private const int NewsToldMax = 4;

    /// <summary>How often a site compares what it knows with another one, while nothing happens.</summary>
    internal const int NewsCompareMs = 5_000;

    private readonly HashSet<string> _met = [];
    private readonly Lock _gate = new();
    private string _partner = "";
    private long _partnerAt;
    private Catalog? _told;
    private long _toldAt;
    private long _comparedAt;

    /// <summary>Whether news wait to be told soon.</summary>
    public bool Waits { get; private set; }

    /// <summary>Has a site compared with anew that did not answer.</summary>
    public void Forget(string site) => _met.Remove(site);

    /// <summary>
    /// Whether this site takes part when a member compares with it: with one at a time, else all neighbours would tell a newcomer the same.
    /// Also while another thread asks.
    /// </summary>
    public bool TakesPart(string site, long now)
    {
        lock (_gate)
        {
            if (_partner != site && now - _partnerAt is >= 0 and < NewsTurnMs) return false;
            (_partner, _partnerAt) = (site, now);
            return true;
        }
    }

    /// <summary>What is to be told now.</summary>
    /// <param name="known">What this site knows.</param>
    /// <param name="near">The members that can be told: they are up, and not being told already.</param>
    /// <param name="up">All members that are up.</param>
    /// <param name="now">The time, in milliseconds.</param>
    /// <param name="isAlike">Whether a member is known to know the same, so that comparing with it would tell nothing.</param>
    public IReadOnlyList<ToldNow> Next(
        Catalog known, IReadOnlyList<string> near, IReadOnlyCollection<string> up, long now, Func<string, bool>? isAlike = null)
    {
        _told ??= known;
        _met.IntersectWith(up);
        Waits = near.Count > 0 && !ReferenceEquals(known, _told);
        if (near.Count == 0) return [];

        // Who has been away compares with one of those that it finds, and these with it.
        var told = near.Where(site => !_met.Contains(site)).Take(1).Select(site => new ToldNow(site, Catalog.Empty, true)).ToList();
        _met.UnionWith(near);
        if (Waits && now - _toldAt is < 0 or >= Bounds.NewsPauseMs)
        {
            // So much is no news, but what this site has just learned from another one.
            var news = known.Since(_told).Part(static _ => true, NewsSizeMax, out var isCut);
            (_told, _toldAt, Waits) = (known, now, false);
            if (isCut || !news.IsEmpty) Add(told, near, NewsToldMax, isCut ? Catalog.Empty : news, isCut);
        }

        if (now - _comparedAt is < 0 or >= NewsCompareMs)
        {
            _comparedAt = now;
            Add(told, [.. near.Where(site => isAlike?.Invoke(site) != true)], 1, Catalog.Empty, compares: true);
        }

        return told;
    }

    private void Add(List<ToldNow> told, IReadOnlyList<string> near, int count, Catalog news, bool compares)
    {
        // Some by chance, none twice.
        var all = near.ToArray();
        for (var at = 0; at < Math.Min(count, all.Length); at++)
        {
            var other = at + chance(all.Length - at);
            (all[at], all[other]) = (all[other], all[at]);
            var before = told.FindIndex(one => one.Site == all[at]);
            var one = new ToldNow(all[at], news, compares);
            if (before < 0) told.Add(one);
            else told[before] = one with { News = news.IsEmpty ? told[before].News : news, Compares = compares || told[before].Compares };
        }
    }
}
