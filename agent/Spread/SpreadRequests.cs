using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>
/// Takes several sites for one place (<c>%</c>, and <c>&amp;</c> where something is read): lists become one, one resource is found where it is,
/// and what every site has by nature is the own one's.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="mesh">The sites.</param>
/// <param name="replicants">What is the same resource at several sites.</param>
/// <param name="bodies">Keeps bodies that several sites get.</param>
/// <param name="replicated">Makes what is divided between sites; null at an agent that does not replicate.</param>
/// <param name="collections">Deletes a collection here, with the replicants in it; null at an agent that does not replicate.</param>
/// <param name="makeAtFirst">Creates a resource at the first of several sites.</param>
internal sealed class SpreadRequests(
    string site, SiteClient siteClient, IMesh mesh, IReplicants replicants, IBodyStore bodies, ICollaboration? replicated,
    ICollaboration? collections, MakeAtFirst makeAtFirst) : ICollaboration
{
    private readonly JoinedLists _lists = new(site, siteClient, replicants.Index);
    private readonly JoinedWatches _watches = new(site, siteClient, mesh, replicants.Index);
    private readonly Searches _searches = new(siteClient);
    private readonly UnjoinedReads _unjoined = new(site, siteClient, bodies, new JoinedLists(site, siteClient, replicants.Index));
    private readonly VersionsOfSites _versions = new(siteClient);
    private readonly SharedLists _shared = new(site, siteClient, mesh, replicants.Index);
    private readonly CollectionDeletions _deletions = new(site, siteClient, bodies);
    private readonly NewResources _new = new(site, replicated, makeAtFirst);
    private readonly ResourceOfSites _resources = new(site, siteClient, replicants.Index, replicated);
    private readonly DividedTrials _trials = new(site, siteClient, bodies, replicants.Index);
    private ExpiringMap<string, HashSet<string>>? _held;

    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        if (request.ForJoining)
        {
            // A replica without its mark would stand in the joined list beside the other sites' replicas.
            await replicants.RecoveredAsync();
            await _shared.RunAsync(request);
            return;
        }

        var exchange = request.Exchange;
        if (request.Workflow is null && request.Profile.IsOfSite(request.User?.Name))
        {
            await (await siteClient.TryAsync(request, site)).AnswerClientAsync();
            return;
        }

        var known = mesh.Sites;
        if (RequestPlanner.IsTrialOfChange(exchange, request.Profile) && await _trials.TryAsync(request, known)) return;
        Plan[] alternatives = [.. (plan is FirstPlan first ? first.Alternatives : [plan]).Select(one => Composition.Chosen(one, known))];
        var isRead = RequestPlanner.IsRead(exchange, request.Profile);
        var kind = request.Profile.KindOf(exchange.ResourcePath);

        // By convention a path does not tell whether it is a collection; what any method but POST changes is one resource.
        if (kind == ReadKind.Unknown && !isRead && exchange.Request.Method != HttpMethod.Post) kind = ReadKind.One;
        var isDeletion = kind == ReadKind.List && exchange.Request.Method == HttpMethod.Delete;
        if (!isRead && exchange.Origin.Link is not null)
        {
            // Another site's agent has chosen this one.
            await _new.RunAsync(request, alternatives[0]);
            return;
        }

        var parent = !isRead && !isDeletion && kind is ReadKind.List or ReadKind.Unknown
            ? ResourceOfSites.ParentOf(request.Profile, exchange.Path)
            : null;
        if (parent is not null) kind = ReadKind.One;
        if (!isRead && !isDeletion && kind != ReadKind.One && request.Profile.Paths.Match(exchange.Path).Resource?.Visibility != Visibility.None)
        {
            exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, string.Join(", ", Composition.SitesOf(Composition.Undivided(alternatives[0]))));
            await _new.RunAsync(request, alternatives[0]);
            return;
        }

        var isList = kind is ReadKind.List or ReadKind.Unknown && exchange.Request.Method == HttpMethod.Get;
        var isWatch = false;
        var query = isList ? new ListQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists) : null;
        if (query is { IsWatch: true })
        {
            if (request.Profile.Lists.Events is null || exchange.Request.IsUpgrade)
            {
                await exchange.RespondAsync(SpreadProblems.NoWatch(string.Join(", ", Composition.SitesOf(alternatives[0])), exchange.Request.IsUpgrade ? "changes of several sites are told without an upgrade alone" : "the profile does not say how changes are told ('events')"));
                return;
            }

            isWatch = true;
        }

        if (kind == ReadKind.OfEverySite && IsSearch(request, alternatives[0]))
        {
            await _unjoined.SearchAsync(request, new(Composition.SitesOf(alternatives[0]), known, new PlanTrail(), IsLast: true));
            return;
        }

        var mayBeStrong = request.IsStrong && kind == ReadKind.Unknown && isList && !isWatch && alternatives.Length == 1;
        if (mayBeStrong && await TryOneCopyAsync(request, new(Composition.SitesOf(alternatives[0]), known, new(), IsLast: true))) return;

        // Only reads have alternatives here.
        await using var body = alternatives.Length > 1 ? _unjoined.KeptBodyOf(exchange) : null;
        if (body is not null) request = request with { Kept = body };
        var (trail, named) = (new PlanTrail(), alternatives.Length);
        for (var i = 0; i < alternatives.Length; i++)
        {
            var sites = new SitesAsked(Composition.SitesOf(alternatives[i]), known, trail, IsLast: i == alternatives.Length - 1);
            if (isRead && request.ReadsWhole && sites.Names.Length > 1) sites = sites with { Wholes = WholesOf(request, sites, query) };
            var isAnswered = isDeletion ? await _deletions.TryAsync(request, sites, collections is null ? null : own => collections.RunAsync(own, new SitePlan(site, IsLocal: true)))
                : isWatch ? await _watches.TryAsync(request, sites)
                : isList && sites.Names.Length == 1 && !request.Profile.NamesSeveral(exchange.Target) ? await _searches.TryAsync(request, sites)
                : isList ? await _lists.TryAsync(request, sites)
                : kind == ReadKind.One
                    ? await _resources.TryAsync(request, sites, () => WhereNoneHasAsync(request, sites, alternatives[0]), parent)
                : kind != ReadKind.OfEverySite ? await _unjoined.TryAsync(request, sites)
                : (IsDiscovery(request, sites) && await _versions.TryAsync(request, sites)) || await TryOwnAsync(request, sites);
            if (isAnswered || exchange.ClientGone) return;

            // A site that refuses the reader may have the resource. If no later alternative has it, this one gives the response.
            if (trail.HasRefusedReader && alternatives.Length == named) alternatives = [.. alternatives, alternatives[i]];
        }
    }

    private WholeReads WholesOf(in PlannedRequest request, SitesAsked sites, ListQuery? list)
    {
        var (lifetime, time) = (TimeSpan.FromMilliseconds(Bounds.HeldWholesTimeMs), request.Exchange.Deadlines.Time);
        if (_held is null) Interlocked.CompareExchange(ref _held, new(Bounds.HeldWholesMax, lifetime, time), null);
        return new WholeReads(site, replicants, sites.Names, _held)
        {
            WasQuiet = list is not null && replicants.IsQuiet,
            FollowsName = list is { SelectsOneName: true } && request.Profile.Apply?.OnlyShows(request.Exchange.Request) != true,
        };
    }

    // A service may show a resource only in a form that the agent has not asked for. So each site gets the deletion, until one has it.
    private async ValueTask WhereNoneHasAsync(PlannedRequest request, SitesAsked sites, Plan first)
    {
        if (request.Exchange.Request.Method == HttpMethod.Delete) await _unjoined.TryAsync(request, sites);
        else await _new.RunAsync(request, first);
    }

    // One site's response shows whether a path is a replicant of '&&', and then no other site has to pass a barrier.
    private async Task<bool> TryOneCopyAsync(PlannedRequest request, SitesAsked sites)
    {
        if (request.Exchange.Request.Framing != BodyFraming.None || request.Exchange.Path.LastIndexOf((byte)'/') == 0) return false;
        var call = await siteClient.TryAsync(request, sites.NearestFirst().First());
        var isOneCopy = call.ShowsVersion;
        if (isOneCopy) await call.AnswerClientAsync();
        else call.Release();
        return isOneCopy;
    }

    private static bool IsDiscovery(in PlannedRequest request, SitesAsked sites) =>
        sites.Names.Length > 1 && request.Exchange.Request.Method == HttpMethod.Get && request.Profile.IsDiscovery(request.Exchange.Path);

    private static bool IsSearch(in PlannedRequest request, Plan plan) =>
        Composition.SitesOf(plan).Length > 1 && request.Exchange.Request.Method == HttpMethod.Post
        && request.Profile.Paths.Match(request.Exchange.Path).Resource?.Visibility == Visibility.None;

    private async Task<bool> TryOwnAsync(PlannedRequest request, SitesAsked sites)
    {
        var call = await siteClient.TryAsync(request, sites.NearestFirst().First());
        if (!sites.IsLast && !call.HasAnswer)
        {
            call.Release();
            return false;
        }

        await call.AnswerClientAsync();
        return true;
    }
}

