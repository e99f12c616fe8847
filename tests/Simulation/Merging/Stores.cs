using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>The application of the worlds of <c>&amp;~</c>: its profile, each site's <see cref="Store"/>, and their history.</summary>
internal sealed class Stores
{
    public const string Service = "store";

    /// <summary>The field that the last site of an item refuses.</summary>
    public const string Unwanted = "unwanted";

    /// <summary>The field that controllers write.</summary>
    public const string Tuned = "tuned";

    /// <summary>The field that the actions <c>start</c> and <c>stop</c> set.</summary>
    public const string Power = "power";

    /// <summary>The field that users change with <c>only</c>.</summary>
    public const string Own = "own";

    /// <summary>Longer than any pause between an agent's attempts.</summary>
    public const int SilenceMs = 35_000;

    private const int RoundMaxMs = 5_000;

    // An agent that reports a difference has a second round each minute, which may fall halfway between those of its samples.
    private const int PauseOfTwoRoundsMs = 30_000 - RoundMaxMs;

    private const string Operations = """
        "operations": {
          "merge": { "method": "PATCH", "idempotent": true, "contentType": "application/merge-patch+json" },
          "patch": { "method": "PATCH", "contentType": "application/json-patch+json" },
          "start": { "method": "POST", "action": "/start", "idempotent": true, "sets": "power" },
          "stop": { "method": "POST", "action": "/stop", "idempotent": true, "sets": "power" } }
        """;

    private const string ClusterProfile = $$"""
        { "profile": "kubernetes", "services": { "store": {
            "identity": "frontProxy", "operators": ["system:masters"], "ofSite": "{{MergeHistory.Controller}}",
            "defaults": { "id": "metadata.name", "idChosenBy": "client", "naturalKey": "metadata.name", "sameness": "metadata.uid",
              "guard": "metadata.uid", "createdAt": "metadata.creationTimestamp", "actions": { "/scale": "asItem" }, {{Operations}},
              "siteSpecific": ["metadata.uid", "metadata.resourceVersion", "metadata.creationTimestamp", "metadata.managedFields",
                "status"] },
            "resources": { "items": { "collection": "/v1/items" }, "rooms": { "collection": "/v1/rooms", "contains": "room" },
              "roomItems": { "collection": "/v1/rooms/{room}/items" } } } } }
        """;

    private const string CloudProfile = $$"""
        { "profile": "cloud", "services": { "store": { "resources": { "items": {
            "collection": "/v1/items", "id": "id", "naturalKey": "name", "siteSpecific": ["version", "created_at"], {{Operations}} } } } } }
        """;

    private readonly Dictionary<string, (long BeganMs, long LastMs)> _rounds = [];
    private readonly World _world;
    private readonly Dictionary<string, Store> _stores;
    private readonly Dictionary<string, HashSet<string>> _mayKnow;

    public Stores(World world, MergeScenario plan)
    {
        (_world, Plan) = (world, plan);
        _stores = world.Scenario.Sites.ToDictionary(site => site, site => new Store(world, this, site));
        _mayKnow = world.Scenario.Sites.ToDictionary(site => site, _ => new HashSet<string>());
        foreach (var item in plan.Items.Where(item => item.Usage == Usage.Taken)) _stores[item.Sites[^1]].PutOwn(item);
    }

    public MergeScenario Plan { get; }

    public MergeHistory History { get; } = new();

    public string[] Profiles => Plan.Dialect switch { Dialect.Cluster => [ClusterProfile], Dialect.Cloud => [CloudProfile], _ => [] };

    /// <summary>The last call between agents or write to a service.</summary>
    public (long AtMs, string What) LastWork { get; private set; } = (0, "");

    public long NowMs => _world.Now / TimeSpan.TicksPerMillisecond;

    public Store this[string site] => _stores[site];

    public static string CollectionOf(Item item) =>
        item.Usage == Usage.Container ? "/v1/rooms" : item.Container is { } room ? $"/v1/rooms/{room}/items" : "/v1/items";

    public static string? NameIn(JsonNode? document) =>
        document is JsonObject ? (string?)(document["metadata"] ?? document)["name"] : null;

    public void OnWork(string what) => LastWork = (NowMs, what);

    /// <summary>Each agent compares replicas in its own minute. So a short round is no work if that agent was silent before.</summary>
    public void OnComparison(string by, bool reportsDifference, string what)
    {
        var pauseMs = reportsDifference ? PauseOfTwoRoundsMs : SilenceMs;
        var began = _rounds.TryGetValue(by, out var round) && NowMs - round.LastMs < pauseMs ? round.BeganMs : NowMs;
        _rounds[by] = (began, NowMs);
        if (NowMs - began > RoundMaxMs) OnWork(what);
    }

    public void OnWrite(ItemWrite write)
    {
        _mayKnow[write.Site].Add(write.Request);
        Spread();
        History.Writes.Add(write with { AtMs = NowMs, MayKnow = [.. _mayKnow[write.Site]] });
    }

    /// <summary>Notes what the links could have told each site by now. Call it before a link changes.</summary>
    public void Spread()
    {
        var sites = _world.Scenario.Sites;
        var ways = sites.SelectMany(_ => sites, (from, to) => (From: from, To: to)).Where(way => !_world.Links.Way(way.From, way.To).IsCut);
        foreach (var (from, to) in sites.SelectMany(_ => ways)) _mayKnow[to].UnionWith(_mayKnow[from]);
    }
}
