using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Makes one list of those of several sites: 1. all are asked at once, and the heads of their responses awaited; 2.
/// <see cref="ListChoice"/> may refuse the request; 3. <see cref="ListOfSites"/> looks at the responses and makes one page of them.
/// </summary>
/// <param name="saved">Is told of the lists, which clients may send back; null where nobody is.</param>
/// <remarks>
/// Heads are awaited for 5 s and the first: when none has come by then, it is a long list and no site is missing. Where this site's own
/// response is there already, nobody is awaited longer.
/// </remarks>
internal sealed class JoinedLists(string site, SiteClient siteClient, IReplicantIndex replicants, SavedLists? saved = null)
{
    /// <summary>Responds to the request, unless none of the sites has a list and there are alternatives.</summary>
    /// <param name="query">The request's query, where it is parsed already.</param>
    public async ValueTask<bool> TryAsync(PlannedRequest request, TargetSites sites, ListQuery? query = null)
    {
        var (exchange, lists) = (request.Exchange, request.Profile.Lists);
        query ??= new ListQuery(TargetOf(exchange, lists), lists);
        var problem = ReadPlaces(sites, query, lists, out var begun);
        var page = ListPage.Of(sites.Names, begun, lists, query);

        // With nobody to ask, the sites that had more have left the scope.
        if (problem is not null || page.Asked.IsEmpty)
        {
            await ReadResponder.RefuseAsync(exchange, problem ?? SpreadProblems.BadContinuation());
            return true;
        }

        var outcome = await JoinAsync(request, sites, query, page);
        if (outcome.Corrected is { } corrected) return await TryAsync(request, sites, corrected);
        if (outcome.ForwardTo is not { } to) return outcome.HasResponded;
        await ReadResponder.ForwardAsync(siteClient, request, to);
        return true;
    }

    // The sites are asked by GET.
    private static string TargetOf(Exchange exchange, ListProfile lists)
    {
        var target = Encoding.UTF8.GetString(exchange.Target);
        if (!RequestPlanner.IsList(exchange.Request)) return target;
        return $"{target}{(target.Contains('?', StringComparison.Ordinal) ? '&' : '?')}{lists.ListQuery}";
    }

    private async ValueTask<ListOutcome> JoinAsync(PlannedRequest request, TargetSites sites, ListQuery query, ListPage page)
    {
        var exchange = request.Exchange;
        using var asking = new ListQuestions(siteClient, request, query);
        using var asked = await AskedSites.AskAsync(
            siteClient, request, page.Asked.Select(place => place.Site), sites.Known, one => asking.For(page.PlaceOf(one)),
            sites.Shown?.Here);
        if (exchange.ClientGone) return ListOutcome.Responded;
        if (RefusalOf(request, sites, query, page, asked) is { } refusal)
        {
            await ReadResponder.RespondAsync(exchange, refusal, asked);
            return ListOutcome.Responded;
        }

        await using var list = new ListOfSites(site, siteClient, replicants, request, sites)
        {
            Query = query,
            Page = page,
            Asked = asked,
            Asking = asking,
            Saved = saved,
        };
        try
        {
            return await list.LookAsync() is { } corrected ? new ListOutcome { Corrected = corrected } : await list.RespondAsync();
        }
        catch (IOException e) when (!exchange.AnswerStarted)
        {
            await ReadResponder.RefuseListAsync(exchange, e);
            return ListOutcome.Responded;
        }
    }

    // With alternatives, sites that have no list refuse nothing.
    private static Reply? RefusalOf(in PlannedRequest request, TargetSites sites, ListQuery query, ListPage page, SiteObservations asked)
    {
        var lists = request.Profile.Lists;
        if (!sites.IsLast && !asked.Having.Any()) return null;
        if (sites.OwnFailureIn(asked) is { } own) return Reply.Relay(own);
        if (ListChoice.ProblemOfPlace(asked, query, lists) is { } problem) return Reply.Refuse(problem);
        var refusing = ListChoice.Refusing(asked, page, lists);
        if (refusing is null && !ListChoice.NeedsMissing(asked, page, query, PartialLists.AreRefused(request.Exchange.Request)))
            return null;
        asked.AddTo(sites.Trail);
        var trail = sites.Trail.ToString();
        return refusing is null ? Reply.SitesMissing(asked, trail) : Reply.Relay(refusing, ResponseNote.Plan(trail));
    }

    // Where each site's list goes on: at its place in a continuation, or as it was at its part of an exact version.
    private static Problem? ReadPlaces(TargetSites sites, ListQuery query, ListProfile lists, out ImmutableArray<ListPlace> places)
    {
        places = [];
        if (Continuation.IsOne(query.From))
            return Continuation.TryRead(query.From, out places) && query.Accepts(places) ? null : SpreadProblems.BadContinuation();
        if (query.From.Length > 0) return lists.Next is { IsMarker: true } ? null : SpreadProblems.BadContinuation();
        if (!query.Version.IsExact) return null;
        var joint = JointVersion.Read(query.Version.Text);
        places = [.. sites.Names.Where(name => joint?.Of(name) is { Shown: Shown.All })
            .Select(name => new ListPlace(name) { Version = joint!.Of(name)!.Value.Number.ToString(CultureInfo.InvariantCulture) })];
        return places.Length == sites.Names.Length
            ? null : SpreadProblems.TooOld("the requested version belongs to a list of other sites");
    }
}
