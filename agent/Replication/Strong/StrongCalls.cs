using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Strong;

/// <summary>
/// Stands before this site's service for the requests that may be about a replicant of <c>&amp;&amp;</c>, and are no operations. A read or
/// a dry run gets a current replica, here or at another site. A change never reaches one replica alone.
/// </summary>
/// <remarks>
/// The guarantee does not cover upgraded connections, site-specific values, or an existing resource until the change that replicates it
/// has returned. Nor does it cover a replica at which an operation was skipped, or retried after later ones.
/// </remarks>
internal sealed class StrongCalls(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, CurrentReplicas replicas, PeerVersions versions,
    UserFinder users) : IStrongCalls
{
    private static readonly AllPlan Anywhere = new(ReplicationOperator.Strong, []);

    private readonly string _site = context.Site;

    public async Task<Call> TryAsync(SiteClient siteClient, PlannedRequest request)
    {
        await Scheduling.Yield();
        var exchange = request.Exchange;
        var (record, named) = (replicas.Find(request), NamedSites(request, siteClient.Fastest));
        var isRead = request.Question is not null || RequestPlanner.IsRead(exchange, request.Profile) || IsDryRun(request);
        if ((record?.Key ?? KeyOf(request)) is not { } key || (record?.Operator != Operation.Strong && (named.IsEmpty || !isRead))
            || IsOutsidePromise(request) || (!isRead && RequestShape.Of(request, null).Shape is { Kind: null }))
        {
            return await siteClient.TryAsync(request, _site);
        }

        // The service itself looks at a token, so nobody has asked yet whose it is.
        var (user, unknown) = request.User is null && exchange.Origin.Link is null
            ? await users.FindAsync(exchange, request.Profile, Anywhere)
            : (request.User, null);
        if (request.Workflow is null && exchange.Origin.Link is null && request.Profile.IsOfSite(user?.Name))
            return await siteClient.TryAsync(request, _site);

        // Where the replica is lost, what has its name is the site's own.
        var isMissing = IsMissingHere(request);
        var isOwn = isMissing && named.IsEmpty && await StatusHereAsync(siteClient, request) is not (0 or 404 or 410 or >= 500);
        if (isOwn && IsMissingHere(request)) return await siteClient.TryAsync(request, _site);

        var sites = record is null ? named : groups.SitesOf(record.Group);
        if (record is { Operator: Operation.Mergeable }) return await RefuseAsync(siteClient, request, Weaker(record));
        if (record is not null && GroupId.Of(sites.AsSpan()) != record.Group)
            return await RefuseAsync(siteClient, request, ReplicationProblems.NotCurrent(
                $"{_site} does not know the resource's group yet"));
        var reason = $"{_site} has no replica of the resource";
        if (isRead && unknown is null && MayLeaveSlowDisk(request) && replicas.IsSlowerThanAnother(key, sites))
        {
            reason = $"the disk of {_site} is slow";
        }
        else if (isRead)
        {
            try
            {
                using var hold = await replicas.HoldAsync(key, sites);
                if (hold.Record is { Operator: not Operation.Strong } weaker && !named.IsEmpty)
                    return await RefuseAsync(siteClient, request, Weaker(weaker));
                if (hold.WhyUnfit is null) return await ReadAsync(siteClient, request, hold);
                (reason, sites) = (hold.WhyUnfit, hold.MovedTo.IsEmpty ? sites : hold.MovedTo);
            }
            catch (GroupException e)
            {
                return await RefuseAsync(siteClient, request, ReplicationProblems.NotCurrent(e.Message));
            }
        }
        else if (!isMissing || request.Workflow?.Scope.LocationOf(request.Service) is not null)
        {
            var detail =
                $"{key.MetaId} is replicated at {string.Join(" && ", sites)}, and this change is for {_site} alone. "
                + "Name all its sites in the scope, or leave the scope out";
            return await RefuseAsync(siteClient, request, Refused(new PlanRefusal(PlanRefusalKind.OtherSites, detail, 409)));
        }

        var relayed = unknown is null ? await RelayAsync(siteClient, request with { User = user, Replicate = !isRead }, key, sites) : null;
        if (relayed is { HasAnswer: true } && request.Question is null) DropOwnStates(exchange);
        return relayed
            ?? await RefuseAsync(siteClient, request, ReplicationProblems.NotCurrent($"{reason}, and no other site has responded"));
    }

    private async Task<Call> ReadAsync(SiteClient siteClient, PlannedRequest request, ReplicaHold hold)
    {
        var head = request.Exchange.Request;
        var version = hold.Record is { Operator: Operation.Strong } record ? ExpectedVersion.VersionOf(record) : null;
        var expected = request.Question is null ? EntityTags.VersionIn(ValueIn(head, "if-match"u8)) : null;
        if (expected is not null && expected != version) return await RefuseAsync(siteClient, request, ReplicationProblems.Outdated(412));
        return await ReadIntactAsync(siteClient, request with { IsTagChecked = expected is not null }, hold, version)
            ?? await RefuseAsync(siteClient, request, ReplicationProblems.NotCurrent("the resource was changed or moved during the read"));
    }

    // Null when the replica was changed or moved meanwhile.
    private async Task<Call?> ReadIntactAsync(SiteClient siteClient, PlannedRequest request, ReplicaHold hold, string? version)
    {
        using var read = new OwnedCall(await siteClient.TryAsync(request, _site));
        var call = read.Call;
        if (!call.HasAnswer) return read.Take();
        if (!hold.IsIntact) return null;
        var isGet = request.Question is not null || request.Exchange.Request.Method is HttpMethod.Get or HttpMethod.Head;
        if (version is not null && isGet && call.Answer.Status is < 300 or 304)
            call.Version = new ShownVersion(version, EntityTags.For(ValueIn(call.Answer, "etag"u8), version));
        return read.Take();
    }

    // The other site learns the sites, since it may not have heard of the replicant. It hands such a request no further.
    private async Task<Call?> RelayAsync(SiteClient siteClient, PlannedRequest request, ReplicantKey key, ImmutableArray<string> sites)
    {
        var exchange = request.Exchange;
        if (IsRelayed(exchange)) return null;
        var action = request.Question is { } asked ? exchange.Path.Length - TargetParts.PathOf(asked.Target.Span).Length : 0;
        replicas.PrepareForOthers(request);
        if (request.Question is { Target: var target } question)
        {
            byte[] withMetaIds = [.. exchange.Path[..^action], .. target.Span[TargetParts.PathOf(target.Span).Length..]];
            request = request with { Question = question with { Target = withMetaIds } };
        }

        var plan = new AllPlan(ReplicationOperator.Strong, ImmutableArray.CreateRange(sites, Plan (site) => new SitePlan(site, false)));
        var others = replicas.Others(key, sites);
        foreach (var site in others)
        {
            // A read leaves a site whose service turns out to hang.
            var later = others.SkipWhile(other => other != site).Skip(1).Select(static Plan (other) => new SitePlan(other, false));
            var impatience = request.Replicate ? request.Impatience : new(context.Mesh, request.Service, later) { IsRead = true };
            var sent = request with { Chosen = plan, ForJoining = false, Impatience = impatience };
            using var relayed = new OwnedCall(await siteClient.TryAsync(sent, site));
            var canRepeat = request.Question is not null || exchange.Request.Framing == BodyFraming.None;
            var isLeft = !request.Replicate && !relayed.Call.HasAnswer && impatience!.WhyPassedOver(site) is not null;
            var isReached = !isLeft
                && relayed.Call is { Outcome.Kind: not AttemptKind.NotReached } or { HasAnswer: true, Answer.Status: < 500 };
            if (isReached || !canRepeat) return relayed.Take();
        }

        return null;
    }

    // A change that names a revision stays at a slow site, so the revision must be that site's.
    private static bool MayLeaveSlowDisk(in PlannedRequest request) =>
        !IsRelayed(request.Exchange) && request.Profile.Paths.Match(request.Exchange.ResourcePath).Resource?.HasRevisions() != true;

    private static bool IsRelayed(Exchange exchange) =>
        exchange.Origin.Link is not null && exchange.Request.TryGet(SiteClient.ChosenField, out _);

    // The site that has responded tells the replicas' states, and knows them better.
    private static void DropOwnStates(Exchange exchange)
    {
        var kept = HeaderLines.Where(exchange.ForAdmitted.Written, static name => name != "Cheops-Replicas");
        exchange.ForAdmitted.Clear();
        exchange.ForAdmitted.AddEncoded(kept);
    }

    // What the index knows is told only to a user whom the service lets read the resource.
    private async Task<Call> RefuseAsync(SiteClient siteClient, PlannedRequest request, Problem problem)
    {
        using var read = new OwnedCall(await AskHereAsync(siteClient, request));
        var status = read.Status;
        if (status is 401 or 403 || (status is 302 or 303 or 307 or 404 && problem.Status < 500)) return read.Take();
        if (status is >= 300 and < 500) problem = problem with { Detail = "only users who may read the resource are told the reason" };
        return new Call(request.Exchange, problem);
    }

    private async Task<int> StatusHereAsync(SiteClient siteClient, PlannedRequest request)
    {
        using var read = new OwnedCall(await AskHereAsync(siteClient, request));
        return read.Status;
    }

    private ValueTask<Call> AskHereAsync(SiteClient siteClient, in PlannedRequest request) =>
        siteClient.AskAsync(request, _site, StrongConditions.QuestionOf(request, ItemOf(request)));

    private bool IsMissingHere(in PlannedRequest request) =>
        index.FindMissingHere(request.Service, request.Exchange.ResourcePath) is not null;

    private Problem Weaker(ReplicantRecord record) =>
        Refused(PlanOperators.Weaker(new Replicant(record.Key.MetaId, (ReplicationOperator)record.Operator, [])));

    private Problem Refused(PlanRefusal refusal) => RequestProblems.Refused(refusal, context.Mesh.Sites.Select(site => site.Name));

    // The sites that the request joins by '&&', if they can have a replicant and this is one of them; else none.
    private ImmutableArray<string> NamedSites(in PlannedRequest request, FastestOrders orders)
    {
        var (exchange, service) = (request.Exchange, request.Service);
        var scope = exchange.Origin.Link is not null
            && ScopeParser.TryParse(ValueIn(exchange.Request, SiteClient.ChosenField), out var chosen, out _)
            ? chosen
            : request.Workflow?.Scope;
        if (PlanOperators.StrongIn(scope?.LocationOf(service), _site) is not { } all) return [];
        if (new PlanEvaluation(service, new SiteTable(context.Mesh.Sites, _site), orders).Evaluate(all) is not AllPlan plan) return [];
        var sites = ReplicaSites.Of(plan, context.Mesh.Sites);
        if (!sites.Contains(_site)) return [];
        if (groups.Find(GroupId.Of(sites.AsSpan())) is not null) return sites;

        // The others may have founded the group without this site. To find out founds it, which is for sites that may write.
        foreach (var site in sites)
        {
            if (site != _site && versions.Of(site) is > 0 and var version && !PeerFeatures.Knows(version, plan.Operator)) return [];
        }

        var reason = context.Mesh.WhyNotWriter(service, exchange.Origin.Link?.FromSite ?? _site, sites);
        return (reason ?? context.Mesh.WhyNotTogether(service, sites)) is null ? sites : [];
    }

    // The key that a replicant at the request's path would have; null when it names no item that can be one.
    private ReplicantKey? KeyOf(in PlannedRequest request)
    {
        var path = request.Exchange.ResourcePath;
        var match = request.Profile.Paths.Match(path);
        if (match is not { Kind: PathKind.Item or PathKind.Action or PathKind.Convention, Resource.Visibility: Visibility.Global })
            return null;
        if (match.Kind == PathKind.Convention && index.MayBeCollection(request.Service, path)) return null;
        var item = ItemOf(request).TrimEnd('/');
        return item.LastIndexOf('/') is > 0 and var slash
            ? new ReplicantKey(request.Service, item[..slash], Uri.UnescapeDataString(item[(slash + 1)..]))
            : null;
    }

    /// <summary>The path of the item that a request is about.</summary>
    public static string ItemOf(in PlannedRequest request)
    {
        var path = request.Exchange.ResourcePath;
        return Encoding.ASCII.GetString(path[..^request.Profile.Paths.Match(path).Action.Length]);
    }

    /// <summary>The value of a header; empty when it is absent.</summary>
    public static string ValueIn(MessageHead head, ReadOnlySpan<byte> name) =>
        head.TryGet(name, out var line) ? Encoding.Latin1.GetString(head.Value(line)) : "";

    private static bool IsDryRun(in PlannedRequest request) => request.Match.Resource is { } resource
        && RequestMarks.AnyIn(resource, Encoding.ASCII.GetString(TargetParts.QueryOf(request.Exchange.Target)));

    // Watches and tunnels last, and a question may be about another resource than its request.
    private static bool IsOutsidePromise(in PlannedRequest request)
    {
        var exchange = request.Exchange;
        if (request.Question is { } question && TargetParts.PathOf(question.Target.Span) is var path)
            return !exchange.Path.StartsWith(path) || path.Length < ItemOf(request).TrimEnd('/').Length;
        return exchange.Request.IsUpgrade || exchange.Request.Method is HttpMethod.Options or HttpMethod.Trace
            || (exchange.Request.Method == HttpMethod.Get
                && new ListQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists).IsWatch);
    }
}
