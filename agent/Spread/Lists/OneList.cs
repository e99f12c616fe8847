using Cheops.Agent.Calls;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Lists;

/// <summary>One site's list while it streams by: looked into, and else left as it is.</summary>
/// <param name="Merger">Knows what came of it so far.</param>
/// <param name="Body">The list.</param>
internal sealed record OneList(ListMerger Merger, MergedBody Body)
{
    /// <summary>Looks at the beginning of a site's response.</summary>
    /// <exception cref="IOException">It broke off.</exception>
    public static Task<ListSurvey> SurveyAsync(in PlannedRequest request, AskedSite site) => ListSurvey.OfAsync(
        new ListPlace(site.Site), HeldBody.Of(site.Call), request.Profile.Lists,
        request.Profile.Paths.Match(request.Exchange.Path).Resource, new ListSigns(request.Profile, request.Exchange.ResourcePath),
        Bounds.ListFrameSizeMax);

    /// <summary>Opens a response. Reading it throws an <see cref="IOException"/> if it is no list.</summary>
    /// <param name="sitesOf">Says what each element is to tell of its sites; null to tell nothing.</param>
    /// <param name="aggregate">Gives elements as they are shown; null to show them as they are.</param>
    /// <param name="isMarked">Whether elements are wrapped with what they tell (<see cref="ReplicaMarks"/>).</param>
    public static OneList Open(
        in PlannedRequest request, ListSurvey survey, SitesOfAsync? sitesOf, AggregateElements? aggregate = null, bool isMarked = false)
    {
        var lists = survey.Fit(request.Profile.Lists) with { Next = null, Sort = null, OfOneSite = [], Counts = [], Events = null };
        if (lists.Table is { } table) lists = lists with { Table = table with { SiteColumn = "" } };
        var merger = new ListMerger(
            [new SiteList(survey.Place, survey.Body, lists, request.Profile.Paths.Match(request.Exchange.Path).Resource, mayBeCut: false)],
            new MergeRules
            {
                Lists = lists,
                SiteField = sitesOf is null ? null : request.Profile.SiteField,
                IsMarked = isMarked,
                Query = new ListQuery("/", lists),
                Follow = _ => throw new IOException("the list has ended"),
                SitesOf = sitesOf ?? (static list => new(list.Site)),
                Aggregate = aggregate is null ? null : aggregate.AskAsync,
            });
        return new OneList(merger, new MergedBody(merger, static _ => ""));
    }
}
