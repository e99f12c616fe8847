using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Linearizability;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// Looks, at one site after the other, at what its agent tells of the sites, groups, replicants and operations; <see cref="SitesJudge"/>
/// and <see cref="ReplicationJudge"/> hold that against the truth.
/// </summary>
internal sealed class StatusWatch : IReplicationTruth
{
    /// <summary>The promise that a lie breaks.</summary>
    public const string Promise = "status tells the truth";

    // What a slow line's queue may add to a round trip.
    private const int QueueMs = 1_000;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly World _world;
    private readonly IReadOnlyList<Site> _sites;
    private readonly SitesJudge _sitesJudge;
    private readonly ReplicationJudge _replicationJudge;
    private readonly HashSet<string> _told = [];
    private int _next;

    public StatusWatch(World world, IReadOnlyList<Site> sites)
    {
        var scenario = world.Scenario;
        var everyMs = BeatSchedule.RestOf(scenario.Sites.Length - 1) * Bounds.LinkTickMs;
        var lineMs = scenario.Lines?.MsFor(Bounds.FramePayloadSizeMax) ?? 0;
        var queuedMs = scenario.Lines is { } slow ? slow.RoundTripMs + QueueMs : 0;
        (_world, _sites) = (world, sites);
        _replicationJudge = new ReplicationJudge(this) { Allowances = world.Allowances };
        _sitesJudge = new SitesJudge(scenario.Sites, world.Reachability, new SitesPromise(
            SilentMax: Ms(everyMs * (Bounds.HeartbeatsMissedMax + 1) + (2 * Bounds.LinkTickMs) + (Bounds.LinkSilenceRoundTrips * queuedMs)),
            DelayMax: Ms(scenario.JitterMs + scenario.BulkDelayMs + 3 + lineMs),
            MetMax: Ms(10_000),
            LosesNothing: scenario.Loss == 0));
    }

    /// <summary>How often somebody has looked.</summary>
    public int Looks { get; private set; }

    History IReplicationTruth.History => _world.History;

    bool IReplicationTruth.SitesMayChange => _world.Scenario.HasChanges;

    bool IReplicationTruth.MayLackReplicas(string path) =>
        Depots.Has(path) || Farms.Has(path) || Markets.Has(path) || Vaults.Has(path) || Tallies.Has(path) || Pantries.Has(path);

    LogHistory? IReplicationTruth.LogOf(string group) => _world.GroupNamed(group) is { } id ? _world.LogOf(id) : null;

    long IReplicationTruth.TakenAt(string site, string group) => _world.SiteNamed(site).TakenOf(_world.GroupNamed(group)!.Value);

    string? IReplicationTruth.OperationNamed(string id) => _world.OperationNamed(id);

    string? IReplicationTruth.KeyGiven(string site, string collection, string id) =>
        _world.SiteNamed(site).Service.KeyGiven(collection, id);

    /// <summary>Begins to look; for as long as the world lasts.</summary>
    public void Begin() => _world.Life.Run(() => _world.Clock.CreateTimer(_ => Look(_sites[_next++ % _sites.Count]), null, Period, Period));

    /// <summary>Looks at what a site tells at this moment.</summary>
    public void Look(Site site)
    {
        if (!_world.IsJudged && Judge(site, isAtRest: false)) Looks++;
    }

    /// <summary>Looks once at each site, when all has come to rest.</summary>
    public void LookAtRest(IEnumerable<Site> sites)
    {
        foreach (var site in sites) Judge(site, isAtRest: true);
    }

    /// <summary>The lies in what an answer says of the sites.</summary>
    /// <param name="operation">The operation's name in the history.</param>
    /// <param name="replicas">What the answer says; null for nothing.</param>
    public IEnumerable<string> JudgeAnswer(string operation, string? replicas) =>
        _replicationJudge.JudgeAnswer(operation, replicas, site => IsToldAsMaybeDone(operation, site));

    private bool IsToldAsMaybeDone(string operation, string site)
    {
        foreach (var one in _sites)
        {
            using var operations = one.LookAt(ReplicationPaths.Operations + "?all=1&look=0");
            if (operations is not null && ListIn(operations, "operations").EnumerateArray().Any(
                told => _world.OperationNamed(told.GetProperty("id").GetString()!) == operation && ReplicationJudge.MayBeDone(told, site)))
                return true;
        }

        return false;
    }

    private bool Judge(Site site, bool isAtRest)
    {
        if (site.LookAt(AgentApi.SitesPath) is not { } sites) return false;
        using (sites)
        {
            foreach (var lie in _sitesJudge.Judge(site.Name, _world.Now, sites.RootElement.GetProperty("sites")))
                _world.Violate(Promise, lie);
        }

        using var groups = site.LookAt(ReplicationPaths.Groups + "?look=0")!;
        using var replicants = site.LookAt(ReplicationPaths.Replicants + "?look=0")!;
        using var operations = site.LookAt(ReplicationPaths.Operations + "?all=1&look=0")!;
        var told = new ToldReplication(
            site.Name, ListIn(groups, "groups"), ListIn(replicants, "replicants"), ListIn(operations, "operations"));

        // Each lie once.
        var lies = _replicationJudge.Judge(told).Concat(isAtRest ? _replicationJudge.JudgeAtRest(told) : [])
            .Concat(_world.Depots?.JudgeTold(site.Name, told.Operations) ?? []);
        foreach (var lie in lies.Where(_told.Add)) _world.Violate(Promise, lie);
        return true;
    }

    private static JsonElement ListIn(JsonDocument document, string name) => document.RootElement.GetProperty(name);

    private static long Ms(long ms) => ms * TimeSpan.TicksPerMillisecond;
}
