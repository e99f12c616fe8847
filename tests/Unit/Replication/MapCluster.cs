using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>The least of a Kubernetes API server: UIDs, finalizers, and changes that say of which object they are.</summary>
internal sealed class MapCluster(string site, TimeProvider time)
{
    public const string Maps = "/api/v1/namespaces/a/configmaps";

    private const string Json = "Content-Type: application/json\r\n";

    /// <summary>Where those kinds are made known that are not built in.</summary>
    public const string Definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

    /// <summary>What makes the objects of another group known: they are deleted with it.</summary>
    public const string Definition = "configmaps.shop.example";

    private const string Group = "/apis/shop.example";

    private const string OpenApi = """{"paths":{"/api/v1/namespaces/{namespace}/configmaps/{name}":{"patch":{"parameters":[{"name":"dryRun","in":"query"}]}}}}""";

    private readonly SortedDictionary<string, JsonObject> _objects = new(StringComparer.Ordinal);
    private int _made;

    public bool IsFailing { get; set; }

    /// <summary>Whether it shows nothing now.</summary>
    public bool IsBlind { get; set; }

    /// <summary>Whether it refuses every new object.</summary>
    public bool TakesNone { get; set; }

    /// <summary>With what it refuses every new object for now; null to take them.</summary>
    public string? RefusesNewWith { get; set; }

    /// <summary>The only version in which it has the same objects as of another group.</summary>
    public string Serves { get; set; } = "v1beta1";

    /// <summary>Whether it refuses every change.</summary>
    public bool TakesNoChange { get; set; }

    /// <summary>Whether it tries patches.</summary>
    public bool TakesTrials { get; set; }

    /// <summary>What happens when it is read next.</summary>
    public Action? AtNextRead { get; set; }

    /// <summary>How many changes it was sent, but for trials.</summary>
    public int Changes { get; private set; }

    /// <summary>The collection of its objects in a version of another group.</summary>
    public static string InVersion(string version) => $"{Group}/{version}/namespaces/a/configmaps";

    /// <summary>An object's text.</summary>
    public static string Object(string name, string of, string more = "") => $$$"""{"metadata":{"name":"{{{name}}}"{{{more}}}},"data":{"of":"{{{of}}}"}}""";

    /// <summary>Its own people delete something, past the agent.</summary>
    public void Remove(string name)
    {
        lock (_objects) _objects.Remove(name);
    }

    /// <summary>What was done to an object of this site's own by a request that was made at another site.</summary>
    public List<string> Wrongs { get; } = [];

    public string? Of(string name, string field = "of")
    {
        lock (_objects) return _objects.GetValueOrDefault(name)?["data"]?[field]?.ToString();
    }

    public void Replace(string name, string of, string own = "")
    {
        var made = JsonNode.Parse(Object(name, of))!.AsObject();
        made["own"] = own;
        lock (_objects) Put(name, made);
    }

    /// <summary>Its own people change something, past the agent.</summary>
    public void Change(string name, string of)
    {
        lock (_objects) _objects[name]["data"]!["of"] = of;
    }

    public Task<string?> AnswerAsync(Asked asked)
    {
        var words = asked.FirstLine.Split(' ');
        words[1] = words[1].Replace(Definitions, Maps, StringComparison.Ordinal);
        if (words[1] == Group) return Task.FromResult<string?>(SimulatedSites.Answer(200, $$$"""{"preferredVersion":{"version":"{{{Serves}}}"}}""", Json));
        if (words[1].StartsWith(Group, StringComparison.Ordinal))
        {
            if (!words[1].StartsWith($"{Group}/{Serves}/", StringComparison.Ordinal)) return Task.FromResult<string?>(SimulatedSites.Answer(404, "{}", Json));
            words[1] = Maps + words[1][InVersion(Serves).Length..];
        }

        if (words[0] == "GET" && AtNextRead is { } happens)
        {
            AtNextRead = null;
            happens();
        }

        lock (_objects)
        {
            if (IsFailing && words[0] != "GET") return Task.FromResult<string?>(SimulatedSites.Answer(500, "{}", Json));
            if (IsBlind && words[0] == "GET") return Task.FromResult<string?>(SimulatedSites.Answer(503, "{}", Json));
            if (words[1] == "/openapi/v2") return Task.FromResult<string?>(SimulatedSites.Answer(200, TakesTrials ? OpenApi : "{}", Json));
            if (asked.Content.StartsWith('[')) return Task.FromResult<string?>(SimulatedSites.Answer(415, "{}", Json));
            Judge(words[0], words[1], asked.Content);
            if (words[0] == "PATCH" && words[1].Contains("dryRun=All", StringComparison.Ordinal) && _objects.TryGetValue(words[1].Split('?')[0][(Maps.Length + 1)..], out var known))
            {
                var tried = known.DeepClone().AsObject();
                Merge(tried, JsonNode.Parse(asked.Content)!.AsObject());
                return Task.FromResult<string?>(SimulatedSites.Answer(200, tried.ToJsonString(), Json));
            }

            // What the query of a DELETE with a body says is not read.
            if (words[0] == "DELETE" && (asked.Content.Length > 0 ? JsonNode.Parse(asked.Content)!["dryRun"] is not null : words[1].Contains("dryRun=All", StringComparison.Ordinal)))
                return Task.FromResult<string?>(SimulatedSites.Answer(200, "{}", Json));
            if (words[0] is not "GET") Changes++;
            var (status, body) = Answer(words[0], words[1].Split('?')[0], asked.Content);
            return Task.FromResult<string?>(SimulatedSites.Answer(status, body.ToJsonString(), Json));
        }
    }

