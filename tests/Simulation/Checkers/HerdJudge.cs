namespace Cheops.Tests.Simulation.Checkers;

/// <summary>What a client does with a herd.</summary>
public enum HerdAct
{
    /// <summary>Makes it, with so many heads at all of its sites together.</summary>
    Make,
    /// <summary>Says how many heads there are to be.</summary>
    Scale,
    /// <summary>Marks it, whatever it has.</summary>
    Mark,
    /// <summary>Replaces it: heads and mark.</summary>
    Replace,
    /// <summary>Removes it.</summary>
    Remove,
}

/// <summary>A client asks for something that concerns a whole herd.</summary>
/// <param name="Id">Its name in the history, and the mark that it leaves.</param>
/// <param name="Act">What.</param>
/// <param name="Heads">How many heads there are to be, where it says so.</param>
public sealed record HerdDeed(string Id, HerdAct Act, long Heads)
{
    /// <summary>What the client was told.</summary>
    public Told Told { get; set; }

    /// <summary>Whether it says how many heads there are to be.</summary>
    public bool Counts => Act is HerdAct.Make or HerdAct.Scale or HerdAct.Replace;

    /// <summary>Whether it leaves a mark.</summary>
    public bool Marks => Act is HerdAct.Make or HerdAct.Mark or HerdAct.Replace;
}

/// <summary>What a site has of a herd.</summary>
public sealed record HerdShare(string Site, long Heads, string Mark);

/// <summary>A site and its weight.</summary>
public sealed record Weighed(string Site, long Weight);

/// <summary>
/// The promises about one thing of which several sites have shares: they add up to what its clients were told, they are as the weights say,
/// all other changes reach all of them, and no other site has any of it.
/// </summary>
/// <param name="herd">Its name.</param>
/// <param name="sites">Its sites, in the order of the scope.</param>
/// <param name="isDivided">Whether each site has a share; else each has all of it.</param>
public sealed class HerdJudge(string herd, IEnumerable<string> sites, bool isDivided = true)
{
    private readonly List<HerdDeed> _deeds = [];

    // What is surely so first, then what may be instead, since nobody was told what became of it.
    private readonly List<Weighed[]> _weights = [[.. sites.Select(site => new Weighed(site, 1))]];
    private readonly Weighed[] _first = [.. sites.Select(site => new Weighed(site, 1))];
    private string? _moving;
    private bool _hasMoved;

    /// <summary>Counts what it lets pass.</summary>
    public Allowances Allowances { get; init; } = new();

    /// <summary>The sites where it is, as far as people were told.</summary>
    public IEnumerable<string> Sites => _weights[0].Select(one => one.Site);

    /// <summary>Whether it is there as far as its client can know.</summary>
    public bool IsThere =>
        _deeds.LastOrDefault(deed => deed is { Act: HerdAct.Make, Told: Told.Accepted } or { Act: HerdAct.Remove, Told: not Told.Refused })
        is { Act: HerdAct.Make };

    private HerdDeed? LastMadeOrRemoved =>
        _deeds.LastOrDefault(deed => deed is { Act: HerdAct.Make or HerdAct.Remove, Told: Told.Accepted });

    /// <summary>A client asks for something.</summary>
    public void OnAsked(HerdDeed deed) => _deeds.Add(deed);

    /// <summary>
    /// A client is told what became of it. What is made anew is as at first, also where nobody was told: else there is none.
    /// </summary>
    public void OnTold(HerdDeed deed, Told told)
    {
        var isAnew = LastMadeOrRemoved is { Act: HerdAct.Remove };
        deed.Told = told;
        if (deed.Act != HerdAct.Make || told == Told.Refused || (told == Told.Nothing && !isAnew)) return;
        _weights.Clear();
        _weights.Add(_first);
        (_moving, _hasMoved) = (null, false);
    }

    /// <summary>An operator sets weights. Who is not among them gets nothing.</summary>
    /// <param name="weights">The weights.</param>
    /// <param name="isSure">Whether it was told as done; else it may be, or come to be.</param>
    public void OnWeights(IReadOnlyCollection<Weighed> weights, bool isSure)
    {
        Weighed[] all = [.. weights, .. Sites.Where(site => weights.All(one => one.Site != site)).Select(site => new Weighed(site, 0))];
        if (isSure) _weights[0] = all;
        else _weights.Add(all);
    }

    /// <summary>Whether it has another site, whatever becomes of what operators have begun.</summary>
    public bool StaysWithout(string site) => Sites.Any(one => one != site && one != _moving);

    /// <summary>An operator begins to add a site, or to remove one; until it is told where it is, nobody knows.</summary>
    public void OnMoving(string site) => _moving = site;

