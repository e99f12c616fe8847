using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>An application that creates by PUT, and deletes a shelf's jars with it. Its profile does not say that.</summary>
internal sealed class Pantries(World world)
{
    /// <summary>The service's name.</summary>
    public const string Service = "pantry";

    /// <summary>The collection of jars.</summary>
    public const string Jars = "/v1/pantry/jars";

    /// <summary>The collection of shelves.</summary>
    public const string Shelves = "/v1/pantry/shelves";

    /// <summary>Its profile.</summary>
    public const string Profile = """
        { "profile": "y", "services": { "pantry": {
          "defaults": { "id": "name", "idChosenBy": "client",
            "operations": { "put": { "method": "PUT", "creates": true, "idempotent": true } } },
          "resources": { "jars": { "collection": "/v1/pantry/jars" }, "shelves": { "collection": "/v1/pantry/shelves" } } } } }
        """;

    private readonly Dictionary<(string Site, string Path), JsonObject> _all = [];

    /// <summary>The jars of which a site has told a person that a change has failed, or is in doubt.</summary>
    public HashSet<string> Reported { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a path is one of its.</summary>
    public static bool Has(string path) => path.StartsWith("/v1/pantry/", StringComparison.Ordinal);

    /// <summary>The response of the instance at a site; null for a request to another application.</summary>
    public (int Status, string Body)? Answer(string site, Message asked)
    {
        var (method, path) = (asked.First.Split(' ')[0], asked.First.Split(' ')[1].Split('?')[0]);
        if (!Has(path)) return null;
        var held = _all.GetValueOrDefault((site, path));
        var response = method switch
        {
            "PUT" => (held is null ? 201 : 200, (_all[(site, path)] = JsonNode.Parse(asked.Body)!.AsObject()).ToJsonString()),
            _ when held is null => (404, """{"error":"there is none"}"""),
            "GET" => (200, held.ToJsonString()),
            "DELETE" => (200, Delete(site, path)),
            _ => (405, """{"error":"not allowed"}"""),
        };
        if (method != "GET") world.Tell(site, asked.Field("X-Thing"), $"its pantry answers {response} to {method} {path}");
        return response;
    }

    /// <summary>At rest, a jar is the same at all its sites, unless a person was told of it.</summary>
    public IEnumerable<Violation> Judge() =>
        from use in world.Scenario.Steps.OfType<UseJar>()
        where !Reported.Contains(use.Jar)
        let seen = (use.Scope ?? world.Scenario.Pantry!).Sites
            .Select(site => _all.GetValueOrDefault((site, $"{Jars}/{use.Jar}"))?.ToJsonString())
        where seen.Distinct().Count() > 1
        select new Violation("a request keeps its place", $"{use.Jar} is {string.Join(" and ", seen.Select(one => one ?? "missing"))}");

    private string Delete(string site, string path)
    {
        foreach (var (key, _) in _all.Where(one => one.Key.Site == site && $"{Shelves}/{one.Value["shelf"]}" == path).ToList())
            _all.Remove(key);
        _all.Remove((site, path));
        return "{}";
    }
}
