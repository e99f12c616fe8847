using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Fleets;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>One site's service in a chain. It is as Kubernetes, with workloads that roll out and crash, and with Jobs.</summary>
internal sealed class Cluster(World world, Chain chain, string site)
{
    public const string Jobs = "/v1/jobs";

    /// <summary>How long a workload rolls out, and a Job runs.</summary>
    public const int WorkMs = 2_500;

    private const int CrashesAfterMs = 8_000;

    private ImmutableSortedDictionary<string, Resource> _resources =
        ImmutableSortedDictionary.Create<string, Resource>(StringComparer.Ordinal);
    private int _issued = 1000 * (world.Scenario.Sites.IndexOf(site) + 1);

    private sealed record Resource(string Name, Goods Goods, int Uid, int Version, int Generation, long ChangedMs, DateTimeOffset Made)
    {
        public bool Fails { get; init; }
    }

    /// <summary>Until when all its pods are down.</summary>
    public long DownUntilMs { get; set; }

    /// <summary>What it has, without hooks.</summary>
    public Dictionary<string, Goods> Items =>
        _resources.Values.Where(one => !Goods.Is(Goods.Hook, one.Name)).ToDictionary(one => one.Name, one => one.Goods);

    public static string CollectionOf(string item) => Goods.Is(Goods.Hook, item) ? Jobs : Till.Items;

    /// <summary>What a client creates.</summary>
    public static JsonNode DocumentOf(string item, Goods goods)
    {
        var document = JsonNode.Parse($$"""
            {"metadata":{"name":"{{item}}"},"spec":{"value":"{{goods.Value}}","store":"{{goods.Store}}"} }
            """)!;
        var metadata = document["metadata"]!;
        if (Goods.Is(Goods.Workload, item)) (document["kind"], document["spec"]!["replicas"]) = ("Deployment", 1);
        if (Goods.Is(Goods.Chart, item)) metadata["annotations"] = new JsonObject { ["meta.helm.sh/release-name"] = "shop" };
        if (!Goods.Is(Goods.Hook, item)) return document;
        (document["kind"], metadata["generateName"]) = ("Job", Goods.Hook);
        metadata["annotations"] = new JsonObject { ["argocd.argoproj.io/hook"] = "PreSync" };
        return document;
    }

    public static Goods? GoodsIn(JsonNode? document) =>
        ((string?)document?["spec"]?["value"], (string?)document?["spec"]?["store"]) is ({ } value, { } store) ? new(value, store) : null;

    public bool HasCrashed(string item) => Goods.Is(Goods.Workload, item) && _resources.GetValueOrDefault(item) is { } workload
        && (world.NowMs < DownUntilMs
            || (chain.StockOf(workload.Goods.Value) is { Crashes: true } && world.NowMs > workload.ChangedMs + CrashesAfterMs));

    /// <inheritdoc cref="Till.Backup"/>
    public Action Backup()
    {
        var resources = _resources;
        return () => _resources = resources;
    }

    public (int Status, string Body) Answer(Message asked)
    {
        var (method, path) = (asked.First.Split(' ')[0], asked.First.Split(' ')[1].Split('?')[0]);
        var sent = asked.Body.Length > 0 ? JsonNode.Parse(asked.Body) : null;
        if (path.EndsWith("/tokenreviews", StringComparison.Ordinal)) return Till.Review(sent!);
        var (isOfAgent, isOfCollection) = (asked.Field("X-Operation") is null, path is Jobs or Till.Items);
        if (isOfCollection && method == "GET")
        {
            var listed = _resources.Values.Where(one => CollectionOf(one.Name) == path).Select(one => Show(one).ToJsonString());
            return (200, $$"""{"items":[{{string.Join(',', listed)}}]}""");
        }

        var name = isOfCollection ? Stores.NameIn(sent) ?? "" : path.Split('/')[^1];
        var known = _resources.GetValueOrDefault(name);
        var (status, body) = isOfCollection ? known is null ? Write(name, null, sent, isOfAgent) : Refusal(409, "it already exists")
            : known is null ? Refusal(404, "there is none")
            : Route(method, known, sent, isOfAgent);
        var sender = isOfAgent ? "the agent" : "a client";
        if (method != "GET") world.Tell(site, name, $"its cluster answers {status} to {sender}: {method} {name} {Said(sent)}");
        return (status, body);
    }

