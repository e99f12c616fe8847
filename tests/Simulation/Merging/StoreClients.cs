using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>The clients of the <see cref="Stores"/>. Each reads an item at its site, and changes it if it is there.</summary>
internal sealed class StoreClients(World world, Stores stores, StoreOperator person)
{
    private const string Json = "application/json";
    private const string MergePatch = "application/merge-patch+json";

    private readonly Life _life = world.NewLife("store clients");
    private int _waiting;

    public bool AreQuiet => _waiting == 0;

    public void Begin(AskOfItem ask) => _life.Run(() => world.Watch($"client of {ask.Item}", AskAsync(ask)));

    /// <summary>Begins a request that is in no history. The task ends while time passes.</summary>
    public Task<Message?> Send(string site, string method, string path, string body, string? scope = null)
    {
        List<(string, string)> fields =
        [
            ("Host", Stores.Service), ("Connection", "close"), ("X-Operation", "trial"),
            ("Content-Type", method == "PATCH" ? MergePatch : Json), ("Authorization", $"Bearer {MergeScenario.Users[0]}"),
        ];
        if (scope is not null) fields.Add(("Scope", $"{Stores.Service}: {scope}"));
        Task<Message?> response = null!;
        var request = Message.Encode($"{method} {path} HTTP/1.1", body, [.. fields]);
        _life.Run(() => world.Watch($"client of {path}", response = Exchanges.AskAsync(world, site, Stores.Service, "trial", request)));
        return response;
    }

    private async Task AskAsync(AskOfItem ask)
    {
        _waiting++;
        if (await PrepareAsync(ask) is { } call)
        {
            var meant = ask.What is "start" or "stop" ? Stores.Power : ask.What;
            var request = new ItemRequest(IdOf(ask), ask.Item, ask.Site, ask.User, stores.NowMs) { OnlyAt = ask.OnlyAt, Meant = meant };
            stores.History.Requests.Add(request);
            world.Tell(ask.Site, ask.Item, $"{ask.User} asks {request.Id}: {ask.Verb} {ask.What} by {call.Method} {call.Target}");

            // Operations and conflicts show the target, so each names its request.
            var response = await SendAsync(ask, call with { Target = $"{call.Target}?request={request.Id}" });
            (request.Status, request.AnsweredAtMs) = (response?.Status ?? 0, stores.NowMs);
            world.Tell(ask.Site, ask.Item, $"{ask.User} gets {request.Status} for {request.Id} {response?.Field("Cheops-Replicas")}");
            if (response is { Status: >= 400 }) world.Tell(ask.Site, ask.Item, $"its body is {response.Body}");
            if (ask.Verb == Verb.Create && request.IsAcknowledged && JsonNode.Parse(response!.Body)!["id"] is { } id)
                person.Paths[ask.Item] = $"/v1/items/{id}";
        }

        _waiting--;
    }

    private static string IdOf(AskOfItem ask) => $"m{ask.Number}";

    private async Task<Call?> PrepareAsync(AskOfItem ask)
    {
        if (ask.Verb == Verb.Create) return stores[ask.Site].CountOf(ask.Item) == 0 ? CreateOf(ask) : null;
        if (!person.Paths.TryGetValue(ask.Item, out var path) || stores[ask.Site].CountOf(ask.Item) == 0) return null;

        // To a site that has lost its disk, a replica is its own until it has heard otherwise.
        if (stores.History.LostAtMs.ContainsKey(ask.Site) && !person.KnowsReplica(ask.Site, ask.Item)) return null;
        var began = stores.NowMs;
        if (await SendAsync(ask with { NamesSites = false, OnlyAt = null }, new Call("GET", path)) is not { Status: 200 } read) return null;
        var document = JsonNode.Parse(read.Body)!;
        stores.History.Reads.Add(new(ask.Item, ask.Site, began, stores.NowMs, (int?)document["spec"]![MergeHistory.Count] ?? 0));
        return ask.Verb switch
        {
            Verb.Read => null,
            Verb.Delete => new Call("DELETE", path),
            Verb.Act when ask.What is "start" or "stop" => new Call("POST", $"{path}/{ask.What}", $$"""{"mode":"{{IdOf(ask)}}"}"""),
            Verb.Act => new Call("POST", $"{path}/{ask.What}"),
            _ => ChangeOf(ask, path, document),
        };
    }