/// <summary>The sites that are asked as one place.</summary>
/// <param name="Names">Their names, as the scope has them.</param>
/// <param name="Known">What is known of all sites.</param>
/// <param name="Trail">What was done so far, for <c>Cheops-Plan</c>.</param>
/// <param name="IsLast">Whether there is no alternative to them, so that the client is answered in any case.</param>
internal sealed record SitesAsked(ImmutableArray<string> Names, ImmutableArray<SiteStatus> Known, PlanTrail Trail, bool IsLast)
{
    /// <summary>What of the others belongs here, where the request has no scope: this site's own answer decides then whether there is one. Null with a scope.</summary>
    public ShownHere? Shown { get; init; }

    /// <summary>Shows replicants as wholes; null where a read is the replica.</summary>
    public WholeReads? Wholes { get; init; }

    /// <summary>The own site, if it is one of them, then the others that are up, the nearest first, then the rest.</summary>
    public IEnumerable<string> NearestFirst() => Names
        .Select(name => (Name: name, Status: Known.FirstOrDefault(site => site.Name == name)))
        .OrderBy(site => site.Status switch { { IsSelf: true } => 0, { State: SiteState.Up } => 1, _ => 2 })
        .ThenBy(site => site.Status?.RoundTrip ?? TimeSpan.MaxValue).ThenBy(site => site.Name, StringComparer.Ordinal).Select(site => site.Name);
}
