using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Sends a POST that changes nothing to the nearest site that has its path. If the response has an array, as that of a search does, all
/// sites get the request, and the results are given only if they are all that is found.
/// </summary>
internal sealed class PostSearches(string site, SiteClient siteClient, IBodyStore bodies)
{
    private static readonly string[] SearchWords = ["search", "query", "find", "range", "list", "lookup", "filter", "scan"];

    /// <summary>Responds to the request.</summary>
    public async ValueTask RunAsync(PlannedRequest request, TargetSites sites)
    {
        var exchange = request.Exchange;
        await using var body = KeptBodies.Of(exchange, bodies);
        using var asked = new AskedSites([], sites.Known);
        AskedSite? noSearch;
        ListSurvey? results;
        try
        {
            (noSearch, results) = await SearchAsync(request with { Kept = body }, sites, asked);
            if (results is not null && asked.Missing.Any() && (asked.Throttling is not null || PartialLists.AreRefused(exchange.Request)))
                throw new PageRefusedException(asked.WhoIsMissing(), asked.Throttling?.Status ?? 0);
        }
        catch (IOException e)
        {
            await ReadResponder.RefuseListAsync(exchange, e);
            return;
        }

        if (noSearch is null) ReadResponder.Warn(exchange, asked.Warnings(site, "search"));
        if (results is null) await ReadResponder.RespondAsync(exchange, Reply.Relay(noSearch ?? asked.WhyNone()), asked);
        else await ReadResponder.StreamAsync(exchange, results.Body.HeadersToPass(), results.Body);
    }

    // Gives a site whose response is no result of a search, or the results; neither where no site has the path.
    private async ValueTask<(AskedSite? NoSearch, ListSurvey? Results)> SearchAsync(
        PlannedRequest request, TargetSites sites, AskedSites asked)
    {
        ListSurvey? results = null;
        foreach (var name in sites.NearestFirst())
        {
            if (request.Kept?.NotKept is { } lost) throw new IOException(lost.Message);
            var one = asked.Add(new AskedSite(name, await siteClient.TryAsync(request, name)));
            if (one.HasNone || (one.IsMissing && asked.All.Length > 1)) continue;
            if (results is null && (one.Status != 200 || !MayBeJson(one.Call.Answer))) return (one, null);
            results = AllThatIsFound(results, await SurveyAsync(request, one));
            if (!IsList(results) && !IsNamedLikeSearch(request.Exchange.Path)) break;
        }

        return (null, results);
    }

    private static bool IsList(ListSurvey survey) => survey.Verdict is ListVerdict.List or ListVerdict.Unclear;

    // Some services leave an empty array out, and a response without one may as well be that of a login.
    public static bool IsNamedLikeSearch(ReadOnlySpan<byte> path) =>
        ListSigns.Plain(Encoding.ASCII.GetString(path).TrimEnd('/').Split('/')[^1]) is var name
        && Array.Exists(SearchWords, word => name.Contains(word, StringComparison.Ordinal));

    private static ListSurvey AllThatIsFound(ListSurvey? before, ListSurvey next)
    {
        if (before is null || (!MayHaveFound(before) && next is { Count: > 0, HasOnlyNames: false }
            && (next.Name == before.Name || !IsList(before))))
        {
            return next;
        }

        if (!MayHaveFound(next) || next.IsSameAs(before)) return before;
        throw new NotJoinedException(
            $"{before.Place.Site} and {next.Place.Site} return different results, and only the lists of a GET are joined. "
            + "Name one site in the scope");

        // The elements of a nested list are not counted.
        static bool MayHaveFound(ListSurvey survey) => survey is { Count: > 0 } or { Verdict: ListVerdict.Unclear, Name.Length: 0 };
    }

    // The results of a search need not stand where the profile says that lists have their elements.
    private static Task<ListSurvey> SurveyAsync(in PlannedRequest request, AskedSite asked) =>
        OneList.SurveyAsync(request with { Profile = request.Profile with { Lists = ListProfile.Conventions } }, asked);

    // Some services call JSON text unless the client asks for it by name.
    private static bool MayBeJson(ResponseHead head) => head.TryGet(KnownField.ContentType, out var type)
        && (head.Value(type).IndexOf("json"u8) >= 0 || head.Value(type).StartsWith("text/plain"u8));
}
