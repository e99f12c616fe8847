using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Proto;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread.Items;

/// <summary>
/// Finds a resource that is shown here for a user who may use it and not read it, as with a role for <c>patch</c> or <c>pods/log</c>
/// alone. The request itself goes to this site, and after each 404 to the next. So no site tells more than it tells that user.
/// </summary>
internal sealed class UnreadResources(string site, SiteClient siteClient, IBodyStore bodies)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Bounds.ResponseTimeMaxMs);

    /// <summary>Responds to a request that creates nothing. <paramref name="item"/> is the path of its resource.</summary>
    public async ValueTask RunAsync(PlannedRequest request, TargetSites others, byte[] item)
    {
        var exchange = request.Exchange;
        await using var kept = KeptBodies.Of(exchange, bodies);
        request = request with { Kept = kept };
        using var own = new AskedSite(site, await siteClient.TryAsync(request, site));
        if (own.Status != 404 || !await TryOthersAsync(request, others, item)) await ReadResponder.RelayAsync(own);
    }

    // The read comes first, so that a site that hangs or is away holds the request up no longer than any other user's.
    private async Task<bool> TryOthersAsync(PlannedRequest request, TargetSites others, byte[] item)
    {
        var seen = await ObserveAsync(request, others, item);
        var isUnsure = seen.Missing.Any(static one => one.Status != 403);
        foreach (var candidate in seen.All.Where(static one => one.Has || one.Status == 403))
        {
            if (await TryAsync(request, candidate.Site) is not { } status) return true;
            isUnsure |= status == 403;
        }

        if (!others.Shown!.IsOnePlace && seen.Missing.FirstOrDefault(static one => !one.IsRefusing) is { } away)
        {
            await ReadResponder.RefuseAsync(request.Exchange, SpreadProblems.Away(away.Site, seen.WhoIsMissing()));
            return true;
        }

        if (isUnsure) ReadResponder.Warn(request.Exchange, seen.Warnings(site, "search"));
        return false;
    }

    private async ValueTask<SiteObservations> ObserveAsync(PlannedRequest request, TargetSites others, byte[] item)
    {
        using var asked =
            await AskedSites.AskAsync(siteClient, request, others.NearestFirst(), others.Known, _ => new(item), mayBeNone: true);
        return asked;
    }

    // Null when the client has its response. Otherwise the site has no such resource, or gives the user no role.
    private async Task<int?> TryAsync(PlannedRequest request, string other)
    {
        if (request.Kept?.NotKept is { } lost)
        {
            await ReadResponder.RefuseAsync(request.Exchange, Problems.OfDisk(lost));
            return null;
        }

        using var asked = await SendAsync(request, other);
        switch (asked.ResponseStatus)
        {
            case 404:
                return 404;
            case 403:
                if (await KeepUnlessDeniedAsync(request, asked) is not { } refusal) return 403;
                await ReadResponder.SendAsync(request.Exchange, refusal);
                return null;
            default:
                await ReadResponder.RelayAsync(asked);
                return null;
        }
    }

    // The resource may be a replicant there, whose change must reach all its sites. If it is none, that site's agent says so.
    private async Task<AskedSite> SendAsync(PlannedRequest request, string other)
    {
        if (!RequestPlanner.IsRead(request.Exchange.Request) && !request.Exchange.Request.IsUpgrade)
        {
            request = request with { Edit = OwnVersionsBody.EditFor(other, request.Profile) };
            using var asMember = new AskedSite(other, await siteClient.TryAsync(request with { Replicate = true }, other));
            if (asMember is not { Outcome.Kind: AttemptKind.NotReached, ResponseStatus: 404 }) return asMember.Take();
        }

        return new AskedSite(other, await siteClient.TryAsync(request, other));
    }

    private static async Task<BufferedResponse?> KeepUnlessDeniedAsync(PlannedRequest request, AskedSite asked)
    {
        try
        {
            var refusal = await asked.KeepAsync(Limits);
            return request.Profile.Rules.Writes.LacksRole(Encoding.UTF8.GetString(refusal.Body.Span)) ? null : refusal;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
