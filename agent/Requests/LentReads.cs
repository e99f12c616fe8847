using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;

namespace Cheops.Agent.Requests;

/// <summary>
/// Carries out a read of something that another site gave for a thing here, such as the image of a server that is resized or shown:
/// 1. here; 2. where it is not found, at the site that gave it, as whoever asks. Whatever goes wrong there, the reader gets the answer of
/// the instance here, with which it can go on.
/// </summary>
/// <param name="users">Tells for whom another site is to act.</param>
/// <param name="lending">Knows the site.</param>
internal sealed class LentReads(SiteClient siteClient, UserFinder users, Lending lending) : ICollaboration
{
    /// <summary>Whether a request is such a read.</summary>
    public bool Concern(in PlannedRequest request) => lending.LenderOf(request) is not null;

    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var call = await FindAsync(request, ((SitePlan)plan).Site);
        await call.AnswerClientAsync();
    }

    private async ValueTask<Call> FindAsync(PlannedRequest request, string here)
    {
        using var local = new OwnedCall(await siteClient.TryAsync(request, here));
        return local.Status == 404 ? await TryLenderAsync(request) ?? local.Take() : local.Take();
    }

    private async ValueTask<Call?> TryLenderAsync(PlannedRequest request)
    {
        if (lending.LenderOf(request) is not { } site) return null;
        var (user, problem) = await users.FindAsync(request.Exchange, request.Profile, new SitePlan(site, IsLocal: false));
        if (problem is not null || request.Exchange.ClientGone) return null;
        using var lent = new OwnedCall(await siteClient.TryAsync(request with { User = user ?? request.User }, site));
        return lent.Status is >= 200 and < 400 ? lent.Take() : null;
    }
}
