using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>
/// One site's instance of the <see cref="Stores"/>. It wants <c>min</c> at most <c>max</c>, a <c>size</c> that never shrinks, and no
/// negative <c>stock</c>. A container takes its items with it.
/// </summary>
internal sealed class Store(World world, Stores stores, string site)
{
    private const string SecondPath = "/v1/offers";

    private readonly SortedDictionary<string, Resource> _resources = new(StringComparer.Ordinal);
    private readonly Random _chance = world.ChanceFor($"store of {site}");
    private int _issued = 1000 * (world.Scenario.Sites.IndexOf(site) + 1);

    /// <summary>The users whose tokens it refuses.</summary>
    public List<string> Expired { get; } = [];

    /// <summary>Runs once, at the next write.</summary>
    public Action? AtNextWrite { get; set; }

    /// <summary>Whether it responds to a change with 200, and leaves the item as it is.</summary>
    public bool Declines { get; set; }

    public Safe Safe { get; } = new(site);

    private bool IsCluster => stores.Plan.Dialect == Dialect.Cluster;

    /// <summary>The fields of an item's newest replica; none without one.</summary>
    public Dictionary<string, string> FieldsOf(string item) => Documents.FieldsOf(ReplicasOf(item).LastOrDefault().Value?.Spec);

    public string? OwnOf(string item) => (string?)ReplicasOf(item).LastOrDefault().Value?.Spec[Stores.Own];

    public int CountOf(string item) => ReplicasOf(item).Count();

    /// <summary>The item that has an id here.</summary>
    public string? ItemWith(string? id) => _resources.Values.FirstOrDefault(resource => $"{resource.Id}" == id)?.Name;

    public void PutOwn(Item item) => _resources[$"{Stores.CollectionOf(item)}/{item.Name}"] =
        new Resource(item.Name, ++_issued, world.Clock.GetUtcNow().AddDays(-1), new JsonObject { ["a"] = "own" }) { IsOwn = true };

    /// <summary>A person deletes what a create in doubt has made.</summary>
    public void UndoCreate(string item)
    {
        foreach (var (path, _) in ReplicasOf(item).ToList()) _resources.Remove(path);
    }

    /// <summary>A person takes the last change of an item back.</summary>
    public void UndoChange(string item)
    {
        foreach (var (path, now) in ReplicasOf(item).ToList()) _resources[path] = now with { Spec = now.Previous!, Version = ++_issued };
    }

    /// <summary>Somebody changes a field of an item past the agent.</summary>
    public void Tamper(string item, string field, string value)
    {
        var (path, now) = ReplicasOf(item).Last();
        var spec = now.Spec.DeepClone().AsObject();
        spec[field] = value;
        _resources[path] = now with { Spec = spec, Version = ++_issued };
    }

    /// <summary>Somebody deletes an item past the agent.</summary>
    public void Lose(string item) => _resources.Remove(ReplicasOf(item).Last().Key);

    /// <summary>A path that no profile describes, at which a PATCH changes an item too.</summary>
    public string SecondPathOf(string item) => $"{SecondPath}/{ReplicasOf(item).Last().Key.Split('/')[^1]}";

    public (int Status, string Body) Answer(Message asked)
    {
        var (method, path) = (asked.First.Split(' ')[0], asked.First.Split(' ')[1].Split('?')[0]);
        var sent = asked.Body.Length > 0 ? JsonNode.Parse(asked.Body) : null;
        if (path.EndsWith("/tokenreviews", StringComparison.Ordinal))
            return (201, $$"""{"status":{"authenticated":true,"user":{"username":"{{sent!["spec"]!["token"]}}","groups":["staff"]} } }""");
        var user = asked.Field("X-Remote-User") ?? asked.Field("Authorization")?.Split(' ')[^1] ?? MergeHistory.Agent;
        var call = new Call(method, path, user, asked.Field("X-Operation") ?? "", sent);
        var (status, body) = !IsCluster && Expired.Contains(user) ? Refusal(401, "the token has expired") : Route(call);
        if (method == "GET") return (status, body);
        var what = $"{status} to {user}, {call.Request}: {method} {path} {asked.Body}";
        stores.OnWork($"{site} answers {what}");
        world.Tell(site, asked.Field("X-Thing"), $"its store answers {what}{(status < 300 ? "" : $" {body}")}");
        return (status, body);
    }

