using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Changes;
using Cheops.Agent.Spread.Items;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Spread.Watches;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>
/// Takes several sites for one place (<c>%</c>, and <c>&amp;</c> where something is read). <see cref="ReadClassifier"/> names the
/// request's way, and that way is taken at one alternative of the scope after the other, until one responds.
/// </summary>
/// <param name="replicated">Makes what is divided between sites; null at an agent that does not replicate.</param>
/// <param name="collections">Deletes a collection here, with the replicants in it; null at an agent that does not replicate.</param>
/// <param name="makeAtFirst">Creates a resource at the first of several sites.</param>
/// <param name="saved">Is told of the joined lists, which clients may send back.</param>
internal sealed class SpreadRequests(
    string site, SiteClient siteClient, IMesh mesh, IReplicants replicants, IBodyStore bodies, ICollaboration? replicated,
    ICollaboration? collections, MakeAtFirst makeAtFirst, SavedLists saved) : ICollaboration
{
    /// <summary>How long after a list or an event a new watch looks again at what was held in it.</summary>
    private const int HeldAggregatesTimeMs = 900_000;

    private readonly JoinedLists _lists = new(site, siteClient, replicants.Index, saved);
    private readonly JoinedWatches _watches = new(site, siteClient, mesh, replicants.Index);
    private readonly ListsBelowReplicants _below = new(site, siteClient, replicants.Index);
    private readonly Searches _searches = new(siteClient);
    private readonly PostSearches _postSearches = new(site, siteClient, bodies);
    private readonly UnjoinedReads _unjoined = new(site, siteClient, bodies, new JoinedLists(site, siteClient, replicants.Index));
    private readonly VersionsOfSites _versions = new(siteClient);
    private readonly SharedLists _marked = new(site, siteClient, mesh, replicants);
    private readonly CollectionDeletions _deletions = new(site, siteClient, bodies);
    private readonly NewResources _new = new(site, replicated, makeAtFirst);
    private readonly ResourceOfSites _items = new(site, siteClient, replicants.Index, replicated);
    private readonly DividedTrials _dryRuns = new(site, siteClient, bodies, replicants.Index);
    private ExpiringMap<string, HashSet<string>>? _held;

    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var (exchange, known) = (request.Exchange, mesh.Sites);
        var service = request.Service;
        var asked = ReadRequest.Of(request);
        var read = ReadClassifier.Of(siteClient.HasInstance(service) ? asked : asked with { IsOfOwnUser = false });
        Plan[] alternatives =
            [.. (plan is FirstPlan first ? first.Alternatives : [plan]).Select(one => Composition.Chosen(one, known, service))];
        if (IsDryRun(request, read) && await _dryRuns.TryAsync(request, known)) return;
        if (alternatives is [var only] && MayBeStrongItem(request, read) && await TryStrongItemAsync(request, only, known)) return;

        // Only reads have alternatives here.
        await using var body = alternatives.Length > 1 ? KeptBodies.Of(exchange, bodies) : null;
        if (body is not null) request = request with { Kept = body };
        var (trail, named) = (new PlanTrail(), alternatives.Length);
        for (var i = 0; i < alternatives.Length; i++)
        {
            var names = Composition.SitesOf(alternatives[i]);
            var sites = new TargetSites(names, known, trail, IsLast: i == alternatives.Length - 1)
            {
                Aggregates = AggregatesOf(request, read, names),
            };
            if (named > 1)
                request = request with { Impatience = siteClient.ImpatienceOf(request, alternatives[(i + 1)..], trail.HasResponse) };
            if (await TryAsync(request, read, sites, alternatives[0]) || exchange.ClientGone) return;

            // A site that refuses the reader may have the resource. If no later alternative has it, this one gives the response.
            if (trail.HasRefusedReader && alternatives.Length == named) alternatives = [.. alternatives, alternatives[i]];
        }
    }

    // False when these sites have nothing, and the next alternative is to be tried.
    private ValueTask<bool> TryAsync(in PlannedRequest request, ReadClass read, TargetSites sites, Plan first) =>
        read.WayAt(sites.Names.Length) switch
        {
            ReadWay.MarkedList => RespondedAsync(_marked.RunAsync(request)),
            ReadWay.OwnSite => RespondedAsync(ReadResponder.ForwardAsync(siteClient, request, site)),
            // The query is parsed anew: a read under '&&' may have put meta-ids into the path since it was classified.
            ReadWay.List => _lists.TryAsync(request, sites),
            ReadWay.Search => new(_searches.TryAsync(request, sites)),
            ReadWay.Watch => new(_watches.TryAsync(request, sites)),
            ReadWay.RefusedWatch => RespondedAsync(JoinedWatches.RefuseAsync(request.Exchange, sites)),
            ReadWay.Item => new(TryItemAsync(request, sites, first, read.Parent)),
            ReadWay.Unjoined => new(_unjoined.TryAsync(request, sites)),
            ReadWay.PostSearch => RespondedAsync(_postSearches.RunAsync(request, sites)),
            ReadWay.Discovery => TryDiscoveryAsync(request, sites),
            ReadWay.Nearest => TryNearestAsync(request, sites),
            ReadWay.Create => RespondedAsync(CreateAsync(request, first)),
            ReadWay.CreateHere => RespondedAsync(_new.RunAsync(request, first)),
            ReadWay.DeleteCollection => new(_deletions.TryAsync(request, sites, collections is null ? null : DeleteHereAsync)),
            var way => throw new InvalidOperationException($"a way that is not carried out: {way}"),
        };

    private static async ValueTask<bool> RespondedAsync(ValueTask responding)
    {
        await responding;
        return true;
    }

    private static bool IsDryRun(in PlannedRequest request, ReadClass read) =>
        read.OfSeveral != ReadWay.OwnSite && RequestPlanner.IsTrialOfChange(request.Exchange, request.Profile);

    private static bool MayBeStrongItem(in PlannedRequest request, ReadClass read) =>
        request.IsStrong && read is { MayBeItem: true, OfSeveral: ReadWay.List }
        && request.Exchange.Request.Framing == BodyFraming.None && request.Exchange.Path.LastIndexOf((byte)'/') != 0;

    private AggregateReads? AggregatesOf(in PlannedRequest request, ReadClass read, ImmutableArray<string> sites)
    {
        if (!read.IsRead || !request.ReadsAggregates || sites.Length < 2) return null;
        var (lifetime, time) = (TimeSpan.FromMilliseconds(HeldAggregatesTimeMs), request.Exchange.Deadlines.Time);
        if (_held is null) Interlocked.CompareExchange(ref _held, new(Bounds.HeldAggregatesMax, lifetime, time), null);
        return new AggregateReads(site, replicants, sites, _held)
        {
            WasQuiet = read.Query is not null && replicants.IsQuiet,
            FollowsName = read.Query is { SelectsOneName: true } && request.Profile.Apply?.OnlyShows(request.Exchange.Request) != true,
        };
    }

    // One site's response shows whether a path is a replicant of '&&', and then no other site has to pass a barrier.
    private async Task<bool> TryStrongItemAsync(PlannedRequest request, Plan plan, ImmutableArray<SiteStatus> known)
    {
        var nearest = known.SelfThenNearest(Composition.SitesOf(plan)).First();
        using var asked = new AskedSite(nearest, await siteClient.TryAsync(request, nearest));
        if (!asked.Call.ShowsVersion) return false;
        await ReadResponder.RelayAsync(asked);
        return true;
    }

    private async Task<bool> TryItemAsync(PlannedRequest request, TargetSites sites, Plan first, byte[]? parent)
    {
        if (first is SpreadPlan && sites.IsLast && await _below.WarnAsync(request, sites) is { } refusal)
        {
            await ReadResponder.RefuseAsync(request.Exchange, refusal);
            return true;
        }

        return await _items.TryAsync(request, sites, WhereNoneHasAsync, parent, async () => await _lists.TryAsync(request, sites));

        // A service may show a resource only in a form that the agent has not asked for. So each site gets a deletion, until one has it.
        async ValueTask WhereNoneHasAsync()
        {
            if (request.Exchange.Request.Method == HttpMethod.Delete) await _unjoined.TryAsync(request, sites);
            else await _new.RunAsync(request, first);
        }
    }

    private async ValueTask<bool> TryDiscoveryAsync(PlannedRequest request, TargetSites sites) =>
        await _versions.TryAsync(request, sites) || await TryNearestAsync(request, sites);

    private async ValueTask<bool> TryNearestAsync(PlannedRequest request, TargetSites sites)
    {
        var nearest = sites.NearestFirst().First();
        using var asked = new AskedSite(nearest, await siteClient.TryAsync(request, nearest));
        if (!sites.IsLast && !asked.HasResponse) return false;
        await ReadResponder.RelayAsync(asked);
        return true;
    }

    private ValueTask CreateAsync(in PlannedRequest request, Plan plan)
    {
        ReadResponder.Add(request.Exchange, ResponseNote.Plan(string.Join(", ", Composition.SitesOf(Composition.Undivided(plan)))));
        return _new.RunAsync(request, plan);
    }

    private ValueTask DeleteHereAsync(PlannedRequest request) => collections!.RunAsync(request, new SitePlan(site, IsLocal: true));
}
