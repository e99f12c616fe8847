using Cheops.Agent.Calls;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto;

namespace Cheops.Agent.Spread;

/// <summary>One site's list while it streams by: looked into, and else left as it is.</summary>
/// <param name="Merger">Knows what came of it so far.</param>
/// <param name="Body">The list.</param>
internal sealed record OneList(ListMerger Merger, MergedBody Body)
{
    /// <summary>Looks at the beginning of the response to a call.</summary>
    /// <exception cref="IOException">It broke off.</exception>
    public static Task<ListSurvey> SurveyAsync(in PlannedRequest request, string site, Call call) => ListSurvey.OfAsync(
        new ListPlace(site), HeldBody.Of(call), request.Profile.Lists, request.Profile.Paths.Match(request.Exchange.Path).Resource,
        new ListSigns(request.Profile, request.Exchange.Path), Bounds.ListFrameSizeMax);

    /// <summary>Opens a response. Reading it throws an <see cref="IOException"/> if it is no list.</summary>
    /// <param name="request">The request.</param>
    /// <param name="survey">The response.</param>
    /// <param name="sitesOf">Says what each element is to tell of its sites; null to tell nothing.</param>
    /// <param name="whole">Gives elements as they are shown; null to show them as they are.</param>
    /// <param name="isMarked">Whether elements are wrapped with what they tell (<see cref="ReplicaMarks"/>).</param>
    public static OneList Open(
        in PlannedRequest request, ListSurvey survey, SitesOfAsync? sitesOf, WholeElements? whole = null, bool isMarked = false)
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
                Whole = whole is null ? null : whole.AskAsync,
            });
        return new OneList(merger, new MergedBody(merger, static _ => ""));
    }
}