    private static (int, string) Refusal(int status, string why) => (status, $$"""{"message":"{{why}}"}""");

    private static string ParentOf(string path) => path[..path.LastIndexOf('/')];

    private static long NumberIn(JsonNode spec, string name) => (long?)spec[name] ?? 0;

    private IEnumerable<KeyValuePair<string, Resource>> ReplicasOf(string item) =>
        _resources.Where(one => one.Value.Name == item && !one.Value.IsOwn);

    private (int Status, string Body) Route(Call call)
    {
        var (parent, last) = (ParentOf(call.Path), call.Path.Split('/')[^1]);
        if (Safe.Has(call.Path)) return Safe.Answer(call.Method, last, call.Body);
        if (parent == SecondPath && _resources.Keys.FirstOrDefault(path =>
            path.EndsWith($"/{last}", StringComparison.Ordinal)) is { } first)
            return Route(call with { Path = first });
        if (last is "items" or "rooms")
        {
            if (call.Method == "POST") return parent == "/v1" || _resources.ContainsKey(parent) ? Create(call) : Refusal(404, "no room");
            var listed = _resources.Where(one => ParentOf(one.Key) == call.Path).Select(one => Show(one.Value).ToJsonString());
            return (200, $$"""{"items":[{{string.Join(',', listed)}}]}""");
        }

        if (_resources.TryGetValue(parent, out var resource)) return Act(call with { Path = parent }, resource, last);
        if (!_resources.TryGetValue(call.Path, out resource)) return Refusal(404, "there is none");
        return (call.Method, call.Body) switch
        {
            ("GET", _) => Read(call, resource),
            ("DELETE", _) => Delete(call),
            ("PUT", JsonObject whole) => Change(call, resource, whole),
            ("PATCH", JsonArray patch) => Change(call, resource, Documents.Patched(Show(resource), patch)),
            ("PATCH", JsonObject patch) => Change(call, resource, Documents.Merged(Show(resource), patch)),
            _ => Refusal(405, "not allowed"),
        };
    }

    // Now and then a controller writes the status right after a read, so the reader's version is stale.
    private (int, string) Read(Call call, Resource resource)
    {
        if (IsCluster && _chance.Next(12) == 0) _resources[call.Path] = resource with { Version = ++_issued };
        return (200, Show(resource).ToJsonString());
    }

    private (int, string) Create(Call call)
    {
        if (Stores.NameIn(call.Body) is not { } name || call.Body!["spec"] is not { } spec) return Refusal(400, "no name or spec");
        var resource = new Resource(name, ++_issued, world.Clock.GetUtcNow() + world.SiteNamed(site).ClockOff, spec);
        var path = $"{call.Path}/{(IsCluster ? name : resource.Id)}";
        return _resources.ContainsKey(path) ? Refusal(409, "it already exists") : Put(call with { Path = path }, Effect.Create, resource);
    }

    private (int, string) Delete(Call call)
    {
        foreach (var (path, resource) in _resources.ToList())
        {
            if (!$"{path}/".StartsWith($"{call.Path}/", StringComparison.Ordinal)) continue;
            _resources.Remove(path);
            Record(call, Effect.Delete, resource, null);
        }

        return (200, "{}");
    }

    private (int, string) Change(Call call, Resource resource, JsonNode? document)
    {
        if (document?["spec"] is not { } spec) return Refusal(422, "the request does not fit");
        if (Differs("uid", resource.Id)) return Refusal(409, "Precondition failed: UID in precondition");
        if (Differs("resourceVersion", resource.Version)) return Refusal(409, "the object has been modified");
        return Declines ? (200, Show(resource).ToJsonString()) : Put(call, Effect.Change, resource with { Spec = spec });

        bool Differs(string name, int own) => (string?)document["metadata"]?[name] is { } named && named != $"{own}";
    }

