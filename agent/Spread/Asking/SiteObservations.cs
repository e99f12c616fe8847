using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Support;

namespace Cheops.Agent.Spread.Asking;

/// <summary>The observations of several sites that were asked the same, and what follows from them. Pure.</summary>
/// <param name="all">The observations, in the order in which the sites were named.</param>
/// <param name="known">What the mesh knows of the sites.</param>
internal class SiteObservations(ImmutableArray<SiteObservation> all, ImmutableArray<SiteStatus> known)
{
    private const int WarningsMax = 8;

    /// <summary>The observations, in the order in which the sites were named.</summary>
    public ImmutableArray<SiteObservation> All { get; protected set; } = all;

    /// <summary>The sites that have what was asked for.</summary>
    public IEnumerable<SiteObservation> Having => All.Where(static site => site.Has);

    /// <summary>The sites of which nobody knows what they have.</summary>
    public IEnumerable<SiteObservation> Missing => All.Where(static site => site.IsMissing);

    /// <summary>A site that asks the client to slow down; null for none. The client gets its response, and asks again.</summary>
    public SiteObservation? Throttling => Nearest(static site => site.Status == 429);

    /// <summary>The site that responds where one of <paramref name="among"/> is enough: this one, else the nearest.</summary>
    public SiteObservation? Nearest(Func<SiteObservation, bool> among) =>
        known.SelfFirst(All.Where(among), static site => site.Site).FirstOrDefault();

    /// <summary>
    /// The site whose response says why none has what was asked for. One that refuses the user may have it, so that comes before a 404.
    /// </summary>
    public SiteObservation WhyNone()
    {
        var nearest = Nearest(static site => site.HasResponse) ?? All[0];
        return Throttling ?? (nearest is { IsMissing: true, Status: > 0 } ? nearest : null)
            ?? Nearest(static site => site.Status == 403) ?? Nearest(static site => site.HasNone) ?? nearest;
    }

    /// <summary>Notes each site's outcome for <c>Cheops-Plan</c>.</summary>
    public void AddTo(PlanTrail trail)
    {
        foreach (var site in All) trail.Add(new SitePlan(site.Site, IsLocal: false), site.Outcome);
    }

    /// <summary>Which sites are missing and why, for a person.</summary>
    public string WhoIsMissing() => string.Join("; ", Missing.Select(site => $"{site.Site}: {WhyMissing(site)}"));

    /// <summary>The values of the <c>Warning</c> headers that name the missing sites.</summary>
    /// <param name="here">The site that warns.</param>
    /// <param name="from">What they are missing from, such as <c>list</c>.</param>
    public IEnumerable<string> Warnings(string here, string from)
    {
        foreach (var missing in Missing.Take(WarningsMax))
            yield return WarningHeader.Of(here, $"{missing.Site} is missing from this {from}: {WhyMissing(missing)}");
        if (Missing.Skip(WarningsMax).Count() is > 0 and var more)
            yield return WarningHeader.Of(here, $"{more} more sites are missing from this {from}");
    }

    /// <summary>Whether a missing site is up and has been reached, and neither has responded nor refuses the user.</summary>
    public bool IsSilent(SiteObservation site) => known.Named(site.Site) is { } status && Nearness.IsThere(status)
        && (site.IsLate || site.Status is 408 or 429 or >= 500 || (site.Status == 0 && site.Outcome.Kind == AttemptKind.Lost));

    /// <summary>Why a site is missing, and since when, for a person.</summary>
    public string WhyMissing(SiteObservation site)
    {
        var invariant = CultureInfo.InvariantCulture;
        var why = site switch
        {
            { IsLate: true } => $"it did not answer within {Timeouts.ListHeadsMs / 1000} s",
            { Status: 401 } => $"its service answers 401; if each site issues its own tokens, see {StandIn.Variable} there",
            { Status: > 0 } => string.Create(invariant, $"its service answers {site.Status}"),
            { ResponseStatus: 403 } => WhyNotAllowed(site.Site),
            { HasResponse: true } =>
                string.Create(invariant, $"its service was not reached there (its agent answers {site.ResponseStatus})"),
            { Problem: { Detail.Length: > 0 } problem } => problem.Detail,
            _ => "it did not answer",
        };
        return known.Named(site.Site) is { State: SiteState.Down, HeardAt: { } heard }
            ? string.Create(invariant, $"{why}; last heard from at {heard.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC")
            : why;
    }

    private string WhyNotAllowed(string site) => known.Named(site) is { UserServices.Length: > 0 }
        ? $"{StandIn.Variable} or {Grant.Variable} there does not allow it; the scope {site} tells why"
        : $"{Grant.Variable} there does not allow it";
}
