using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread;

/// <summary>
/// Finds a resource that is shown here for a user who may use it and not read it, as with a role for <c>patch</c> or <c>pods/log</c>
/// alone. The request itself goes to this site, and after each 404 to the next. So no site tells more than it tells that user.
/// </summary>
internal sealed class UnreadResources(string site, SiteClient siteClient, IBodyStore bodies)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Bounds.ResponseTimeMaxMs);

    /// <summary>Responds to a request that creates nothing. <paramref name="item"/> is the path of its resource.</summary>
    public async ValueTask RunAsync(PlannedRequest request, SitesAsked others, byte[] item)
    {
        var exchange = request.Exchange;
        await using var kept = exchange.Request.Framing == BodyFraming.None ? null : new ReplayableBody(exchange.Body, bodies);
        request = request with { Kept = kept };
        var own = await siteClient.TryAsync(request, site);
        if (own is { HasAnswer: true, Outcome.Status: 404 } && await TryOthersAsync(request, others, item)) own.Release();
        else await own.AnswerClientAsync();
    }

    // The read comes first, so that a site that hangs or is away holds the request up no longer than any other user's.
    private async Task<bool> TryOthersAsync(PlannedRequest request, SitesAsked others, byte[] item)
    {
        var asked = await AskedSites.AskAsync(siteClient, request, others.NearestFirst(), others.Known, _ => new(item), mayBeNone: true);
        var candidates = asked.All.RemoveAll(static one => !one.Has && one.Status != 403);
        string[] warnings = [.. asked.Warnings(site, "search")];
        var isUnsure = asked.Missing.Any(static one => one.Status != 403);
        var away = asked.Missing.FirstOrDefault(static one => !one.IsRefusing);
        var problem = away is null || others.Shown!.IsOnePlace ? null : SpreadProblems.Away(away.Site, asked.WhoIsMissing());
        asked.Release();
        foreach (var candidate in candidates)
        {
            if (await TryAsync(request, candidate.Site) is not { } status) return true;
            isUnsure |= status == 403;
        }

        if (problem is not null) await request.Exchange.RespondAsync(problem);
        else if (isUnsure) Array.ForEach(warnings, warning => request.Exchange.ResponseEdits.Added.Add("Warning"u8, warning));
        return problem is not null;
    }

    // Null when the client has its response. Otherwise the site has no such resource, or gives the user no role.
    private async Task<int?> TryAsync(PlannedRequest request, string other)
    {
        if (request.Kept?.NotKept is { } lost)
        {
            await request.Exchange.RespondAsync(Problems.OfDisk(lost));
            return null;
        }

        var call = await SendAsync(request, other);
        switch (call.HasAnswer ? call.Answer.Status : 0)
        {
            case 404:
                call.Release();
                return 404;
            case 403:
                if (await KeepUnlessDeniedAsync(request, call) is not { } refusal) return 403;
                await request.Exchange.RespondAsync(refusal);
                return null;
            default:
                await call.AnswerClientAsync();
                return null;
        }
    }

    // The resource may be a replicant there, whose change must reach all its sites. If it is none, that site's agent says so.
    private async Task<Call> SendAsync(PlannedRequest request, string other)
    {
        if (RequestPlanner.IsRead(request.Exchange.Request) || request.Exchange.Request.IsUpgrade)
            return await siteClient.TryAsync(request, other);
        request = request with { Edit = OwnVersionsBody.EditFor(other, request.Profile) };
        var call = await siteClient.TryAsync(request with { Replicate = true }, other);
        if (call is not { HasAnswer: true, Outcome.Kind: AttemptKind.NotReached, Answer.Status: 404 }) return call;
        call.Release();
        return await siteClient.TryAsync(request, other);
    }

    private static async Task<BufferedResponse?> KeepUnlessDeniedAsync(PlannedRequest request, Call call)
    {
        try
        {
            var refusal = await call.KeepAnswerAsync(Limits);
            return request.Profile.Rules.Writes.LacksRole(Encoding.UTF8.GetString(refusal.Body.Span)) ? null : refusal;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