    private (int, string) Act(Call call, Resource resource, string action)
    {
        var stock = NumberIn(resource.Spec, "stock");
        var (effect, patch) = (call.Method, action) switch
        {
            ("POST", "increment") => (Effect.Action, $"\"count\":{NumberIn(resource.Spec, MergeHistory.Count) + 1}"),
            ("POST", "sell") => (Effect.Action, $"\"stock\":{stock - 1}"),
            ("POST", "double") => (Effect.Action, $"\"stock\":{stock * 2}"),
            ("POST", "start" or "stop") => (Effect.Change, $"\"power\":\"{call.Body!["mode"]}\""),
            ("PATCH", "scale") => (Effect.Change, $"\"replicas\":{call.Body!["spec"]!["replicas"]}"),
            _ => default,
        };
        if (patch is null) return Refusal(405, "not allowed");
        var response = Put(call, effect, resource with { Spec = Documents.Merged(resource.Spec, JsonNode.Parse($"{{{patch}}}")!) });
        return response.Status == 200 ? (200, """{"done":true}""") : response;
    }

    private (int Status, string Body) Put(Call call, Effect effect, Resource after)
    {
        var (before, spec) = (_resources.GetValueOrDefault(call.Path), after.Spec);
        if (NumberIn(spec, "min") > NumberIn(spec, "max")) return Refusal(422, "min is above max");
        if (before is not null && NumberIn(spec, "size") < NumberIn(before.Spec, "size")) return Refusal(422, "size cannot shrink");
        if (NumberIn(spec, "stock") < 0) return Refusal(409, "sold out");
        if (spec[Stores.Unwanted] is not null && stores.Plan[after.Name].Sites[^1] == site) return Refusal(422, "not wanted here");
        if (spec["env"] is JsonArray list && list.Select(one => (string?)one!["name"]).OfType<string>().Distinct().Count() < list.Count)
            return Refusal(422, "elements need distinct names");
        _resources[call.Path] = after = after with { Version = ++_issued, Previous = before?.Spec };
        Record(call, effect, before, after);
        return (before is null ? 201 : 200, Show(after).ToJsonString());
    }

    private void Record(Call call, Effect effect, Resource? before, Resource? after)
    {
        AtNextWrite?.Invoke();
        AtNextWrite = null;
        var name = (before ?? after)!.Name;
        if (before is { IsOwn: true }) world.Violate("what others have is let be", $"{name}: {call.Request} has changed {site}'s own");
        stores.OnWrite(new(site, name, call.User, call.Request, effect, Documents.FieldsOf(before?.Spec), Documents.FieldsOf(after?.Spec))
        {
            Own = (string?)after?.Spec[Stores.Own],
        });
    }

    private JsonNode Show(Resource resource)
    {
        var (name, id, at, spec) = resource;

        // What only a controller has written, deep does not copy.
        var manager = stores.Plan[name].IsNeed ? "kubectl" : "kube-controller";
        return JsonNode.Parse(IsCluster
            ? $$"""
                {"metadata":{"name":"{{name}}","uid":"{{id}}","resourceVersion":"{{resource.Version}}","creationTimestamp":"{{at:s}}Z",
                   "managedFields":[{"manager":"{{manager}}","fieldsV1":{"f:spec":{"f:{{Stores.Tuned}}":{} } } }]},
                 "spec":{{spec.ToJsonString()}},"status":{"seen":{{resource.Version}} } }
                """
            : $$"""{"id":{{id}},"name":"{{name}}","version":{{resource.Version}},"created_at":"{{at:s}}Z","spec":{{spec}} }""")!;
    }

    private sealed record Call(string Method, string Path, string User, string Request, JsonNode? Body);

    private sealed record Resource(string Name, int Id, DateTimeOffset At, JsonNode Spec)
    {
        public int Version { get; init; }

        public JsonNode? Previous { get; init; }

        public bool IsOwn { get; init; }
    }
}
