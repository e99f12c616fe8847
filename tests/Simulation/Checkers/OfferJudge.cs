namespace Cheops.Tests.Simulation.Checkers;

/// <summary>What a client does with an offer.</summary>
public enum OfferAct
{
    /// <summary>Makes it.</summary>
    Make,
    /// <summary>Replaces it.</summary>
    Change,
    /// <summary>Removes it.</summary>
    Remove,
}

/// <summary>A client's request about an offer.</summary>
/// <param name="Id">Its name in the history.</param>
/// <param name="Offer">The offer.</param>
/// <param name="Act">What it does.</param>
/// <param name="Sites">The offer's sites.</param>
/// <param name="Unfit">The sites that have another vendor under the number that it names.</param>
public sealed record OfferDeed(string Id, string Offer, OfferAct Act, IReadOnlyList<string> Sites, IReadOnlyList<string> Unfit)
{
    /// <summary>What the client was told.</summary>
    public Told Told { get; set; }

    /// <summary>Whether it names a revision that is not the current one.</summary>
    public bool IsStale { get; init; }

    /// <summary>Whether all sites could be asked before it was decided.</summary>
    public bool IsAskable { get; init; }
}

/// <summary>
/// The promises about what each site issues for itself: a number names the same vendor wherever an offer is, each site accepts a change
/// whatever its own revision is, and a stale revision changes nothing.
/// </summary>
public sealed class OfferJudge(Allowances allowances)
{
    private readonly List<OfferDeed> _deeds = [];
    private readonly HashSet<(string Site, string Deed)> _done = [];
    private readonly HashSet<(string Site, string Deed)> _reported = [];
    private readonly List<Violation> _seen = [];

    /// <summary>A client sends a request.</summary>
    public void OnAsked(OfferDeed deed) => _deeds.Add(deed);

    /// <summary>A site's service has executed a request; the deed is empty for one of an agent.</summary>
    public void OnDone(string site, string deed) => _done.Add((site, deed));

    /// <summary>A person has found that a deed has failed at a site.</summary>
    public void OnReported(string site, string deed) => _reported.Add((site, deed));

    /// <summary>A site's service has stored an offer, with the vendor that its client meant and the one that it has there.</summary>
    public void OnStored(string site, string offer, string meant, string vendor)
    {
        if (meant != vendor) _seen.Add(new Violation("a number means the same", $"{offer} is of {vendor} at {site}, and not of {meant}"));
    }

    /// <summary>Whether a site's service has executed a deed.</summary>
    public bool IsDone(string site, string deed) => _done.Contains((site, deed));

    /// <summary>What is broken when all has come to rest.</summary>
    public IEnumerable<Violation> Judge()
    {
        foreach (var violation in _seen) yield return violation;
        foreach (var (at, deed) in _deeds.Index())
        {
            var name = $"{deed.Id} on {deed.Offer}";
            var done = string.Join(", ", deed.Sites.Where(site => IsDone(site, deed.Id)));
            if (deed.IsStale && (done.Length > 0 || deed.Told == Told.Accepted))
                yield return new Violation("a stale revision changes nothing", $"{name} is {deed.Told}, and executed at [{done}]");
            else if (deed.Told == Told.Refused && done.Length > 0)
                yield return new Violation("refused means nowhere", $"{name} was refused, and executed at {done}");
            if (deed.Told != Told.Accepted || deed.IsStale) continue;

            if (deed is { IsAskable: true, Unfit: [var unfit, ..] })
                yield return new Violation("asked first", $"{name} was accepted, and {unfit} has another vendor under its number");
            foreach (var site in deed.Sites.Where(site => !IsDone(site, deed.Id) && !MayLack(site, at)))
                yield return new Violation("each site gets its own revision", $"{name} was accepted, and never executed at {site}");
        }
    }

    // A site rightly leaves out what does not fit there, what it has no replica for, and what a later removal undoes.
    private bool MayLack(string site, int at)
    {
        var (deed, earlier) = (_deeds[at], _deeds.Take(at).Where(one => one.Offer == _deeds[at].Offer && one.Told != Told.Refused));
        var last = earlier.LastOrDefault(one => one.Act != OfferAct.Change && HasHappened(one));
        var hasNoReplica = deed.Act != OfferAct.Make && last is not null && IsDone(site, last.Id) == (last.Act == OfferAct.Remove);
        var isRemoved = _deeds.Skip(at + 1).Any(one => one.Offer == deed.Offer && one.Act == OfferAct.Remove && HasHappened(one));
        var isReplaced = _deeds.Skip(at + 1).Any(one => one.Offer == deed.Offer && !one.Unfit.Contains(site) && HasHappened(one));
        return allowances.Excuse(Allowance.Unfit, deed.Id, deed.Unfit.Contains(site) && (isReplaced || _reported.Contains((site, deed.Id))))
            || allowances.Excuse(Allowance.NoReplica, deed.Id, hasNoReplica)
            || allowances.Excuse(Allowance.RemovedLater, deed.Id, isRemoved);
    }

    private bool HasHappened(OfferDeed deed) => deed.Told == Told.Accepted || deed.Sites.Any(site => IsDone(site, deed.Id));
}
