using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>
/// Reads of several sites whose responses are not joined. One resource is the nearest site's. What may be a list is given only if it is
/// all that the sites have: one site's part is never shown as the whole.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="bodies">Keeps a request's body for several sites.</param>
/// <param name="lists">Joins what turns out to be a list.</param>
internal sealed class UnjoinedReads(string site, SiteClient siteClient, IBodyStore bodies, JoinedLists lists)
{
    /// <summary>A request's body, kept for several sites; null when it has none.</summary>
    public ReplayableBody? KeptBodyOf(Exchange exchange) =>
        exchange.Request.Framing == BodyFraming.None ? null : new ReplayableBody(exchange.Body, bodies);

    /// <summary>Whether a read with a method other than GET may list resources, as WebDAV's do.</summary>
    public static bool MayList(RequestHead head) =>
        RequestPlanner.IsQuery(head)
            && !(head.TryGet("depth"u8, out var depth) && head.Value(depth).SequenceEqual("0"u8) && IsOfProperties(head));

    /// <summary>
    /// Why the responses to a GET, of which not all are lists, cannot be given as the nearest site's; null when they can.
    /// </summary>
    public static Problem? Refusal(ListSurvey[] surveys, ListSurvey nearest)
    {
        var (list, other) = (Find(ListVerdict.List), Find(ListVerdict.One));
        if (list is not null && other is not null)
            return SpreadProblems.Broken($"{list.Place.Site} has a list, and {other.Place.Site} something else");
        if ((Find(ListVerdict.Unclear) is not { } unclear) || surveys.All(survey => survey == nearest || survey.IsSameAs(nearest)))
            return null;
        var advice = unclear.Name.Length == 0 ? "" : $", or give a profile the path as a 'collection' with \"lists\": {{\"elements\": "
            + $"\"{unclear.Name}\"}}, or as an 'item'";
        return SpreadProblems.NotJoined(
            $"the sites' responses differ, and {unclear.Place.Site}'s cannot be joined: {unclear.Why}. "
            + $"Name one site in the scope{advice}");

        ListSurvey? Find(ListVerdict verdict) => surveys.FirstOrDefault(survey => survey.Verdict == verdict);
    }

    /// <summary>
    /// Sends the request itself to one site after the other, nearest first, unless none has it and there are alternatives.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="sites">The sites.</param>
    public async Task<bool> TryAsync(PlannedRequest request, SitesAsked sites)
    {
        var exchange = request.Exchange;
        await using var own = request.Kept is null ? KeptBodyOf(exchange) : null;
        var body = request.Kept ?? own;
        var mayList = MayList(exchange.Request);
        var tried = new List<AskedSite>();
        foreach (var name in sites.NearestFirst())
        {
            tried.Add(new AskedSite(name, await siteClient.TryAsync(request with { Kept = body }, name)));
            if (exchange.ClientGone || body?.NotKept is not null || (tried[^1].Has && !mayList)) break;
        }

        var asked = new AskedSites([.. tried], sites.Known);
        var have = tried.FindAll(static one => one.Has);
        if (have is [var counting] && exchange.Request.Method == HttpMethod.Head && sites.Names.Length > 1
            && PageNumbers.TotalIn(BufferedResponse.HeadersOf(counting.Call.Answer).Span) is not null)
        {
            // The client counts a list, and this is one site's total.
            asked.Release();
            return await lists.TryAsync(request, sites);
        }

        asked.AddTo(sites.Trail);
        if (exchange.ClientGone || (have.Count == 0 && !sites.IsLast))
        {
            asked.Release();
            return exchange.ClientGone;
        }

        exchange.ClearEditsButWarnings();
        exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, sites.Trail.ToString());
        var chosen = mayList || have.Count == 0 ? asked.Throttling : null;
        var isPart = chosen is null && mayList && have.Count > 0;
        if (isPart && (tried.Count < sites.Names.Length || (asked.Missing.Any() && PartialLists.AreRefused(exchange.Request))))
        {
            var problem = SpreadProblems.NotWhole(body?.NotKept?.Message ?? asked.WhoIsMissing(), sites.Trail.ToString());
            asked.Release();
            await exchange.RespondAsync(problem);
            return true;
        }

        foreach (var warning in isPart || have.Count == 0 ? asked.Warnings(site, "search") : [])
            exchange.ResponseEdits.Added.Add("Warning"u8, warning);
        if (isPart && have.Count > 1)
        {
            await CompareAsync(exchange, asked, have);
            return true;
        }

