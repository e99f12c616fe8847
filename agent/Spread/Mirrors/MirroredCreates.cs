using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// Creates a resource that cannot be divided: 1. at the first of the sites, whose agent carries it out; 2. that agent reads the resource,
/// and sends the others a mirror; 3. the client gets the service's response, with a warning of the sites that have no mirror.
/// </summary>
/// <param name="known">What sites know of each other; null at an agent that does not keep it.</param>
internal sealed class MirroredCreates(string site, SiteClient siteClient, IMesh mesh, Mirroring? known)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Bounds.ResponseTimeMaxMs);

    /// <summary>Answers the request.</summary>
    /// <param name="sites">The sites, in the order of the scope.</param>
    public async ValueTask RunAsync(PlannedRequest request, ImmutableArray<string> sites)
    {
        // 1.
        var exchange = request.Exchange;
        var isOfOther = exchange.Origin.Link is not null;
        var first = isOfOther ? site : sites[0];
        var others = sites.Remove(first);
        var isTold = first == site ? known is not null : mesh.Sites.Any(one => one.Name == first && one.Has(PeerFeature.KnownResources));
        var create = request with { Replicate = first != site && isTold, Edit = OwnVersionsBody.EditFor(first, request.Profile) };
        using var asked = new AskedSite(first, await siteClient.TryAsync(create, first));
        var isMade = asked.Has;
        var mayBeSearch = exchange.Request.Method == HttpMethod.Post && asked.Status is 200 or 404
            && request.Profile.Paths.Match(exchange.Path).Kind != PathKind.Collection;
        if (!isMade || (first != site && isTold))
        {
            if (mayBeSearch && (first == site || !isTold)) Warn(others);
            await ReadResponder.RelayAsync(asked);
            return;
        }

        if (first != site || !MayBeKnown(request))
        {
            Warn(others);
            await ReadResponder.RelayAsync(asked);
            return;
        }

        // 2, 3.
        BufferedResponse answer;
        try
        {
            answer = await asked.KeepAsync(Limits);
        }
        catch (IOException e)
        {
            await ReadResponder.RefuseAsync(exchange, CallProblems.Lost() with { Detail = e.Message });
            return;
        }

        Warn(await TellAsync(request, answer, others));
        await ReadResponder.SendAsync(exchange, answer);

        // Only a profile tells a search from a create, and no other site may get what could be a create.
        void Warn(ImmutableArray<string> unknowing)
        {
            if (unknowing.IsEmpty) return;
            var text = isMade
                ? $"the new resource is only at {first}, and is not visible at {string.Join(" and ", unknowing)}"
                : $"the request went only to {first}";
            if (mayBeSearch)
                text += ". If this POST is a search, the other sites' results are missing: add its path to a profile as a 'collection' "
                    + "with 'visibility': 'none'";
            ReadResponder.Add(exchange, ResponseNote.Warning(site, text));
        }
    }

    private static bool MayBeKnown(in PlannedRequest request) =>
        request.Profile.Paths.Match(request.Exchange.Path).Resource is { Visibility: Visibility.Global } resource
        && !RequestMarks.AnyIn(resource, Encoding.ASCII.GetString(TargetParts.QueryOf(request.Exchange.Target)));

    // A site that is away is told later.
    private async Task<ImmutableArray<string>> TellAsync(PlannedRequest request, BufferedResponse answer, ImmutableArray<string> others)
    {
        var creator = MirrorCreator.Write(request);
        if (known is null || PathOf(request, answer) is not { } path || creator.Length > Bounds.RecordedUserSizeMax) return others;
        var there = others.RemoveAll(other => !mesh.Sites.Any(one => one.Name == other && one.State == SiteState.Up));
        var refusing = creator.IsEmpty ? await FindRefusingAsync(request, there, path) : [];
        var mirror = new Mirror(site, request.Service, path) { Others = others.RemoveRange(refusing), Creator = creator };
        if (!await known.Refresher.LookAsync(siteClient, request, mirror)) return others;
        var isKnown = await Task.WhenAll(there.Select(known.Sender.SendNowAsync));
        refusing = refusing.AddRange(there.Where(other => known.Sender.IsRefused(mirror, other)));
        if (!refusing.IsEmpty)
        {
            var text = $"the new resource is only at {site}, and is not visible at {string.Join(" and ", refusing)}, "
                + "where you may not create it";
            ReadResponder.Add(request.Exchange, ResponseNote.Warning(site, text));
        }

        return [.. there.Where((other, i) => !refusing.Contains(other) && (!isKnown[i] || !known.Sender.MayTell(mirror, other)))];
    }

    // Only the client has its credential, and no harmless request asks for the right to create. A read shows who has no access at all.
    private async Task<ImmutableArray<string>> FindRefusingAsync(PlannedRequest request, ImmutableArray<string> sites, string path)
    {
        var question = new Question(Encoding.ASCII.GetBytes(path)) { TimeMaxMs = Timeouts.NameAskedMs };
        using var asked = await AskedSites.AskAsync(siteClient, request, sites, mesh.Sites, _ => question, mayBeNone: true);
        return sites.RemoveAll(name => !asked.All.Any(one => one.Site == name && (one.Status == 401 || one.IsRefusing)));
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
