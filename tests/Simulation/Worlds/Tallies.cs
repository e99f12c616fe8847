using System.Text.Json.Nodes;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The application for <c>&amp;&amp;</c>. Each instance issues revisions of its own, and knows no entity tags.</summary>
internal sealed class Tallies(World world)
{
    /// <summary>The service's name.</summary>
    public const string Service = "tallies";

    /// <summary>The collection.</summary>
    public const string Path = "/v1/tallies";

    /// <summary>The tally to which its first site refuses to append, so that its replica there fails.</summary>
    public const string Fussy = "fussy";

    /// <summary>Its profile.</summary>
    public const string Profile = """
        { "profile": "t", "services": { "tallies": { "resources": {
          "tallies": { "collection": "/v1/tallies", "id": "name", "idChosenBy": "client", "revision": { "field": "rev" },
            "operations": { "put": { "method": "PUT", "creates": true, "idempotent": true },
              "append": { "method": "POST", "action": "/append" } } } } } } }
        """;

    private readonly Dictionary<(string Site, string Name), JsonObject> _all = [];
    private int _issued;

    /// <summary>Whether a path is one of its.</summary>
    public static bool Has(string path) => path.StartsWith(Path, StringComparison.Ordinal);

    /// <summary>The response of the instance at a site; null for a request to another application.</summary>
    public (int Status, string Body)? Answer(string site, Message asked)
    {
        var (method, target) = (asked.First.Split(' ')[0], asked.First.Split(' ')[1]);
        if (!Has(target)) return null;
        var (sent, below) = (asked.Body.Length > 0 ? JsonNode.Parse(asked.Body)!.AsObject() : [], target.Split('?')[0].Split('/')[3..]);
        var (name, value) = (below.FirstOrDefault() ?? (string?)sent["name"] ?? "", (string?)sent["value"]);
        var held = _all.GetValueOrDefault((site, name));
        var response = (method, below.Length) switch
        {
            ("GET", 0) => (200, $"[{string.Join(',', _all.Where(one => one.Key.Site == site).Select(one => one.Value))}]"),
            ("POST", 0) => held is null ? (201, Store(value)) : (409, """{"error":"there is one"}"""),
            ("PUT", 1) when sent["rev"] is { } rev && (string?)rev != (string?)held?["rev"] => (409, """{"error":"outdated"}"""),
            ("PUT", 1) => (held is null ? 201 : 200, Store(value)),
            _ when held is null => (404, """{"error":"there is none"}"""),
            ("GET", 1) => (200, held.ToJsonString()),
            ("DELETE", 1) when _all.Remove((site, name)) => (200, "{}"),
            ("POST", 2) when name == Fussy && site == world.Scenario.Tallies[name][0] => (422, """{"error":"not here"}"""),
            ("POST", 2) => (200, Store($"{held["value"]}+{value}")),
            _ => (405, """{"error":"not allowed"}"""),
        };
        if (method != "GET") world.Tell(site, name, $"its tallies answer {response} to {asked.Field("X-Operation")}: {method} {target}");
        return response;

        string Store(string? next) =>
            (_all[(site, name)] = new() { ["name"] = name, ["value"] = next, ["rev"] = $"{site}-{++_issued}" }).ToJsonString();
    }
}