        chosen ??= have.FirstOrDefault() ?? asked.WhyNone();
        asked.Release(but: chosen);
        await chosen.Call.AnswerClientAsync();
        return true;
    }

    /// <summary>
    /// Sends a POST that changes nothing to the nearest site that has its path. If the response has an array, as that of a search does,
    /// all sites get the request, and the results are given only if they are all that is found.
    /// </summary>
    public async Task SearchAsync(PlannedRequest request, SitesAsked sites)
    {
        var exchange = request.Exchange;
        await using var body = KeptBodyOf(exchange);
        var tried = new List<AskedSite>();
        AskedSite? plain = null;
        ListSurvey? given = null;
        IOException? failure = null;
        try
        {
            foreach (var name in sites.NearestFirst())
            {
                if (body?.NotKept is { } lost) throw new IOException(lost.Message);
                var one = new AskedSite(name, await siteClient.TryAsync(request with { Kept = body }, name));
                tried.Add(one);
                if (one.HasNone || (one.IsMissing && tried.Count > 1)) continue;
                if (given is null && (one.Status != 200 || !MayBeJson(one.Call.Answer))) plain = one;
                else given = AllThatIsFound(given, await SurveyAsync(request, one));
                if (given is not { Verdict: ListVerdict.List or ListVerdict.Unclear }) break;
            }
        }
        catch (IOException e)
        {
            failure = e;
        }

        var asked = new AskedSites([.. tried], sites.Known);
        if (given is not null && asked.Missing.Any() && (asked.Throttling is not null || PartialLists.AreRefused(exchange.Request)))
            failure ??= new PageRefusedException(asked.WhoIsMissing(), asked.Throttling?.Status ?? 0);
        foreach (var warning in plain is null && failure is null ? asked.Warnings(site, "search") : [])
            exchange.ResponseEdits.Added.Add("Warning"u8, warning);
        plain ??= given is null && failure is null ? asked.WhyNone() : null;
        try
        {
            if (failure is not null) await exchange.RespondAsync(SpreadProblems.OfList(failure));
            else if (given is not null) await exchange.RespondAsync(200, new FieldLines().AddEncoded(given.Body.Headers.Span), given.Body);
        }
        finally
        {
            asked.Release(but: plain);
        }

        if (plain is not null) await plain.Call.AnswerClientAsync();
    }

    private static ListSurvey AllThatIsFound(ListSurvey? before, ListSurvey next)
    {
        if (before is null || (!MayHaveFound(before) && next is { Count: > 0, HasOnlyNames: false } && next.Name == before.Name))
            return next;
        if (!MayHaveFound(next) || next.IsSameAs(before)) return before;
        throw new NotJoinedException(
            $"{before.Place.Site} and {next.Place.Site} find different things, and only the lists of a GET are joined. "
            + "Name one site in the scope");

        // The elements of a nested list are not counted.
        static bool MayHaveFound(ListSurvey survey) => survey is { Count: > 0 } or { Verdict: ListVerdict.Unclear, Name.Length: 0 };
    }

    // What a search finds need not stand where the profile says that lists have their elements.
    private static Task<ListSurvey> SurveyAsync(in PlannedRequest request, AskedSite asked) =>
        OneList.SurveyAsync(request with { Profile = request.Profile with { Lists = ListProfile.Conventions } }, asked.Site, asked.Call);

    // Some services call JSON text unless the client asks for it by name.
    private static bool MayBeJson(ResponseHead head) => head.TryGet(KnownField.ContentType, out var type)
        && (head.Value(type).IndexOf("json"u8) >= 0 || head.Value(type).StartsWith("text/plain"u8));

    private static bool IsOfProperties(RequestHead head) => head.MethodBytes.SequenceEqual("PROPFIND"u8);

    private static async Task CompareAsync(Exchange exchange, AskedSites asked, List<AskedSite> have)
    {
        var method = Encoding.ASCII.GetString(exchange.Request.MethodBytes);
        var problem = SpreadProblems.NotJoined(
            $"{string.Join(" and ", have.Select(static one => one.Site))} respond to this {method} differently, and only "
            + "the JSON of a GET is joined. Name one site in the scope");
        BufferedResponse? first = null;
        var (areSame, areSingle) = (true, IsOfProperties(exchange.Request));
        try
        {
            foreach (var one in have)
            {
                var body = HeldBody.Of(one.Call);
                await body.FillAsync(Bounds.SummedAnswerSizeMax);
                first ??= new BufferedResponse(one.Call.Answer.Status, body.Headers, body.Held);
                areSame &= body.HasEnded && body.Held.Span.SequenceEqual(first.Body.Span);

                // WebDAV has one element 'response' for each resource, the one that was asked for among them.
                areSingle &= body.HasEnded && body.Held.Span.Count("response>"u8) is 1 or 2 && body.Held.Span.Count("href>"u8) > 0;
            }
        }
        catch (IOException e)
        {
            (problem, areSame, areSingle) = (SpreadProblems.Broken(e.Message), false, false);
        }

        asked.Release();
        if (areSame || areSingle) await exchange.RespondAsync(first!);
        else await exchange.RespondAsync(problem);
    }
}
