using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Changes;
using Cheops.Agent.Spread.Items;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Spread.Watches;
using Cheops.Agent.Support;
using Cheops.Proto.Scopes;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Unscoped;

/// <summary>
/// Shows people who send no scope the resources of other sites that belong here (<see cref="IShownHere"/>): 1. a user that belongs to this
/// site sees it alone; 2. lists and watches are joined; 3. one resource is this site's, else that of the site which has it; 4. in one place
/// a new name must be free at all sites, and a collection is deleted at all.
/// </summary>
/// <remarks>
/// Where nothing of the kind is known for a service, a request costs one look into the table's index in memory. Whoever has watched so puts
/// joint versions into changes, also of what is in no such place. So all changes at such a site pass through <c>OwnVersionsBody</c>.
/// </remarks>
/// <param name="replicants">What is the same resource at several sites.</param>
/// <param name="bodies">Keeps bodies that are read here first.</param>
/// <param name="shown">What is shown.</param>
/// <param name="spread">Answers who goes on with versions of several sites, where nothing of others is shown any more.</param>
/// <param name="next">Carries out everything else.</param>
internal sealed class ShownHereRequests(
    string site, SiteClient siteClient, IMesh mesh, IReplicantIndex replicants, IBodyStore bodies, UserFinder users,
    ImmutableArray<IShownHere> shown, ICollaboration spread, ICollaboration next) : ICollaboration
{
    // Others are asked, so it must be known for whom.
    private static readonly AllPlan Together = new(ReplicationOperator.Divided, []);

    private readonly JoinedLists _lists = new(site, siteClient, replicants);
    private readonly JoinedWatches _watches = new(site, siteClient, mesh, replicants);
    private readonly ResourceOfSites _resources = new(site, siteClient, replicants);
    private readonly CollectionDeletions _deletions = new(site, siteClient, bodies);
    private readonly NewInPlace _new = new(site, siteClient, bodies);
    private readonly UnreadResources _unread = new(site, siteClient, bodies);

    // What this site's service says of the one resource that a request names.
    private enum OwnItem
    {
        /// <summary>It has none, so another site may.</summary>
        Absent,

        /// <summary>The user may not read it, and may still be allowed the request.</summary>
        Unread,

        /// <summary>It has it, or does not say; either way it gets the request.</summary>
        Decides,

        /// <summary>Its response was the client's.</summary>
        Relayed,
    }

    /// <inheritdoc/>
    public ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        foreach (var one in shown)
        {
            if (one.IsAny(request.Service)) return FindAsync(request, plan);
        }

        return RunHereAsync(request, plan);
    }

    private ValueTask RunHereAsync(in PlannedRequest request, Plan plan) =>
        (request.Profile.NamesSeveral(request.Exchange.Target) ? spread : next).RunAsync(request, plan);

    private async ValueTask FindAsync(PlannedRequest request, Plan plan)
    {
        // What is shown may be read from the disk: not on a thread that serves sockets.
        await Scheduling.Yield();

        // A change may name the version that a joined watch has told.
        if (!RequestPlanner.IsRead(request.Exchange.Request))
            request = request with { Edit = OwnVersionsBody.EditFor(site, request.Profile) };
        var known = mesh.Sites;
        var kind = request.Profile.KindOf(request.Exchange.Path);
        if (kind == ReadKind.OfEverySite || await FindAsync(request, known) is not { } others)
        {
            await RunHereAsync(request, plan);
            return;
        }

        if (kind == ReadKind.Unknown) kind = others.IsList ? ReadKind.List : ReadKind.One;

        // 3. This site's own resource is meant first, so that no other site is asked for it.
        var own = kind == ReadKind.One ? await AskHereAsync(request) : OwnItem.Absent;
        if (own == OwnItem.Relayed) return;
        if (own == OwnItem.Decides)
        {
            await RunHereAsync(request, plan);
            return;
        }

        // 1. The service itself refuses a user that it does not know.
        var (user, problem) = await users.FindAsync(request.Exchange, request.Profile, Together);
        var all = new TargetSites([site, .. others.Sites], known, new PlanTrail(), IsLast: true) { Shown = others };
        if (problem is not null || request.Profile.IsOfSite(user?.Name)) await RunHereAsync(request, plan);
        else if (own == OwnItem.Unread)
            await _unread.RunAsync(request with { User = user }, all with { Names = others.Sites }, ItemOf(request));
        else if (!await TryAsync(request with { User = user }, kind, all, here => next.RunAsync(here with { User = request.User }, plan)))
            await RunHereAsync(request, plan);
    }

    private async ValueTask<OwnItem> AskHereAsync(PlannedRequest request)
    {
        // A 404 of something below the resource says nothing of the resource.
        var (exchange, item) = (request.Exchange, ItemOf(request));
        var isPlainGet = exchange.Request is { Method: HttpMethod.Get, IsUpgrade: false } && item.Length == exchange.Path.Length;
        using var own = new AskedSite(
            site, await (isPlainGet ? siteClient.TryAsync(request, site) : siteClient.AskAsync(request, site, new Question(item))));
        if (own.HasNone) return OwnItem.Absent;
        if (isPlainGet)
        {
            await ReadResponder.RelayAsync(own);
            return OwnItem.Relayed;
        }

        var isUnread = own.Status == 403 && !RequestPlanner.MayCreate(exchange, request.Profile.Paths.Match(exchange.Path));
        return isUnread ? OwnItem.Unread : OwnItem.Decides;
    }

    private static byte[] ItemOf(in PlannedRequest request) => ItemPaths.ItemOf(request.Profile, request.Exchange.Path).ToArray();

    private async ValueTask<ShownHere?> FindAsync(PlannedRequest request, ImmutableArray<SiteStatus> known)
    {
        var found = ImmutableArray.CreateBuilder<ShownHere>(shown.Length);
        foreach (var one in shown)
        {
            if (one.IsAny(request.Service) && await one.FindAsync(request) is { } here) found.Add(here);
        }

        if (found.Count == 0) return null;
        return ShownHere.Of(found.ToImmutable(), site, known.Where(static one => !one.IsSelf).Select(static one => one.Name));
    }

    // False when the client is still to be answered.
    private async Task<bool> TryAsync(PlannedRequest request, ReadKind kind, TargetSites all, Func<PlannedRequest, ValueTask> runHere)
    {
        var exchange = request.Exchange;
        var others = all with { Names = all.Shown!.Sites, IsLast = false };

        // 3.
        if (kind == ReadKind.One) return await _resources.TryAsync(request, others);

        // 2.
        var method = exchange.Request.Method;
        if (method == HttpMethod.Get)
        {
            if (exchange.Request.IsUpgrade || !AcceptedTypes.MayBeJson(exchange.Request)) return false;
            var query = new ListQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists);
            if (!query.IsWatch) return await _lists.TryAsync(request, all, query);
            return request.Profile.Lists.Events is not null && await _watches.TryAsync(request, all);
        }

        // 4. Here it is done as if there were no others.
        if (!all.Shown.IsOnePlace) return false;
        if (method == HttpMethod.Post) return await _new.TryAsync(request, others, runHere);
        return method == HttpMethod.Delete && await _deletions.TryAsync(request, others, runHere);
    }
}
