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
    private readonly HashSet<string> _mended = [];

    /// <summary>The path of each item, once somebody was told it.</summary>
    public Dictionary<string, string> Paths { get; } = stores.Plan.Items.Where(_ => stores.Plan.Dialect == Dialect.Cluster)
        .ToDictionary(item => item.Name, item => $"{Stores.CollectionOf(item)}/{item.Name}");

    /// <summary>The operations that a site has yet to execute, as any site tells them.</summary>
    public IEnumerable<string> Open =>
        from site in world.Scenario.Sites
        from operation in List(site, "operations")
        where !world.Scenario.Sites.Any(one => StepOf(operation, one) == "failed")
        select $"{site} lists {ItemAt((string?)operation["replicant"])} {operation.ToJsonString()}";

    /// <summary>The replicants that sites list for actions, which create nothing.</summary>
    public IEnumerable<string> ListedActions =>
        from site in world.Scenario.Sites
        from replicant in List(site, "replicants")
        where ((string)replicant["path"]!).Contains("/increment/", StringComparison.Ordinal)
        select $"{site} lists {replicant["path"]}";

    public bool KnowsReplica(string site, string item) => ReplicantOf(site, item)?["replicas"]![site]?["localId"] is not null;

    /// <summary>What the sites of an item hold and tell.</summary>
    public ItemAtRest[] Look(Item item) => [.. item.Sites.Select(site => Look(site, item.Name))];

    /// <summary>Resolves what is in doubt at each site, and repairs what is unverified.</summary>
    public void Resolve()
    {
        foreach (var site in world.Scenario.Sites)
        {
            foreach (var operation in List(site, "operations").Where(operation => StepOf(operation, site) == "in-doubt"))
            {
                var request = RequestOf(operation);
                var write = stores.History.Writes.Find(write => write.Site == site && write.Request == request);
                if (write is { Effect: Effect.Create })
                {
                    stores[site].UndoCreate(write.Item);
                    stores.History.TakenBackAt[(site, write.Item)] = stores.History.Writes.Count;
                }

                var isRefused = (string?)operation["decision"] is "refused" or "notExecuted";
                if (isRefused && write is { Effect: Effect.Change or Effect.Action }) stores[site].UndoChange(write.Item);
                var isHopeless = _retried.Count(one => one == $"{site} {operation["id"]}") > 2;
                var how = isRefused ? "skip" : write is { Effect: not Effect.Create } ? "done" : isHopeless ? "skip" : "retry";
                _retried.Add($"{site} {operation["id"]}");
                Command(site, $"operations/{operation["id"]}/{how}");
            }

            // No repair vouches for an action that the profile does not describe, so the person skips that afterwards.
            foreach (var operation in List(site, "operations").Where(operation => StepOf(operation, site) == "unverified"))
            {
                if (ItemAt((string?)operation["replicant"]) is { } item && _mended.Add($"{site} {operation["id"]}"))
                {
                    stores.History.RepairedAt.TryAdd((site, item), stores.History.Writes.Count);
                    Mend(site, item, site);
                }
                else
                {
                    Command(site, $"operations/{operation["id"]}/skip");
                }
            }
        }
    }

    /// <summary>Begins a command.</summary>
    public void Command(string site, string path) => world.Life.Run(() => world.Watch(path, CommandAsync(site, path)));

    /// <summary>Begins to repair one site's replica of an item.</summary>
    public void Mend(string at, string item, string site) => world.Life.Run(() => world.Watch(
        $"repair of {item}", CommandAsync(at, $"replicants/{Uri.EscapeDataString(Paths[item])}/mend", item, mended: site)));

    /// <summary>Begins to change an item's operator.</summary>
    public void Begin(SetMode step) => world.Life.Run(() => world.Watch($"mode of {step.Item}", SetModeAsync(step)));

    private async Task SetModeAsync(SetMode step)
    {
        if (!Paths.TryGetValue(step.Item, out var path) || !world.SiteNamed(step.Site).IsUp) return;
        var mode = new ModeChange(step.Item, step.Operator, stores.NowMs);
        stores.History.Modes.Add(mode);
        world.Tell(step.Site, step.Item, $"a person asks for {step.Operator}");
        (mode.Status, mode.Told) = await CommandAsync(step.Site, $"replicants/{Uri.EscapeDataString(path)}/mode", step.Item, step.Operator);
        mode.AnsweredAtMs = stores.NowMs;
    }

    private async Task<(int Status, string Problem)> CommandAsync(
        string site, string path, string? item = null, string? symbol = null, string? mended = null)
    {
        stores.OnWork($"a person says {path} at {site}");
        var parameters = ImmutableDictionary<string, string>.Empty;
        if (symbol is not null) parameters = parameters.Add("operator", symbol);
        if (mended is not null) parameters = parameters.Add("site", mended);

        // The person says 'done' only of what has created nothing.
        if (path.EndsWith("/done", StringComparison.Ordinal)) parameters = parameters.Add("localId", "none");
        var answer = await world.SiteNamed(site).AskApiAsync(new ApiRequest(HttpMethod.Post, Api + path, parameters, MayChange: true));
        var problem = answer is { Status: > 200 } ? Encoding.UTF8.GetString(answer.Body.ToArray()) : "";
        world.Tell(site, item, $"a person says {path} {symbol}: {answer?.Status} {problem}");
        return (answer?.Status ?? 0, problem);
    }

    // A site that has an operation from a snapshot lists it without its query, so the person looks at the other sites too.
    private string? RequestOf(JsonNode operation) => world.Scenario.Sites.SelectMany(site => List(site, "operations"))
        .Where(listed => $"{listed["id"]}" == $"{operation["id"]}").Select(listed => $"{listed["request"]}".Split("?request="))
        .FirstOrDefault(parts => parts.Length > 1)?[^1];

    private static string? StepOf(JsonNode operation, string site) => (string?)(operation["sites"] as JsonObject)?[site]?["step"];

    private string? ItemAt(string? path) => Paths.FirstOrDefault(known => known.Value == path).Key;

    // A create in doubt has no path yet.
    private string? ItemOfCreate(JsonNode conflict) => stores.History.Requests
        .Find(request => $"{conflict["lost"]!["value"]}".Contains($"?request={request.Id} ", StringComparison.Ordinal))?.Item;

    private ItemAtRest Look(string site, string item)
    {
        var replicant = ReplicantOf(site, item);
        var replica = replicant?["replicas"]![site];
        var conflicts = List(site, "conflicts").Where(one => (ItemAt((string?)one["path"]) ?? ItemOfCreate(one)) == item)
            .Select(one => new ToldConflict($"{one["id"]}", $"{one["kind"]}", $"{one["field"]}", $"{one["lost"]!["value"]}")
            {
                Author = $"{one["lost"]!["user"]}@{one["lost"]!["site"]}",
            });
        return new ItemAtRest(site, stores[site].FieldsOf(item), [.. conflicts])
        {
            IsListed = replica is not null,
            Resources = stores[site].CountOf(item),
            Operator = (string?)replicant?["operator"],
            Own = stores[site].OwnOf(item),
            IsToldApart = (string?)replica?["state"] is "differs" or "missing"
                || List(site, "operations").Any(one => ItemAt((string?)one["replicant"]) == item && StepOf(one, site) == "failed"),
        };
    }

    private JsonNode? ReplicantOf(string site, string item)
    {
        foreach (var replicant in List(site, "replicants"))
        {
            var (path, replica) = ((string)replicant["path"]!, replicant["replicas"]![site]);
            if (stores[site].ItemWith((string?)replica?["localId"]) == item) Paths.TryAdd(item, path);
            if (ItemAt(path) == item) return replicant;
        }

        return null;
    }

    private JsonNode[] List(string site, string what)
    {
        using var told = world.SiteNamed(site).LookAt($"{Api}{what}?look=0&limit=1000");
        return told is null ? [] : [.. JsonNode.Parse(told.RootElement.GetProperty(what).GetRawText())!.AsArray().OfType<JsonNode>()];
    }
}
