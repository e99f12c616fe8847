using System.Text.Json;

namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>Flows of Node-RED, each with one node. All flows together are also one document, which the editor reads and saves.</summary>
internal sealed class FlowDay : Day
{
    private static readonly (string, string) AsEditor = ("Node-RED-API-Version", "v2");

    public override bool HasAction => false;

    public override bool HasDocument => true;

    public override bool MayRepeatReplicants => true;

    public override Task PrepareAsync(Caller[] sites) => Task.WhenAll(sites.Select(ClearAsync));

    public override Task ClearAsync(Caller site) => site.SendAsync("POST", "/flows", "[]", "application/json");

    public override async Task<string> CreateAsync(Caller caller, Thing thing) =>
        $"/flow/{(await caller.JsonAsync("POST", "/flow", FlowOf(thing))).Json.Text("id")}";

    public override async Task<Thing> ReadAsync(Caller caller, string path)
    {
        var flow = (await caller.GetAsync(path)).Json;
        return new(flow.Text("label"), string.Join('+', flow.GetProperty("nodes").EnumerateArray().Select(node => node.Text("name"))));
    }

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        await caller.JsonAsync("PUT", path, FlowOf(changed));
        return path;
    }

    public override Task DeleteAsync(Caller caller, string path) => caller.SendAsync("DELETE", path);

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        foreach (var node in (await caller.GetAsync("/flows")).Json.EnumerateArray())
        {
            if (node.Text("type") == "tab") yield return (node.Text("label"), $"/flow/{node.Text("id")}");
        }
    }

    public override async Task SaveAsync(Caller caller) => await caller.SendAsync(
        "POST", "/flows", (await caller.SendAsync("GET", "/flows", null, null, AsEditor)).Body, "application/json", AsEditor);

    private object FlowOf(Thing thing) =>
        new { label = thing.Name, nodes = new[] { new { id = Place + thing.Name, type = "comment", name = thing.Value, x = 1, y = 1 } } };
}

/// <summary>Routes of Caddy, which are appended to a list and found by their <c>@id</c>. The action sets a field by its path.</summary>
internal sealed class RouteDay : Day
{
    private const string Routes = "/config/apps/http/servers/shop/routes";

    public override Task PrepareAsync(Caller[] sites) => Task.WhenAll(sites.Select(ClearAsync));

    public override Task ClearAsync(Caller site) => site.SendAsync("PATCH", Routes, "[]", "application/json");

    public override async Task<string> CreateAsync(Caller caller, Thing thing)
    {
        await caller.JsonAsync("POST", Routes, RouteOf(thing));
        return $"/id/{Place}-{thing.Name}";
    }

    public override async Task<Thing> ReadAsync(Caller caller, string path) => ThingOf((await caller.GetAsync(path)).Json);

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        await caller.JsonAsync("PATCH", path, RouteOf(changed));
        return path;
    }

    public override async Task<string> ActAsync(Caller caller, string path)
    {
        await caller.JsonAsync("PATCH", $"{path}/terminal", true);
        return path;
    }

    public override Task DeleteAsync(Caller caller, string path) => caller.SendAsync("DELETE", path);

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        foreach (var route in (await caller.GetAsync(Routes)).Json.EnumerateArray())
            yield return (ThingOf(route).Name, $"/id/{route.Text("@id")}");
    }

    // Two routes may have one id, and its path then shows only one of them.
    public override async Task<List<Thing>> HeldAsync(Caller site) =>
        [.. (await site.GetAsync(Routes)).Json.EnumerateArray().Select(ThingOf)];

    private static Thing ThingOf(JsonElement route) => new(
        route.Text("@id").Split('-')[^1], route.GetProperty("handle")[0].Text("body"), route.GetProperty("terminal").GetBoolean() ? 1 : 0);

    private Dictionary<string, object> RouteOf(Thing thing) => new()
    {
        ["@id"] = $"{Place}-{thing.Name}",
        ["handle"] = new[] { new { handler = "static_response", body = thing.Value } },
        ["terminal"] = false,
    };
}
