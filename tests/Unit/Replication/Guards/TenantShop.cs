using System.Text.Json.Nodes;
using System.Web;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Guards;

/// <summary>A service with tenants, with keys that each user has for themselves, and with paths in any case.</summary>
internal sealed class TenantShop(string site)
{
    /// <summary>The response to each create has this in its <c>Location</c>.</summary>
    public const string IssuedToken = "0123456789abcdef0123";

    public const string Profile = """
        { "profile": "shop", "services": { "shop": {
            "whoami": { "path": "/me", "field": "login" }, "siteTokens": ["Session"],
            "trial": { "query": "?dryRun=All", "openApi": "/openapi" },
            "defaults": { "refuses": { "?lock": "a lock belongs to one site" }, "never": "?dryRun=All" },
            "resources": {
              "items": { "collection": "/v1/items", "id": "name", "idChosenBy": "client", "divisible": "count", "renamedBy": "rename",
                "places": ["/stores"] },
              "orders": { "collection": "/v1/orders", "id": "id", "divisible": "count" },
              "jobs": { "collection": "/v1/jobs", "id": "name", "idChosenBy": "client", "divisible": "count",
                "task": { "read": "/tasks/{task}", "status": "state", "succeeded": "done", "failed": "failed" } },
              "keys": { "collection": "/v1/keys", "id": "name", "idChosenBy": "client", "divisible": "count", "belongsTo": "user",
                "sameness": ["uid"] },
              "keypads": { "collection": "/v1/keypads", "id": "name", "idChosenBy": "client", "divisible": "count", "belongsTo": "user" },
              "notes": { "collection": "/v1/items/{item}/notes", "id": "name", "idChosenBy": "client" },
              "rules": { "collection": "/v1/rules", "id": "name", "idChosenBy": "client", "divisible": "count", "createdBy": "PUT" },
              "files": { "collection": "/v1/files", "idChosenBy": "client", "verbatim": "*/*",
                "operations": { "put": { "method": "PUT", "creates": true } } } } } } }
        """;

    private int _made;
    private int _readings;

    /// <summary>The resources by their paths. Another tenant's or user's path has that name before it.</summary>
    public SortedDictionary<string, JsonObject> Things { get; } = new(StringComparer.Ordinal);

    public Task<string?> RespondAsync(Asked asked)
    {
        lock (Things) return Task.FromResult<string?>(Execute(asked));
    }

    private static string Response(int status, JsonNode? body = null, string headers = "") =>
        SimulatedSites.Answer(status, body?.ToJsonString() ?? "{}", $"Content-Type: application/json\r\n{headers}");

    // The agent knows 'namespace' for a word that may choose a tenant, and knows neither 'shelf' nor 'X-Shelf'.
    private string Execute(Asked asked)
    {
        var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?'));
        var (path, query) = (target[0].ToLowerInvariant(), HttpUtility.ParseQueryString(target.ElementAtOrDefault(1) ?? ""));
        var user = asked.Field("Authorization")?.Split(' ')[1];
        if (path == "/me") return Response(200, new JsonObject { ["login"] = user });
        if (!path.StartsWith("/v1/", StringComparison.Ordinal)) return Response(403);
        var owner = path.StartsWith("/v1/key", StringComparison.Ordinal) ? user
            : query["namespace"] ?? query["shelf"] ?? asked.Field("X-Shop-Namespace") ?? asked.Field("X-Shelf")
                ?? asked.Field("X-Tenant");
        var sent = asked.Content.Length > 0 ? JsonNode.Parse(asked.Content)!.AsObject() : [];
        if (query["env"] is { } env && Things.GetValueOrDefault(owner + path)?["env"] is { } own && $"{own}" != env) return Response(404);
        if (query["dryRun"] is not null) return Response(method == "POST" ? 201 : 200, sent);
        return path.EndsWith('s') ? AtCollection(method, owner + path, sent) : AtItem(method, owner + path, sent, query["field"]);
    }

    private string AtCollection(string method, string collection, JsonObject sent)
    {
        var members = Things.Keys.Where(path => path[..path.LastIndexOf('/')] == collection).ToList();
        if (method == "GET") return Response(200, new JsonArray([.. members.Select(path => Things[path].DeepClone())]));
        if (method == "DELETE")
        {
            members.ForEach(path => Things.Remove(path));
            return Response(200);
        }

        var made = $"{collection}/{sent["name"] ?? (sent["id"] = members.Count + 1)}";
        if (Things.ContainsKey(made) && method == "POST") return Response(409);
        (sent["uid"], Things[made]) = (Things.GetValueOrDefault(made)?["uid"]?.DeepClone() ?? $"{site}-{++_made}", sent);
        return Response(201, sent, $"Location: {made[made.IndexOf('/', StringComparison.Ordinal)..]}?state={IssuedToken}\r\n");
    }

    private string AtItem(string method, string path, JsonObject sent, string? field)
    {
        if (method == "POST") (path, sent) = (path[..path.LastIndexOf('/')], new() { ["sold"] = true });
        if (method == "PUT") Things.TryAdd(path, []);
        if (!Things.TryGetValue(path, out var thing)) return Response(404);
        if (method == "GET" && thing.ContainsKey("hasSensor"))
        {
            thing = thing.DeepClone().AsObject();
            thing["reading"] = ++_readings;
        }

        foreach (var (name, value) in sent.Where(member => member.Key != "uid")) thing[name] = value?.DeepClone();
        if (method == "DELETE" && (field is null || !thing.Remove(field))) Things.Remove(path);
        var isTask = method == "PATCH" && path.StartsWith("/v1/jobs", StringComparison.Ordinal);
        return isTask ? Response(202, new JsonObject { ["task"] = "t1" }) : Response(200, thing);
    }
}
