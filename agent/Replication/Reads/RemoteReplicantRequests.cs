using System.Runtime.CompilerServices;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Reads;

/// <summary>
/// Lets a request without a scope reach a replicant that only other sites have. The request goes to this site's service first. A 404
/// there has certainly changed nothing, and the nearest site that has the replicant then gets the request.
/// </summary>
/// <remarks>
/// The path must name one resource of a kind that may be shared, by an id that no other site's service can have chosen for another. Lists,
/// upgrades and actions that are never replicated stay here. The other site executes the request on its replicant, or not at all. A
/// request that came over a link asks no further site, so nothing loops.
/// <para>
/// Whatever fails before that site has taken the request, the client gets this site's 404 unchanged. The 404 also stands when more than
/// <see cref="Bounds.BodyMemorySizeMax"/> of the body was read. A larger body goes on only if it is unread (<c>Expect: 100-continue</c>).
/// And it stands for a user whom that site does not let see the resource.
/// </para>
/// </remarks>
internal sealed class RemoteReplicantRequests(
    SiteClient siteClient, ICollaboration oneSite, RemoteReplicantLocator locator, IBodyStore bodies, UserFinder users) : ICollaboration
{
    /// <inheritdoc/>
    public ValueTask RunAsync(PlannedRequest request, Plan plan) =>
        MayNameReplicant(request) ? RunAsync(request, ((SitePlan)plan).Site) : oneSite.RunAsync(request, plan);

    // The path of a request without a body is matched only after a 404, so that other requests cost nothing.
    private bool MayNameReplicant(in PlannedRequest request) =>
        locator.HasHolders
        && request.Exchange.Request is { IsUpgrade: false } head
        && head.Method is HttpMethod.Get or HttpMethod.Head or HttpMethod.Post or HttpMethod.Put or HttpMethod.Patch or HttpMethod.Delete
        && (head.Framing == BodyFraming.None || NamesOneResource(request));

    private static bool NamesOneResource(in PlannedRequest request) =>
        OperationRules.IsOfOneResource(request.Match, request.Exchange.Request.MethodBytes);

    [AsyncMethodBuilder(typeof(ReusedMethodBuilder))]
    private async ValueTask RunAsync(PlannedRequest request, string here)
    {
        var exchange = request.Exchange;
        await using var kept = exchange.Request.Framing == BodyFraming.None
            ? null
            : new ReplayableBody(exchange.Body, bodies, Bounds.BodyMemorySizeMax);
        request = request with { Kept = kept };
        var call = await siteClient.TryAsync(request, here);

        // A client may repeat a DELETE whose response it lost. The repetition must not delete another site's replicant.
        if (exchange.Request.Method == HttpMethod.Delete && call.Outcome.Status != 404 && NamesOneResource(request))
            locator.NoteDeleted(request.Service, exchange.Path);

        if (call is { HasAnswer: true, Outcome.Status: 404 } && kept?.NotKept is null && NamesOneResource(request))
        {
            using var local = new OwnedCall(call);
            call = await TryRemoteAsync(request) ?? local.Take();
        }

        await call.AnswerClientAsync();
    }

    // Null when this site's 404 stands.
    private async Task<Call?> TryRemoteAsync(PlannedRequest request)
    {
        var exchange = request.Exchange;
        var isRead = exchange.Request.Method is HttpMethod.Get or HttpMethod.Head;
        if (await locator.FindAsync(request.Service, exchange.Path.ToArray(), isRead) is not { } site) return null;
        var (user, problem) = await users.FindAsync(exchange, request.Profile, new SitePlan(site, IsLocal: false));
        if (problem is not null || exchange.ClientGone || request.Kept?.NotKept is not null) return null;

        // The site has not taken the request if it was unreachable, or has no such replicant any more.
        request = request with { User = user ?? request.User, Replicate = true };
        using var remote = new OwnedCall(await siteClient.TryAsync(request, site));
        var isTaken = remote.Call is { Outcome.Kind: not AttemptKind.NotReached } or { HasAnswer: true, Answer.Status: not 404 };
        if (!isTaken) return null;
        if (remote.Call is not { Outcome: { Kind: AttemptKind.Answered, Status: 401 or 403 or 404 } }) return remote.Take();

        // That site's refusal would show that it has the resource, which only a user who may read it there is to know.
        var item = exchange.Path[..^request.Match.Action.Length].ToArray();
        if (isRead && item.Length == exchange.Path.Length) return null;
        using var read = new OwnedCall(await siteClient.AskAsync(request, site, new Question(item) { TimeMaxMs = Timeouts.NameAskedMs }));
        return read.Call.Outcome.Status == 200 ? remote.Take() : null;
    }
}
