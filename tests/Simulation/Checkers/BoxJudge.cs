namespace Cheops.Tests.Simulation.Checkers;

/// <summary>What a client does with a box.</summary>
public enum BoxAct
{
    /// <summary>Makes it.</summary>
    Make,
    /// <summary>Makes one that one of the sites refuses.</summary>
    MakeUnwanted,
    /// <summary>Changes it.</summary>
    Change,
    /// <summary>Removes it.</summary>
    Remove,
}

/// <summary>A client asks for something at several sites.</summary>
/// <param name="Id">Its name in the history.</param>
/// <param name="Box">The box.</param>
/// <param name="Act">What.</param>
/// <param name="Sites">Where.</param>
/// <param name="RefusedBy">The sites that refuse it for good: they do not want it, or do not know the user.</param>
public sealed record BoxDeed(string Id, string Box, BoxAct Act, IReadOnlyList<string> Sites, IReadOnlyList<string> RefusedBy)
{
    /// <summary>What the client was told.</summary>
    public Told Told { get; set; }

    /// <summary>Whether all sites could be asked before it was decided.</summary>
    public bool IsAskable { get; init; }
}

/// <summary>A service has done something with a box.</summary>
/// <param name="At">When.</param>
/// <param name="Site">Where.</param>
/// <param name="Deed">By whose wish.</param>
/// <param name="IsTrial">Whether it was only asked whether it would.</param>
/// <param name="IsOfSite">Whether the box is one that the site's own people have made, and nobody has given away.</param>
/// <param name="EndsAt">When the service is done with it.</param>
public sealed record BoxDone(long At, string Site, string Deed, bool IsTrial, bool IsOfSite, long EndsAt);

/// <summary>
/// The promises to people who have things of their own at a site: what has a replica's name is not the replica, what is only tried changes
/// nothing, nobody gets more than a site gives them, and what a service finishes later is neither told too early nor lost.
/// </summary>
public sealed class BoxJudge(Allowances allowances)
{
    private readonly Dictionary<string, BoxDeed> _deeds = new(StringComparer.Ordinal);
    private readonly List<string> _order = [];
    private readonly List<BoxDone> _done = [];
    private readonly HashSet<(string Site, string Box)> _meddled = [];

    /// <summary>A client asks.</summary>
    public void OnAsked(BoxDeed deed)
    {
        _deeds.Add(deed.Id, deed);
        _order.Add(deed.Id);
    }

    /// <summary>A client is told what became of it.</summary>
    public void OnTold(string deed, Told told) => _deeds[deed].Told = told;

    /// <summary>A service has done something.</summary>
    public void OnDone(BoxDone done) => _done.Add(done);

    /// <summary>Somebody at a site has put a box of the site's own where a replica is, or would be.</summary>
    public void OnMeddled(string site, string box) => _meddled.Add((site, box));

    /// <summary>The deed of that name; null for none.</summary>
    public BoxDeed? Find(string deed) => _deeds.GetValueOrDefault(deed);

    /// <summary>Whether a site's service has done what a deed asks for.</summary>
    public bool IsDone(string site, string deed) => _done.Any(one => one.Site == site && one.Deed == deed);

    /// <summary>What is wrong with telling at a moment that a deed is applied at a site; null for nothing.</summary>
    public string? JudgeApplied(string site, string deed, long now)
    {
        if (Find(deed) is not { Act: not BoxAct.Remove } asked) return null;
        if (_done.LastOrDefault(one => one.Site == site && one.Deed == deed) is not { } done)
            return $"{deed} is told as applied at {site}, whose service has not begun it";
        return done.EndsAt <= now || IsMeddled(site, asked) || allowances.Excuse(Allowance.BeingRemoved, deed, RemovalsAfter(asked).Any())
            ? null
            : $"{deed} is told as applied at {site}, whose service has not finished it";
    }

    /// <summary>What is broken when all has come to rest.</summary>
    public IEnumerable<Violation> Judge()
    {
        foreach (var done in _done)
        {
            if (done.IsOfSite)
                yield return new Violation("what others have is let be", $"{NameOf(done)} has changed what {done.Site} has of its own");
            if (done.IsTrial)
                yield return new Violation(
                    "a trial changes nothing", $"{NameOf(done)} was to be tried at {done.Site}, and was carried out");
            if (Find(done.Deed) is not { } deed) continue;
            if (deed.RefusedBy.Contains(done.Site))
                yield return new Violation(
                    "nobody gets more than a site gives", $"{NameOf(done)} was carried out at {done.Site}, which refuses it");
            if (deed.Told == Told.Refused)
                yield return new Violation("refused means nowhere", $"{NameOf(done)} was refused, and carried out at {done.Site}");
        }

        foreach (var deed in _order.Select(id => _deeds[id]).Where(deed => deed.Told == Told.Accepted))
        {
            if (deed.IsAskable && deed.RefusedBy.Count > 0)
                yield return new Violation(
                    "asked first", $"{deed.Id} on {deed.Box} was accepted, and {string.Join(", ", deed.RefusedBy)} would have refused it");
            var lacking = deed.Sites.Except(deed.RefusedBy).Where(site => deed.Act != BoxAct.Remove && !IsDone(site, deed.Id));
            foreach (var site in lacking.Where(site => !IsMeddled(site, deed) && !HasNoReplica(site, deed) && !IsRemovedAfter(deed)))
                yield return new Violation(
                    "nothing sent too early is lost", $"{deed.Id} on {deed.Box} was accepted, and never carried out at {site}");
        }
    }

    private string NameOf(BoxDone done) =>
        done.Deed.Length == 0 ? "an agent" : Find(done.Deed) is { } deed ? $"{deed.Id} on {deed.Box}" : done.Deed;

    private bool IsMeddled(string site, BoxDeed deed) => allowances.Excuse(Allowance.Meddled, deed.Id, _meddled.Contains((site, deed.Box)));

    // The site has refused this box's create, or it still has an earlier box of that name, whose removal it has refused.
    private bool HasNoReplica(string site, BoxDeed deed)
    {
        var earlier = _order.TakeWhile(id => id != deed.Id).Select(id => _deeds[id]).Where(one => one.Box == deed.Box).ToList();
        var create = earlier.Append(deed).LastOrDefault(one => one is { Act: BoxAct.Make or BoxAct.MakeUnwanted, Told: Told.Accepted });
        var isInTheWay = earlier.Exists(one => one is { Act: BoxAct.Remove, Told: not Told.Refused } && one.RefusedBy.Contains(site));
        return allowances.Excuse(Allowance.NoReplica, deed.Id, isInTheWay || create?.RefusedBy.Contains(site) == true);
    }

    // Whoever removes something does not wait for what it was to become.
    private bool IsRemovedAfter(BoxDeed deed) => allowances.Excuse(Allowance.RemovedLater, deed.Id, RemovalsAfter(deed)
        .Any(removal => removal.Told == Told.Accepted || removal.Sites.Any(site => IsDone(site, removal.Id))));

    private IEnumerable<BoxDeed> RemovalsAfter(BoxDeed deed) => _order.SkipWhile(id => id != deed.Id).Select(id => _deeds[id])
        .Where(later => later is { Act: BoxAct.Remove, Told: not Told.Refused } && later.Box == deed.Box);
}
