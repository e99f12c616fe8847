using Cheops.Proto;

namespace Cheops.Agent.Membership.State;

/// <summary>
/// Which members keep a link with each other. The first ones all do. Beyond, sites that can be reached stand in a square in the order in
/// which they joined, <see cref="CellSize"/> in each cell, and whoever is in a row or a column is linked with all of it: some 3·√n links.
/// So any two sites that are not linked have at least two neighbours in common, mostly four, through which they reach each other. A
/// newcomer changes no link between others in the square; when a site goes, a later one takes its place. Sites that are near each other are
/// linked, too (<see cref="NearChoice"/>). All sites come to the same from the same catalog.
/// </summary>
/// <remarks>A site that fills a gap in the square writes that place into its entry. Guests still spread out as the square grows.</remarks>
internal sealed class Neighbourhood
{
    /// <summary>For how many near sites that ask for it a site keeps a lasting link.</summary>
    internal const int NearGuestsMax = 16;

    private const int CellSize = 2;

    private readonly Catalog _catalog;
    private readonly int _first;
    private readonly SiteEntry? _lastOfFirst;
    private readonly Dictionary<string, int> _places = new(StringComparer.Ordinal);
    private readonly HashSet<long> _near = [];

    /// <summary>The neighbourhood of a catalog's members.</summary>
    /// <param name="catalog">The members.</param>
    /// <param name="first">How many of them, the first that joined, are all linked with each other; the same at all sites.</param>
    public Neighbourhood(Catalog catalog, int first = Bounds.SitesAllLinkedMax)
    {
        (_catalog, _first) = (catalog, first);
        var members = catalog.Members.ToArray();
        Array.Sort(members, Compare);
        _lastOfFirst = members.Length > first ? members[first - 1] : null;

        // Each that can be reached has a place: the one that it claims, else one that is free.
        var reached = Array.FindAll(members, one => one.IsReached && !catalog.IsContested(one));
        var later = new List<SiteEntry>();
        var isTaken = new bool[reached.Length];
        foreach (var one in reached)
        {
            if (ClaimOf(one) is var number && number < isTaken.Length && !isTaken[number])
            {
                isTaken[number] = true;
                _places[one.Key] = (int)number;
            }
            else
            {
                later.Add(one);
            }
        }

        var left = Enumerable.Range(0, isTaken.Length).Where(place => !isTaken[place]).ToList();
        foreach (var one in later)
        {
            // Each prefers others, so that few change their places when one comes or goes.
            var at = BestOf(left, one);
            _places[one.Key] = left[at];
            left.RemoveAt(at);
        }

        var guests = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (var one in members.Where(static one => one.HasNear))
        {
            foreach (var mark in NearChoice.MarksIn(one.Facts.Near))
            {
                if ((guests[mark] = guests.GetValueOrDefault(mark) + 1) <= NearGuestsMax) _near.Add(PairOf(NearChoice.MarkOf(one), mark));
            }
        }
    }

    /// <summary>What a member is to tell as its <see cref="SiteFacts.Place"/>, so that it stays where it is when others come.</summary>
    public int PlaceOf(SiteEntry one) =>
        _lastOfFirst is not null && _places.TryGetValue(one.Key, out var place) && place != ClaimOf(one) ? place + 1 : one.Place;

    /// <summary>That of another catalog; this one when it is the same.</summary>
    public Neighbourhood Of(Catalog catalog) => ReferenceEquals(catalog, _catalog) ? this : new Neighbourhood(catalog, _first);

    /// <summary>Whether two members keep a link with each other.</summary>
    public bool AreLinked(SiteEntry one, SiteEntry other)
    {
        if (one.Key == other.Key || (!one.IsReached && !other.IsReached)) return false;
        if (_lastOfFirst is null || (Compare(one, _lastOfFirst) <= 0 && Compare(other, _lastOfFirst) <= 0)) return true;
        var (here, there) = (CellOf(one), CellOf(other));
        return here.Row == there.Row || here.Column == there.Column
            || (_near.Count > 0 && _near.Contains(PairOf(NearChoice.MarkOf(one), NearChoice.MarkOf(other))));
    }

    private static long PairOf(string one, string other) =>
        Convert.ToInt64(string.CompareOrdinal(one, other) < 0 ? one + other : other + one, 16);

    // Who cannot be reached has no place, and is a guest at one: it is linked with all that are reached in its row and its column.
    private (int Row, int Column) CellOf(SiteEntry one)
    {
        if (!_places.TryGetValue(one.Key, out var place))
        {
            var number = NumberOf(one);
            while (number >= Math.Max(1, _places.Count)) number -= 1L << (63 - (int)long.LeadingZeroCount(number));
            place = (int)number;
        }

        // A square grows by a row and a column at a time, from both ends in turn; nobody in it moves.
        var cell = place / CellSize;
        var edge = (int)Math.Sqrt(cell);
        var along = cell - (edge * edge);
        return along % 2 == 0 ? (edge, along / 2) : (along / 2, edge);
    }

    private static long ClaimOf(SiteEntry one) => one.Place > 0 ? one.Place - 1 : NumberOf(one);

    private static long NumberOf(SiteEntry one) => Math.Max(0, one.Joined - 1);

    private static int Compare(SiteEntry one, SiteEntry other) =>
        one.Joined != other.Joined ? one.Joined.CompareTo(other.Joined) : string.CompareOrdinal(one.Key, other.Key);

    private static int BestOf(List<int> places, SiteEntry one)
    {
        var seed = 14695981039346656037UL;
        foreach (var digit in one.Key) seed = (seed ^ digit) * 1099511628211;
        var (best, most) = (0, 0UL);
        for (var at = 0; at < places.Count; at++)
        {
            var mixed = (seed ^ (ulong)places[at]) * 0x9E3779B97F4A7C15;
            mixed = (mixed ^ (mixed >> 32)) * 0xD6E8FEB86659FD93;
            if (mixed >= most) (best, most) = (at, mixed);
        }

        return best;
    }
}