    /// <summary>An operator is told where it is now. Who has come has the weight 1.</summary>
    public void OnMoved(IReadOnlyCollection<string> to)
    {
        (_moving, _hasMoved) = (null, true);
        var before = _weights.ToArray();
        _weights.Clear();
        foreach (var weights in before)
        {
            _weights.Add(For(weights, to));

            // Where those that are left had nothing it is divided evenly, in a while: another site that comes before that has all.
            if (Left(weights, to) is var left && left.All(one => one.Weight == 0)) _weights.Add(left);
        }
    }

    /// <summary>What is broken when all has come to rest.</summary>
    /// <param name="shares">What sites have of it.</param>
    /// <param name="lost">Sites that are gone for good.</param>
    public IEnumerable<Violation> Judge(IReadOnlyCollection<HerdShare> shares, IReadOnlySet<string> lost)
    {
        string[] sites = [.. Sites.Where(site => !lost.Contains(site))];
        var told = $"{herd} is "
            + (shares.Count == 0 ? "nowhere" : string.Join(", ", shares.Select(one => $"{one.Heads} ({one.Mark}) at {one.Site}")));
        if (shares.Select(one => one.Site).Except(sites).Where(site => !IsMoving(site)).ToArray() is { Length: > 0 } others)
            yield return new Violation("nothing outside the scope", $"{told}; {string.Join(" and ", others)} should have nothing of it");
        if (shares.Count == 0)
        {
            if (IsThere) yield return new Violation("shares are at all sites", $"{told}, and was never removed");
            yield break;
        }

        if (LastMadeOrRemoved is not { Act: HerdAct.Make } && !_deeds.Any(deed => deed is { Act: HerdAct.Make, Told: Told.Nothing }))
            yield return new Violation("what is removed is gone", told);
        if (sites.Except(shares.Select(one => one.Site)).Where(site => !IsMoving(site)).ToArray() is { Length: > 0 } without)
            yield return new Violation("shares are at all sites", $"{told}; {string.Join(" and ", without)} should have some");
        var marks = Possible(deed => deed.Marks).Select(deed => deed.Id).ToArray();
        if (shares.Select(one => one.Mark).Distinct().Count() > 1 || !marks.Contains(shares.First().Mark))
            yield return new Violation("a change reaches all shares", $"{told}; {string.Join(" or ", marks)} was the last to mark it");

        var totals = Possible(deed => deed.Counts).Select(deed => deed.Heads).Distinct().ToArray();
        if (isDivided
            ? !totals.Contains(shares.Sum(one => one.Heads))
            : shares.Any(one => one.Heads != shares.First().Heads) || !totals.Contains(shares.First().Heads))
            yield return new Violation(
                isDivided ? "shares add up" : "all have the same", $"{told}; there should be {string.Join(" or ", totals)}");
        else if (isDivided && !_weights.Any(weights => Fit(For(weights, sites), shares, isOrdered: !_hasMoved)) && !IsMoving(_moving))
            yield return new Violation("weights hold",
                $"{told}; the weights are {string.Join(", ", For(_weights[0], sites).Select(one => $"{one.Site}={one.Weight}"))}");
    }

    private bool IsMoving(string? site) => Allowances.Excuse(Allowance.MoveInDoubt, $"{herd} {site}", site is not null && site == _moving);

    // What was told last, and whatever nobody was told of.
    private IEnumerable<HerdDeed> Possible(Func<HerdDeed, bool> has)
    {
        var last = _deeds.LastOrDefault(deed => has(deed) && deed.Told == Told.Accepted);
        return _deeds.Where(deed => has(deed) && (deed == last || deed.Told == Told.Nothing));
    }

    private static Weighed[] For(Weighed[] weights, IReadOnlyCollection<string> to)
    {
        var left = Left(weights, to);
        return left.Any(one => one.Weight > 0) ? left : [.. left.Select(one => one with { Weight = 1 })];
    }

    private static Weighed[] Left(Weighed[] weights, IReadOnlyCollection<string> to) =>
        [.. weights.Where(one => to.Contains(one.Site)),
            .. to.Where(site => weights.All(one => one.Site != site)).Select(site => new Weighed(site, 1))];

    // As even as it goes: nobody has a round more than the others, and of equals the first have one more; who they are when sites have come
    // and gone, nobody is told.
    private static bool Fit(Weighed[] weights, IReadOnlyCollection<HerdShare> shares, bool isOrdered)
    {
        var heads = weights.Select(one => shares.FirstOrDefault(share => share.Site == one.Site)?.Heads ?? 0).ToArray();
        var rounds = heads.Sum() / weights.Sum(one => one.Weight);
        for (var i = 0; i < weights.Length; i++)
        {
            if (heads[i] < rounds * weights[i].Weight || heads[i] > (rounds + 1) * weights[i].Weight) return false;
            for (var later = i + 1; later < weights.Length; later++)
            {
                if (weights[later].Weight == weights[i].Weight
                    && (isOrdered ? heads[i] - heads[later] : Math.Abs(heads[i] - heads[later])) is not (0 or 1))
                    return false;
            }
        }

        return true;
    }
}
