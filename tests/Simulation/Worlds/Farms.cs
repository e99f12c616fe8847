using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// A third application, with an instance at each site: herds, whose heads can be divided between sites as the replicas of a Deployment.
/// Names are chosen by clients. Lists go on in pages, at each site of another size.
/// </summary>
internal sealed class Farms
{
    /// <summary>The service's name.</summary>
    public const string Service = "farm";

    /// <summary>The collection.</summary>
    public const string Herds = "/v1/herds";

    /// <summary>How the names of those begin that are divided.</summary>
    public const string Divided = "herd";

    /// <summary>How the names of those begin of which each site has all.</summary>
    public const string Whole = "flock";

    /// <summary>What its profile says.</summary>
    public const string Profile = """
        { "profile": "f", "services": { "farm": {
            "siteField": "site", "lists": { "elements": "herds", "next": { "parameter": "after", "value": "token", "field": "next" },
              "order": "name" },
            "resources": { "herds": { "collection": "/v1/herds", "id": "name", "idChosenBy": "client", "naturalKey": "name",
              "divisible": "spec.heads",
                "operations": { "merge": { "method": "PATCH", "idempotent": true,
                  "contentType": "application/merge-patch+json" } } } } } } }
        """;

    private readonly World _world;
    private readonly Dictionary<string, SortedDictionary<string, Herd>> _herds = [];
    private readonly Dictionary<string, HerdJudge> _judges;
    private readonly HashSet<(string Site, string Deed)> _done = [];
    private readonly List<Presence> _gone = [];

    /// <summary>One herd, or a site's share of it.</summary>
    private sealed record Herd(long Heads, string Mark, long MadeAt);

    /// <summary>Makes one at each site, with some herds that are the site's own.</summary>
    public Farms(World world)
    {
        _world = world;
        _judges = world.Scenario.Herds.ToDictionary(herd => herd.Key,
            herd => new HerdJudge(herd.Key, herd.Value, IsDivided(herd.Key)) { Allowances = world.Allowances }, StringComparer.Ordinal);
        var chance = world.ChanceFor("farms");
        foreach (var site in world.Scenario.Sites)
        {
            _herds[site] = new(StringComparer.Ordinal);
            for (var left = chance.Next(4); left > 0; left--)
                _herds[site].Add($"{(char)('a' + chance.Next(26))}{left}-of-{site}", new Herd(left, "own", -1));
        }
    }

    /// <summary>Whether all shares are as they should be.</summary>
    public bool IsInOrder => !Judge().Any();

    /// <summary>What was where, and is.</summary>
    public IReadOnlyCollection<Presence> Presences =>
        [.. _gone,
            .. _herds.SelectMany(site => site.Value.Select(one => new Presence(site.Key, one.Key, one.Value.MadeAt, long.MaxValue)))];

    /// <summary>Whether a path is one of its.</summary>
    public static bool Has(string path) => path.StartsWith(Herds, StringComparison.Ordinal);

    /// <summary>Whether sites have shares of a herd.</summary>
    public static bool IsDivided(string herd) => herd.StartsWith(Divided, StringComparison.Ordinal);

    /// <summary>Judges a herd.</summary>
    public HerdJudge JudgeOf(string herd) => _judges[herd];

    /// <summary>Whether every herd has another site than this one.</summary>
    public bool CanLose(string site) => _judges.Values.All(judge => judge.StaysWithout(site));

    /// <summary>What is broken when all has come to rest.</summary>
    public IEnumerable<Violation> Judge() => _judges.SelectMany(judge => judge.Value.Judge(
        [.. _herds.Where(site => !_world.Places.Lost.Contains(site.Key) && site.Value.ContainsKey(judge.Key)).Select(site =>
            new HerdShare(site.Key, site.Value[judge.Key].Heads, site.Value[judge.Key].Mark))],
        _world.Places.Lost));

    /// <summary>How many heads sites that are left have of a herd together, as people are to see it.</summary>
    public long HeadsOf(string herd)
    {
        var heads =
            _herds.Where(site => !_world.Places.Lost.Contains(site.Key)).Select(site => site.Value.GetValueOrDefault(herd)?.Heads ?? 0);
        return IsDivided(herd) ? heads.Sum() : heads.Max();
    }

    /// <summary>Whether a site's service has done what a deed asks for.</summary>
    public bool IsDone(string site, string deed) => _done.Contains((site, deed));

    /// <summary>A site that is up and knows a herd as a replicant, and as its own; this one if it does. Null for none.</summary>
    public Site? SiteKnowing(string herd, string site)
    {
        var key = new ReplicantKey(Service, Herds, herd);
        var knowing = _world.Scenario.Sites.Where(
            name => _world.SiteNamed(name).Replication?.Index.Find(key)?.LocalIds.ContainsKey(name) == true).ToArray();
        return knowing.Length == 0 ? null : _world.SiteNamed(knowing.Contains(site) ? site : knowing[0]);
    }