    private void Judge(string method, string target, string text)
    {
        var path = target.Split('?')[0];
        if (method is not ("PATCH" or "DELETE") || path.Length <= Maps.Length || _objects.GetValueOrDefault(path[(Maps.Length + 1)..]) is not { } known) return;
        var by = method == "DELETE" ? target[(target.IndexOf('=', StringComparison.Ordinal) + 1)..] : JsonNode.Parse(text)!["by"]?.ToString();
        var uid = text.Length > 0 ? (JsonNode.Parse(text)!["metadata"]?["uid"] ?? JsonNode.Parse(text)!["preconditions"]?["uid"])?.ToString() : null;
        var isRefused = uid is not null && uid != known["metadata"]!["uid"]!.ToString();
        if (!isRefused && known["own"]?.ToString() is { Length: > 0 } && by is { Length: > 0 } && by != site) Wrongs.Add($"{method} by {by} of {known.ToJsonString()}");
    }

    private (int, JsonNode) Answer(string method, string path, string text)
    {
        var said = text.Length > 0 ? JsonNode.Parse(text)!.AsObject() : [];
        var name = path.Length > Maps.Length ? path[(Maps.Length + 1)..] : said["metadata"]?["name"]?.ToString() ?? "";
        if (path == Maps && method == "GET") return (200, new JsonObject { ["items"] = new JsonArray([.. _objects.Values.Select(one => one.DeepClone())]) });
        if (TakesNoChange && method is "PATCH" or "PUT") return (422, new JsonObject { ["reason"] = "Invalid", ["message"] = "it stays" });
        if (method == "POST" && RefusesNewWith is { } why) return (409, new JsonObject { ["reason"] = "Conflict", ["message"] = why });
        if (method == "POST" && TakesNone) return (422, new JsonObject { ["reason"] = "Invalid", ["message"] = "there may be none" });
        if (method == "POST") return _objects.ContainsKey(name) ? (409, new JsonObject { ["reason"] = "AlreadyExists" }) : (201, Put(name, said).DeepClone());
        if (!_objects.TryGetValue(name, out var known)) return (404, new JsonObject { ["reason"] = "NotFound" });
        var metadata = known["metadata"]!.AsObject();
        if ((said["metadata"]?["uid"] ?? said["preconditions"]?["uid"])?.ToString() is { } uid && uid != metadata["uid"]!.ToString()) return (409, new JsonObject { ["reason"] = "Conflict" });
        if (method == "DELETE") metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z";
        else if (method == "PATCH") Merge(known, said);
        else if (method == "PUT") known["data"] = said["data"]?.DeepClone();
        if (metadata["deletionTimestamp"] is not null && metadata["finalizers"] is null) _objects.Remove(name);
        if (name == Definition && method == "DELETE") _objects.Clear();
        return (200, known.DeepClone());
    }

    private JsonObject Put(string name, JsonObject made)
    {
        var metadata = made["metadata"]!.AsObject();
        metadata["uid"] = string.Create(CultureInfo.InvariantCulture, $"{site}-{++_made}");
        metadata["creationTimestamp"] = time.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);
        return _objects[name] = made;
    }

    private static void Merge(JsonObject into, JsonObject said)
    {
        foreach (var (name, value) in said)
        {
            if (value is null) into.Remove(name);
            else if (value is JsonObject inner && into[name] is JsonObject there) Merge(there, inner);
            else into[name] = value.DeepClone();
        }
    }
}
