using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Support;
using Cheops.Proto.Scopes;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>
/// Shows people who ask without a scope what of other sites belongs here (<see cref="IShownHere"/>): 1. who belongs to this site sees it alone;
/// 2. lists and watches are joined; 3. one resource is this site's, and where it has none, that of the site which has it; 4. in one place a new name is free
/// at all sites, and a collection is deleted at all.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="mesh">The sites.</param>
/// <param name="replicants">What is the same resource at several sites.</param>
/// <param name="bodies">Keeps bodies that are read here first.</param>
/// <param name="users">Tells who asks.</param>
/// <param name="shown">What is shown.</param>
/// <param name="spread">Answers who goes on with versions of several sites, where nothing of others is shown any more.</param>
/// <param name="next">Carries out everything else.</param>
internal sealed class ShownHereRequests(
    string site, SiteClient siteClient, IMesh mesh, IReplicantIndex replicants, IBodyStore bodies, UserFinder users, ImmutableArray<IShownHere> shown, ICollaboration spread, ICollaboration next) : ICollaboration
{
    // Others are asked, so it must be known for whom.
    private static readonly AllPlan Together = new(ReplicationOperator.Divided, []);

    private readonly JoinedLists _lists = new(site, siteClient, replicants);
    private readonly JoinedWatches _watches = new(site, siteClient, mesh, replicants);
    private readonly ResourceOfSites _resources = new(site, siteClient, replicants);
    private readonly CollectionDeletions _deletions = new(site, siteClient, bodies);
    private readonly NewInPlace _new = new(site, siteClient, bodies);
    private readonly UnreadResources _unread = new(site, siteClient, bodies);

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

        // What changes something may name the version that a joined watch has told.
        if (!RequestPlanner.IsRead(request.Exchange.Request)) request = request with { Edit = OwnVersionsBody.EditFor(site, request.Profile) };
        var known = mesh.Sites;
        var kind = request.Profile.KindOf(request.Exchange.Path);
        if (kind == ReadKind.OfEverySite || await FindAsync(request, known) is not { } others)
        {
            await RunHereAsync(request, plan);
            return;
        }

        if (kind == ReadKind.Unknown) kind = others.IsList ? ReadKind.List : ReadKind.One;

        // 3. What this site has is meant first, so that nobody else is asked for it; and where it does not say, it answers itself.
        var isUnread = false;
        if (kind == ReadKind.One)
        {
            // A 404 of something below it says nothing of the resource.
            var item = ItemOf(request);
            var isWhole = request.Exchange.Request is { Method: HttpMethod.Get, IsUpgrade: false } && item.Length == request.Exchange.Path.Length;
            var own = new AskedSite(site, isWhole ? await siteClient.TryAsync(request, site) : await siteClient.AskAsync(request, site, new Question(item)));
            var isElsewhere = own.HasNone;
            if (isWhole && !isElsewhere)
            {
                await own.Call.AnswerClientAsync();
                return;
            }

            own.Call.Release();
            isUnread = own.Status == 403 && !RequestPlanner.MayCreate(request.Exchange, request.Profile.Paths.Match(request.Exchange.Path));
            if (!isElsewhere && !isUnread)
            {
                await RunHereAsync(request, plan);
                return;
            }
        }

        // 1. Whoever the service does not know, it says so itself.
        var (user, problem) = await users.FindAsync(request.Exchange, request.Profile, Together);
        var all = new SitesAsked([site, .. others.Sites], known, new PlanTrail(), IsLast: true) { Shown = others };
        if (problem is not null || request.Profile.IsOfSite(user?.Name)) await RunHereAsync(request, plan);
        else if (isUnread) await _unread.RunAsync(request with { User = user }, all with { Names = others.Sites }, ItemOf(request));
        else if (!await TryAsync(request with { User = user }, kind, all, own => next.RunAsync(own with { User = request.User }, plan)))
            await RunHereAsync(request, plan);
    }

    private static byte[] ItemOf(in PlannedRequest request)
    {
        var path = request.Exchange.Path;
        return path[..^request.Profile.Paths.Match(path).Action.Length].ToArray();
    }

    private async ValueTask<ShownHere?> FindAsync(PlannedRequest request, ImmutableArray<SiteStatus> known)
    {
        var found = ImmutableArray.CreateBuilder<ShownHere>(shown.Length);
        foreach (var one in shown)
        {
            if (one.IsAny(request.Service) && await one.FindAsync(request) is { } here) found.Add(here);
        }

        return found.Count == 0 ? null : ShownHere.Of(found.ToImmutable(), site, known.Where(static one => !one.IsSelf).Select(static one => one.Name));
    }

    // False when the client is still to be answered.
    private async Task<bool> TryAsync(PlannedRequest request, ReadKind kind, SitesAsked all, Func<PlannedRequest, ValueTask> runHere)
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
            if (!new ListQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists).IsWatch) return await _lists.TryAsync(request, all);
            return request.Profile.Lists.Events is not null && await _watches.TryAsync(request, all);
        }

        // 4. Here it is done as if there were no others.
        return all.Shown.IsOnePlace
            && (method == HttpMethod.Post ? await _new.TryAsync(request, others, runHere) : method == HttpMethod.Delete && await _deletions.TryAsync(request, others, runHere));
    }
}
