using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Spread.Lists;

/// <summary>Decides from the heads of the sites' responses whether a page of a joined list can be made. Pure.</summary>
internal static class ListChoice
{
    /// <summary>The problem where a site cannot go on from the place that the client names; null for none.</summary>
    public static Problem? ProblemOfPlace(SiteObservations sites, ListQuery query, ListProfile lists)
    {
        // The site's list does not go on where it was left: clients begin anew.
        if (lists.Events is not null && sites.All.FirstOrDefault(static one => one.Status == 410) is { } expired)
            return SpreadProblems.TooOld($"{expired.Site} no longer has the version at which this list began");

        // A site that does not know another site's marker has elements all the same.
        return query is { MarkedId.Length: > 0, HasPlaces: false } && sites.Having.Any()
            && sites.All.FirstOrDefault(static one => one.Status is 400 or 404) is { } stranger
            ? SpreadProblems.OfList(NextUrl.UnknownMarker(stranger.Site))
            : null;
    }

    /// <summary>
    /// The site whose refusal the client gets, as a client of that site would; null for none. A site that asks for a pause has its list.
    /// So has one whose last element that was shown is gone, so that nothing can come after it.
    /// </summary>
    public static SiteObservation? Refusing(SiteObservations sites, ListPage page, ListProfile lists) => sites.Throttling
        ?? sites.All.FirstOrDefault(
            one => lists.Next is { IsMarker: true } && one.Status is 400 or 404 && page.PlaceOf(one.Site).From.Length > 0);

    /// <summary>
    /// Whether the page cannot do without a site that is missing. A list that was begun would lack its middle, and so would the other
    /// sites' replicas that were left to that site. A client that names a version would take the missing elements for deleted.
    /// </summary>
    public static bool NeedsMissing(SiteObservations sites, ListPage page, ListQuery query, bool refusesPartial) =>
        sites.Missing.Any(one => refusesPartial || query.Version.IsSpecific || one.Site == page.Leading
            || page.PlaceOf(one.Site) is { HasBegun: true } or { Version.Length: > 0 });

    /// <summary>The warning for joined responses that differ in a further array; null for none. A table's columns are fitted.</summary>
    public static string? WarningOfOtherArrays(ListSurvey[] joined, ListProfile lists)
    {
        var names = joined.SelectMany(static survey => survey.OtherArrays.Keys).Where(name => name != lists.Table?.Columns)
            .Except(lists.OfOneSite.Select(static field => field.Text));
        return names.FirstOrDefault(Differs) is { } other
            ? $"only '{joined[0].Name}' is joined: '{other}' differs between the sites and shows only one site's elements. "
                + $"Name one site in the scope to read it, or put \"lists\": {{\"ofOneSite\": [\"{other}\"]}} into a profile"
            : null;

        // A long response may have the array after what was read of it.
        bool Differs(string name) => joined.Select(survey => survey.OtherArrays.GetValueOrDefault(name, survey.IsComplete ? "[]" : ""))
            .Where(static array => array.Length > 0).Distinct().Count() > 1;
    }

    /// <summary>Why responses of which not all are lists cannot be given as the nearest site's; null when they can.</summary>
    public static Problem? ProblemOfUnjoined(ListSurvey[] surveys, ListSurvey nearest)
    {
        var (list, other) = (Find(ListVerdict.List), Find(ListVerdict.One));
        if (list is not null && other is not null)
            return SpreadProblems.Broken($"{list.Place.Site} responded with a list, but {other.Place.Site} did not");
        if ((Find(ListVerdict.Unclear) is not { } unclear) || surveys.All(survey => survey == nearest || survey.IsSameAs(nearest)))
            return null;
        var advice = unclear.Candidate.Length == 0 ? "" : ", or add the path to a profile as a 'collection' with "
            + $"\"lists\": {{\"elements\": \"{unclear.Candidate}\"}}, or as an 'item'";
        return SpreadProblems.NotJoined(
            $"the sites' responses differ, and the response from {unclear.Place.Site} cannot be joined: {unclear.Why}. "
            + $"Name one site in the scope{advice}");

        ListSurvey? Find(ListVerdict verdict) => surveys.FirstOrDefault(survey => survey.Verdict == verdict);
    }
}
