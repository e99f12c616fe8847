using Cheops.Agent.Calls;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;

namespace Cheops.Agent.Spread;

/// <summary>One site's list while it streams by: looked into, and else left as it is.</summary>
/// <param name="Merger">Knows what came of it so far.</param>
/// <param name="Body">The list.</param>
internal sealed record OneList(ListMerger Merger, MergedBody Body)
{
    /// <summary>Opens the answer to a call.</summary>
    /// <param name="request">The request.</param>
    /// <param name="site">The site that has answered.</param>
    /// <param name="call">The call.</param>
    /// <param name="sitesOf">Says what each element is to tell of its sites; null to tell nothing.</param>
    /// <param name="whole">Gives elements as they are shown; null to show them as they are.</param>
    public static OneList Open(in PlannedRequest request, string site, Call call, SitesOfAsync? sitesOf, WholeElements? whole = null)
    {
        var lists = request.Profile.Lists with { Next = null, Sort = null, OfOneSite = [], Counts = [], Events = null };
        if (lists.Table is { } table) lists = lists with { Table = table with { SiteColumn = "" } };
        var merger = new ListMerger(
            [new SiteList(new ListPlace(site), new TimedBody(call), lists, request.Profile.Paths.Match(request.Exchange.Path).Resource, mayBeCut: false)],
            new MergeRules
            {
                Lists = lists,
                SiteField = sitesOf is null ? null : request.Profile.SiteField,
                Query = new ListQuery("/", lists),
                Follow = _ => throw new IOException("the list has ended"),
                SitesOf = sitesOf ?? (static list => new(list.Site)),
                Whole = whole is null ? null : whole.AskAsync,
            });
        return new OneList(merger, new MergedBody(merger, static _ => ""));
    }
}