    /// <summary>
    /// Where each herd is; null while it is so new there that not all sites know it: they tell each other with each heartbeat.
    /// </summary>
    public Dictionary<string, string?> KnownPlaces() => _world.Scenario.Herds.Keys.ToDictionary(herd => herd, string? (herd) =>
    {
        string[] having = [.. _world.Scenario.Sites.Where(site => _herds[site].ContainsKey(herd))];
        return having.All(site => _herds[site][herd].MadeAt < _world.Now - (3 * Bounds.HeartbeatMs * TimeSpan.TicksPerMillisecond))
            && having.All(site => _world.SiteNamed(site).Replication is not { } replication
                || replication.Index.Find(new ReplicantKey(Service, Herds, herd)) is { } record
                    && having.ToHashSet().SetEquals(record.LocalIds.Keys))
            ? string.Join(' ', having)
            : null;
    });

    /// <summary>Tells how each site takes a herd to be divided, for a person who looks for what went wrong.</summary>
    public void TellDivisions(string herd)
    {
        foreach (var site in _world.Scenario.Sites.Select(_world.SiteNamed).Where(site => site.Replication is not null))
        {
            if (site.Replication!.Index.Find(new ReplicantKey(Service, Herds, herd)) is { } record)
                _world.Tell(site.Name, herd, $"takes {herd} to be divided so: {record.Shares}; "
                    + $"its group {string.Join(" & ", site.Replication.Groups.Find(record.Group)?.Founding.Sites ?? [])} is led by "
                    + $"{site.Replication.Groups.Find(record.Group)?.Group?.Status.Leader}");
        }
    }

    // ---- the service ------------------------------------------------------------------------------------------------------

    /// <summary>What the instance at a site answers; null to what is asked of another application.</summary>
    public (int Status, string Body)? Answer(string site, Message asked)
    {
        var parts = asked.First.Split(' ');
        var (method, path, query) = (parts[0], parts[1].Split('?')[0], parts[1].Split('?')[^1]);
        if (!Has(path)) return null;
        var name = path[Herds.Length..].TrimStart('/');
        var answer = (method, name) switch
        {
            ("GET", "") => (200, List(site, query)),
            ("POST", "") => Make(site, JsonNode.Parse(asked.Body)!),
            _ when !_herds[site].ContainsKey(name) => (404, """{"error":"there is none"}"""),
            ("GET", _) => (200, Show(name, _herds[site][name])),
            ("DELETE", _) => Remove(site, name),
            _ => Change(site, name, JsonNode.Parse(asked.Body)!["spec"], isWhole: method == "PUT"),
        };
        if (method == "GET") return answer;
        if (answer.Item1 < 300 && asked.Field("X-Operation") is { } deed) _done.Add((site, deed));
        _world.Tell(site, name.Length > 0 ? name : asked.Field("X-Thing"),
            $"its farm answers {answer.Item1} to {asked.Field("X-Operation") ?? "an agent"}: {method} {parts[1]} {asked.Body}");
        return answer;
    }

    private (int, string) Make(string site, JsonNode sent)
    {
        var name = sent["name"]!.ToString();
        if (_herds[site].ContainsKey(name)) return (409, """{"error":"there is one"}""");
        _herds[site][name] = With(new Herd(0, "", _world.Now), sent["spec"]);
        return (201, Show(name, _herds[site][name]));
    }

    private (int, string) Change(string site, string name, JsonNode? spec, bool isWhole)
    {
        var before = _herds[site][name];
        _herds[site][name] = With(isWhole ? before with { Heads = 0, Mark = "" } : before, spec);
        return (200, Show(name, _herds[site][name]));
    }

    private (int, string) Remove(string site, string name)
    {
        _gone.Add(new Presence(site, name, _herds[site][name].MadeAt, _world.Now));
        _herds[site].Remove(name);
        return (204, "");
    }

    private static Herd With(Herd herd, JsonNode? spec) =>
        herd with { Heads = (long?)spec?["heads"] ?? herd.Heads, Mark = (string?)spec?["mark"] ?? herd.Mark };

    private static string Show(string name, Herd herd) =>
        new JsonObject { ["name"] = name, ["spec"] = new JsonObject { ["heads"] = herd.Heads, ["mark"] = herd.Mark } }.ToJsonString();

    private string List(string site, string query)
    {
        var asked = query.Split('&').Select(one => one.Split('=')).Where(one => one.Length == 2)
            .ToDictionary(one => one[0], one => Uri.UnescapeDataString(one[1]));
        var own = 2 + (_world.Scenario.Sites.IndexOf(site) % 4);
        var most = Math.Min(own, int.Parse(asked.GetValueOrDefault("limit", "99"), CultureInfo.InvariantCulture));
        var left = _herds[site].Where(one => string.CompareOrdinal(one.Key, asked.GetValueOrDefault("after", "")) > 0).ToArray();
        var next = left.Length > most ? $",\"next\":{JsonSerializer.Serialize(left[most - 1].Key)}" : "";
        return $$"""{"herds":[{{string.Join(',', left.Take(most).Select(one => Show(one.Key, one.Value)))}}]{{next}}}""";
    }
}