    private static string? Said(JsonNode? sent) => (sent is JsonObject whole ? whole["spec"] : sent)?.ToJsonString();

    private static (int, string) Refusal(int status, string why) => (status, $$"""{"message":"{{why}}"}""");

    private (int Status, string Body) Route(string method, Resource known, JsonNode? sent, bool isOfAgent)
    {
        if (method == "DELETE")
        {
            _resources = _resources.Remove(known.Name);
            chain.Note(new Stocked(site, known.Name, known.Goods, null, isOfAgent));
        }

        return (method, sent) switch
        {
            ("GET" or "DELETE", _) => (200, Show(known).ToJsonString()),
            ("PUT", JsonObject whole) => Write(known.Name, known, whole, isOfAgent),
            ("PATCH", JsonArray patch) => Write(known.Name, known, Documents.Patched(Show(known), patch), isOfAgent),
            ("PATCH", JsonObject patch) => Write(known.Name, known, Documents.Merged(Show(known), patch), isOfAgent),
            _ => Refusal(405, "not allowed"),
        };
    }

    private (int Status, string Body) Write(string name, Resource? before, JsonNode? document, bool isOfAgent)
    {
        if (GoodsIn(document) is not { } goods) return Refusal(422, "the request does not fit");
        if (before is not null && (Differs("uid", before.Uid) || Differs("resourceVersion", before.Version)))
            return Refusal(409, "the object has been modified");
        if (isOfAgent && chain.StockOf(goods.Value)?.RefusedAt == site) return Refusal(422, "not here");
        if (before?.Goods == goods) return (200, Show(before).ToJsonString());

        var made = before?.Made ?? world.Clock.GetUtcNow() + world.SiteNamed(site).ClockOff;
        var after = new Resource(name, goods, before?.Uid ?? ++_issued, ++_issued, (before?.Generation ?? 0) + 1, world.NowMs, made)
        {
            Fails = chain.StockOf(name)?.HookFailsAt == site,
        };
        _resources = _resources.SetItem(name, after);
        chain.Note(new Stocked(site, name, before?.Goods, goods, isOfAgent));
        return (before is null ? 201 : 200, Show(after).ToJsonString());

        bool Differs(string field, int own) => (string?)document!["metadata"]?[field] is { } named && named != $"{own}";
    }

    private JsonNode Show(Resource resource)
    {
        var document = DocumentOf(resource.Name, resource.Goods);
        var metadata = document["metadata"]!;
        (metadata["uid"], metadata["resourceVersion"]) = ($"{resource.Uid}", $"{resource.Version}");
        (metadata["generation"], metadata["creationTimestamp"]) = (resource.Generation, $"{resource.Made:s}Z");
        metadata["managedFields"] = JsonNode.Parse("""
            [{"manager":"kubectl","operation":"Update","fieldsV1":{"f:spec":{"f:value":{},"f:store":{},"f:replicas":{}},
              "f:metadata":{"f:generateName":{},"f:annotations":{"f:meta.helm.sh/release-name":{},"f:argocd.argoproj.io/hook":{}}}}}]
            """);
        if (StatusOf(resource) is { } status) document["status"] = JsonNode.Parse(status);
        return document;
    }

    // The old pod runs until the new one is ready.
    private string? StatusOf(Resource resource)
    {
        var isDone = world.NowMs >= resource.ChangedMs + WorkMs;
        var end = resource.Fails ? "Failed" : "Complete";
        if (Goods.Is(Goods.Hook, resource.Name)) return isDone ? $$"""{"conditions":[{"type":"{{end}}","status":"True"}]}""" : "{}";
        var pods = !HasCrashed(resource.Name) && (isDone || resource.Generation > 1) ? 1 : 0;
        return !Goods.Is(Goods.Workload, resource.Name) ? null : $$"""
            {"observedGeneration":{{resource.Generation}},"replicas":1,"updatedReplicas":{{(isDone ? 1 : 0)}},
             "readyReplicas":{{pods}},"availableReplicas":{{pods}} }
            """;
    }
}
