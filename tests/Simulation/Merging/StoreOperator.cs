using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Tests.Simulation.Worlds;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>A person who reads the agents' API, and resolves what is in doubt by a look at the service.</summary>
internal sealed class StoreOperator(World world, Stores stores)
{
    private const string Api = "/_cheops/v1/";

    private readonly List<string> _retried = [];

    /// <summary>The path of each item, once somebody was told it.</summary>
    public Dictionary<string, string> Paths { get; } = stores.Plan.Items.Where(_ => stores.Plan.Dialect == Dialect.Cluster)
        .ToDictionary(item => item.Name, item => $"{Stores.CollectionOf(item)}/{item.Name}");

    /// <summary>The operations that a site has yet to execute, as any site tells them.</summary>
    public IEnumerable<string> Open =>
        from site in world.Scenario.Sites
        from operation in List(site, "operations")
        where !world.Scenario.Sites.Any(one => StepOf(operation, one) == "failed")
        select $"{site} lists {ItemAt((string?)operation["replicant"])} {operation.ToJsonString()}";

    public bool KnowsReplica(string site, string item) => ReplicaOf(site, item)?["localId"] is not null;

    /// <summary>What the sites of an item hold and tell.</summary>
    public ItemAtRest[] Look(Item item) => [.. item.Sites.Select(site => Look(site, item.Name))];

    /// <summary>Resolves what is in doubt at each site.</summary>
    public void Resolve()
    {
        foreach (var site in world.Scenario.Sites)
        {
            foreach (var operation in List(site, "operations").Where(operation => StepOf(operation, site) == "in-doubt"))
            {
                var request = ((string)operation["request"]!).Split("?request=")[^1];
                var write = stores.History.Writes.Find(write => write.Site == site && write.Request == request);
                if (write is { Effect: Effect.Create }) stores[site].UndoCreate(write.Item);
                var isHopeless = _retried.Count(one => one == $"{site} {operation["id"]}") > 2;
                var how = write is { Effect: Effect.Action } ? "done" : isHopeless ? "skip" : "retry";
                _retried.Add($"{site} {operation["id"]}");
                Command(site, $"operations/{operation["id"]}/{how}");
            }
        }
    }

    /// <summary>Begins a command.</summary>
    public void Command(string site, string path) => world.Life.Run(() => world.Watch(path, CommandAsync(site, path)));

    private async Task CommandAsync(string site, string path)
    {
        stores.OnWork($"a person says {path} at {site}");
        var request = new ApiRequest(HttpMethod.Post, Api + path, ImmutableDictionary<string, string>.Empty, MayChange: true);
        var answer = await world.SiteNamed(site).AskApiAsync(request);
        var problem = answer is { Status: >= 300 } ? Encoding.UTF8.GetString(answer.Body.ToArray()) : "";
        world.Tell(site, null, $"a person says {path}: {answer?.Status} {problem}");
    }

    private static string? StepOf(JsonNode operation, string site) => (string?)operation["sites"]![site]?["step"];

    private string? ItemAt(string? path) => Paths.FirstOrDefault(known => known.Value == path).Key;

    // A create in doubt has no path yet.
    private string? ItemOfCreate(JsonNode conflict) => stores.History.Requests
        .Find(request => $"{conflict["lost"]!["value"]}".Contains($"?request={request.Id} ", StringComparison.Ordinal))?.Item;

    private ItemAtRest Look(string site, string item)
    {
        var replica = ReplicaOf(site, item);
        var conflicts = List(site, "conflicts").Where(one => (ItemAt((string?)one["path"]) ?? ItemOfCreate(one)) == item)
            .Select(one => new ToldConflict($"{one["id"]}", $"{one["kind"]}", $"{one["field"]}", $"{one["lost"]!["value"]}"));
        return new ItemAtRest(site, stores[site].FieldsOf(item), [.. conflicts])
        {
            IsListed = replica is not null,
            IsToldApart = (string?)replica?["state"] is "differs" or "missing"
                || List(site, "operations").Any(one => ItemAt((string?)one["replicant"]) == item && StepOf(one, site) == "failed"),
        };
    }

    private JsonNode? ReplicaOf(string site, string item)
    {
        foreach (var replicant in List(site, "replicants"))
        {
            var (path, replica) = ((string)replicant["path"]!, replicant["replicas"]![site]);
            if (stores[site].ItemWith((string?)replica?["localId"]) == item) Paths.TryAdd(item, path);
            if (ItemAt(path) == item) return replica;
        }

        return null;
    }

    private JsonNode[] List(string site, string what)
    {
        using var told = world.SiteNamed(site).LookAt($"{Api}{what}?look=0&limit=1000");
        return told is null ? [] : [.. JsonNode.Parse(told.RootElement.GetProperty(what).GetRawText())!.AsArray().OfType<JsonNode>()];
    }
}