    private Call CreateOf(AskOfItem ask)
    {
        var (id, item) = (IdOf(ask), stores.Plan[ask.Item]);
        var name = stores.Plan.Dialect == Dialect.Cluster ? $"\"metadata\":{{\"name\":\"{ask.Item}\"}}" : $"\"name\":\"{ask.Item}\"";
        var more = item.Usage switch { Usage.Limits => ""","min":3000,"max":8000,"size":0""", Usage.Stock => ""","stock":2""", _ => "" };
        var spec = $$"""{"birth":"{{id}}","a":"{{id}}","env":[{"name":"a","value":"{{id}}"}],"count":0{{more}}}""";
        return new Call("POST", Stores.CollectionOf(item), $"{{{name},\"spec\":{spec}}}");
    }

    // A number ends in that of its request, so no two requests write the same.
    private static Call? ChangeOf(AskOfItem ask, string path, JsonNode document)
    {
        var value = JsonNode.Parse(ask.Value.Length > 0 ? $"{ask.Value}{ask.Number:000}" : $"\"{IdOf(ask)}\"");
        var (member, place, verb) = (ask.What, ask.What, "add");
        if (ask.What.Split('[', ']') is [var list, var key, _])
        {
            var index = document["spec"]![list]?.AsArray().FirstOrDefault(element => (string?)element!["name"] == key)?.GetElementIndex();
            (member, place, verb) = index is null ? (list, $"{list}/-", "add") : (list, $"{list}/{index}", "replace");
            value = new JsonObject { ["name"] = key, ["value"] = value };
        }

        var step = new JsonObject { ["op"] = ask.Verb == Verb.Remove ? "remove" : verb, ["path"] = $"/spec/{place}" };
        if (ask.Verb == Verb.Set) step["value"] = value;
        var patch = new JsonArray(step);
        if (Documents.Patched(document, patch) is not { } changed) return null;
        var merge = $$"""{"spec":{"{{member}}":{{changed["spec"]![member]?.ToJsonString() ?? "null"}} } }""";
        return ask.Form switch
        {
            Form.Put => new Call("PUT", path, changed.ToJsonString()),
            Form.JsonPatch => new Call("PATCH", path, patch.ToJsonString(), "application/json-patch+json"),
            _ => new Call("PATCH", member == "replicas" ? $"{path}/scale" : path, merge, MergePatch),
        };
    }

    // Without a profile, only its scope tells an action from a create below the item.
    private string? ScopeOf(AskOfItem ask, Call call)
    {
        var item = stores.Plan[ask.Item];
        if (ask.OnlyAt is { } site) return $"only({site})";
        if (ask.Verb == Verb.Create)
        {
            var sites = string.Join($" {item.Operator} ", item.Sites);
            return item.IsNeed ? null : item.Container is { } room && stores.Plan[room].IsNeed ? $"deep({sites})" : sites;
        }

        var told = stores.History.Modes.FindLast(mode => mode.Item == item.Name && mode.Status == 200)?.Operator ?? item.Operator;
        var isUndescribed = call.Method == "POST" && stores.Plan.Dialect == Dialect.Plain;

        // With '&&' below a replicant of '&~', it would be warned of, and keep no order.
        var mayMerge = world.Scenario.Steps.OfType<SetMode>().Any(mode => mode.Item == item.Name && mode.Operator == "&~");
        if (isUndescribed && mayMerge && told == "&&") told = "&";
        return ask.NamesSites || isUndescribed ? string.Join($" {told} ", item.Sites) : null;
    }

    private Task<Message?> SendAsync(AskOfItem ask, Call call)
    {
        List<(string, string)> fields =
        [
            ("Host", Stores.Service), ("Connection", "close"), ("X-Operation", IdOf(ask)), ("X-Thing", ask.Item),
            ("Content-Type", call.Type), ("Authorization", $"Bearer {ask.User}"),
        ];
        if (ScopeOf(ask, call) is { } scope) fields.Add(("Scope", $"{Stores.Service}: {scope}"));
        var request = Message.Encode($"{call.Method} {call.Target} HTTP/1.1", call.Body, [.. fields]);
        return Exchanges.AskAsync(world, ask.Site, Stores.Service, IdOf(ask), request);
    }

    private sealed record Call(string Method, string Target, string Body = "", string Type = Json);
}
