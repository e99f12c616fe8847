using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Known;

/// <summary>
/// Makes what cannot be divided between sites: 1. at the first of them, whose agent carries it out; 2. that looks at what was made, and tells the others;
/// 3. the client gets the service's answer, with who does not know of it.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="mesh">The sites.</param>
/// <param name="known">What sites know of each other; null at an agent that does not keep it.</param>
internal sealed class MadeAtFirst(string site, SiteClient siteClient, IMesh mesh, KnownParts? known)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Bounds.ResponseTimeMaxMs);

    /// <summary>Answers the request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="sites">The sites, in the order of the scope.</param>
    public async ValueTask RunAsync(PlannedRequest request, ImmutableArray<string> sites)
    {
        // 1.
        var exchange = request.Exchange;
        var added = exchange.ResponseEdits.Added;
        var isOfOther = exchange.Origin.Link is not null;
        var first = isOfOther ? site : sites[0];
        var others = sites.Remove(first);
        var isTold = first == site ? known is not null : mesh.Sites.Any(one => one.Name == first && one.Has(PeerFeature.KnownResources));
        var call = await siteClient.TryAsync(request with { Replicate = first != site && isTold, Edit = OwnVersionsBody.EditFor(first, request.Profile) }, first);
        var isMade = call is { HasAnswer: true, Outcome: { Kind: Planning.AttemptKind.Answered, Status: >= 200 and < 300 } };
        var mayBeSearch = exchange.Request.Method == HttpMethod.Post && call is { HasAnswer: true, Outcome.Status: 200 or 404 }
            && request.Profile.Paths.Match(exchange.Path).Kind != PathKind.Collection;
        if (!isMade || (first != site && isTold))
        {
            if (mayBeSearch && (first == site || !isTold)) Warn(others);
            await call.AnswerClientAsync();
            return;
        }

        if (first != site || !MayBeKnown(request))
        {
            Warn(others);
            await call.AnswerClientAsync();
            return;
        }

        // 2, 3.
        BufferedResponse answer;
        try
        {
            answer = await call.KeepAnswerAsync(Limits);
        }
        catch (IOException e)
        {
            await exchange.RespondAsync(CallProblems.Lost() with { Detail = e.Message });
            return;
        }

        Warn(await TellAsync(request, answer, others));
        await exchange.RespondAsync(answer);

        // Only a profile tells a search from a create, and no other site may get what could be a create.
        void Warn(ImmutableArray<string> unknowing)
        {
            if (unknowing.IsEmpty) return;
            var text = isMade ? $"this is at {first} alone, and not known at {string.Join(" and ", unknowing)}" : $"only {first} was asked";
            if (mayBeSearch)
                text += ". If this POST is a search, the other sites' results are missing: give a profile its path as a 'collection' "
                    + "with 'visibility': 'none'";
            added.Add("Warning"u8, WarningHeader.Of(site, text));
        }
    }

    private static bool MayBeKnown(in PlannedRequest request) =>
        request.Profile.Paths.Match(request.Exchange.Path).Resource is { Visibility: Visibility.Global } resource
        && !RequestMarks.AnyIn(resource, Encoding.ASCII.GetString(TargetParts.QueryOf(request.Exchange.Target)));

    // Who is away is told later.
    private async Task<ImmutableArray<string>> TellAsync(PlannedRequest request, BufferedResponse answer, ImmutableArray<string> others)
    {
        var maker = KnownMaker.Write(request);
        if (PathOf(request, answer) is not { } path || maker.Length > Bounds.RecordedUserSizeMax) return others;
        var there = others.RemoveAll(other => !mesh.Sites.Any(one => one.Name == other && one.State == SiteState.Up));
        var refusing = maker.IsEmpty ? await FindRefusingAsync(request, there, path) : [];
        var thing = new KnownThing(site, request.Service, path) { Others = others.RemoveRange(refusing), Maker = maker };
        if (!await known!.Looks.LookAsync(siteClient, request, thing)) return others;
        var isKnown = await Task.WhenAll(there.Select(known.Sender.SendNowAsync));
        refusing = refusing.AddRange(there.Where(other => known.Sender.IsRefused(thing, other)));
        if (!refusing.IsEmpty)
        {
            var text = $"this is at {site} alone, and not known at {string.Join(" and ", refusing)}, where you may not create it";
            request.Exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(site, text));
        }

        return [.. there.Where((other, i) => !refusing.Contains(other) && (!isKnown[i] || !known.Sender.MayTell(thing, other)))];
    }

    // Only the client has its credential, and no harmless request asks for the right to create. A read shows who has no access at all.
    private async Task<ImmutableArray<string>> FindRefusingAsync(PlannedRequest request, ImmutableArray<string> sites, string path)
    {
        var question = new Question(Encoding.ASCII.GetBytes(path)) { TimeMaxMs = Timeouts.NameAskedMs };
        var asked = await AskedSites.AskAsync(siteClient, request, sites, mesh.Sites, _ => question, mayBeNone: true);
        asked.Release();
        return sites.RemoveAll(name => !asked.All.Any(one => one.Site == name && one.Status is 401 or 403));
    }

    private static string? PathOf(in PlannedRequest request, BufferedResponse answer)
    {
        var path = request.Exchange.Path.TrimEnd((byte)'/');
        var match = request.Profile.Paths.Match(path);
        if (match.Kind == PathKind.Item) return Encoding.ASCII.GetString(path);
        var body = new BodyIdReader(match.Resource!);
        body.Feed(answer.Body.Span);
        var id = CreatedId.Find(request.Profile, path, Encoding.ASCII.GetBytes(answer.Header("Location")), body)?.Id;
        var aboveItem = ResourcePaths.AboveItem(match, []) ?? Encoding.ASCII.GetString(path);
        return id is { Length: > 0 } ? $"{aboveItem}/{Uri.EscapeDataString(id)}" : null;
    }
}
