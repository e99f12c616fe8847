using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Reads of several sites whose responses are not joined. One resource is the nearest site's. What may be a list is given only if it is
/// all that the sites have: one site's part never passes for the complete list.
/// </summary>
/// <param name="bodies">Keeps a request's body for several sites.</param>
/// <param name="lists">Joins what turns out to be a list.</param>
internal sealed class UnjoinedReads(string site, SiteClient siteClient, IBodyStore bodies, JoinedLists lists)
{
    /// <summary>
    /// Sends the request itself to one site after the other, nearest first. Responds unless none has it and there are alternatives.
    /// </summary>
    public async Task<bool> TryAsync(PlannedRequest request, TargetSites sites)
    {
        var exchange = request.Exchange;
        await using var own = request.Kept is null ? KeptBodies.Of(exchange, bodies) : null;
        var body = request.Kept ?? own;
        var mayList = MayList(exchange.Request);
        using (var asked = new AskedSites([], sites.Known))
        {
            foreach (var name in sites.NearestFirst())
            {
                var one = asked.Add(new AskedSite(name, await siteClient.TryAsync(request with { Kept = body }, name)));
                if (exchange.ClientGone || body?.NotKept is not null || (one.Has && !mayList)) break;
            }

            if (!CountsList(exchange.Request, sites, asked))
            {
                asked.AddTo(sites.Trail);
                if (exchange.ClientGone || (!sites.IsLast && !asked.Having.Any())) return exchange.ClientGone;
                ReadResponder.ReplacePlan(exchange, sites.Trail);
                await (mayList ? GiveIfCompleteAsync(exchange, sites, asked, body) : GiveAsync(exchange, asked));
                return true;
            }
        }

        return await lists.TryAsync(request, sites);
    }

    // A read with a body, or with a method other than GET, may list resources, as WebDAV's do.
    private static bool MayList(RequestHead head) => (RequestPlanner.IsQuery(head) || RequestPlanner.HasQueryInBody(head))
        && !(head.TryGet("depth"u8, out var depth) && head.Value(depth).SequenceEqual("0"u8) && IsOfProperties(head));

    private static bool IsOfProperties(RequestHead head) => head.MethodBytes.SequenceEqual("PROPFIND"u8);

    // The client counts a list by HEAD, and the response has only one site's total.
    private static bool CountsList(RequestHead head, TargetSites sites, AskedSites asked) =>
        head.Method == HttpMethod.Head && sites.Names.Length > 1 && asked.Having.FirstOrDefault() is { } counting
        && PageNumbers.TotalIn(BufferedResponse.HeadersOf(asked[counting].Call.Answer).Span) is not null;

    private ValueTask GiveAsync(Exchange exchange, AskedSites asked) => ReadResponder.RespondAsync(
        exchange,
        asked.Having.FirstOrDefault() is { } having
            ? Reply.Relay(having)
            : Reply.Relay(asked.WhyNone(), ResponseNote.OfMissing(asked, site, "search")),
        asked);

    private ValueTask GiveIfCompleteAsync(Exchange exchange, TargetSites sites, AskedSites asked, ReplayableBody? body)
    {
        var count = asked.Having.Count();
        if (count == 0) return GiveAsync(exchange, asked);
        if (asked.Throttling is { } throttling) return ReadResponder.RespondAsync(exchange, Reply.Relay(throttling), asked);
        if (asked.All.Length < sites.Names.Length || (asked.Missing.Any() && PartialLists.AreRefused(exchange.Request)))
        {
            var problem = SpreadProblems.SitesMissing(body?.NotKept?.Message ?? asked.WhoIsMissing(), sites.Trail.ToString());
            return ReadResponder.RespondAsync(exchange, Reply.Refuse(problem), asked);
        }

        ReadResponder.Warn(exchange, asked.Warnings(site, "search"));
        return count == 1 ? GiveAsync(exchange, asked) : CompareAsync(exchange, asked);
    }

    private static async ValueTask CompareAsync(Exchange exchange, AskedSites asked)
    {
        var method = Encoding.ASCII.GetString(exchange.Request.MethodBytes);
        var problem = SpreadProblems.NotJoined(
            $"{string.Join(" and ", asked.Having.Select(static one => one.Site))} respond to this {method} differently, and only "
            + "the JSON of a GET without a body is joined. Name one site in the scope");
        BufferedResponse? first = null;
        var (areSame, areSingle) = (true, IsOfProperties(exchange.Request));
        try
        {
            foreach (var one in asked.Each.Where(static one => one.Has))
            {
                var body = HeldBody.Of(one.Call);
                await body.FillAsync(Bounds.SummedAnswerSizeMax);
                first ??= new BufferedResponse(one.Status, body.Headers, body.Held);
                areSame &= body.HasEnded && body.Held.Span.SequenceEqual(first.Body.Span);

                // WebDAV has one element 'response' for each resource, the one that was asked for among them.
                areSingle &= body.HasEnded && body.Held.Span.Count("response>"u8) is 1 or 2 && body.Held.Span.Count("href>"u8) > 0;
            }
        }
        catch (IOException e)
        {
            (problem, areSame, areSingle) = (SpreadProblems.Broken(e.Message), false, false);
        }

        await (areSame || areSingle ? ReadResponder.SendAsync(exchange, first!) : ReadResponder.RefuseAsync(exchange, problem));
    }
}
