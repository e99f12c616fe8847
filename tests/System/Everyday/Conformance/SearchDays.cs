using System.Text.Json;
using Cheops.Tests.System.Applications;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>Requests to Meilisearch, by npm's client.</summary>
internal abstract class SearchDay : Day
{
    /// <summary>Runs code with the client, as <c>clients/search.cjs</c> describes.</summary>
    protected static async Task<JsonElement> RunAsync(Caller caller, string code) => JsonElement.Parse(await caller.RunClientAsync(
        address => ["node", Application.Script("everyday", "clients/search.cjs"), $"http://{address.Authority}", code]));

    /// <summary>The elements of all pages of a list, which a method of the client reads.</summary>
    protected static async Task<JsonElement.ArrayEnumerator> PagesAsync(Caller caller, string method) => (await RunAsync(caller, $$"""
        const all = [];
        while (true) {
          const page = await client.{{method}}({ offset: all.length, limit: 3 });
          all.push(...page.results);
          if (page.results.length === 0 || all.length >= page.total) return all;
        }
        """)).EnumerateArray();

    protected static async Task<JsonElement[]> AllAsync(Caller site, string collection) =>
        [.. (await site.GetAsync($"{collection}?limit=1000")).Json.GetProperty("results").EnumerateArray()];
}

/// <summary>API keys. Each is at its <c>uid</c> and at its <c>key</c>, and the day changes it by one and revokes it by the other.</summary>
/// <param name="revokesByUid">Whether the agent knows a key as its <c>key</c>, so that the <c>uid</c> is its other id.</param>
internal sealed class SearchKeyDay(bool revokesByUid) : SearchDay
{
    public override bool HasAction => false;

    public override async Task ClearAsync(Caller site)
    {
        foreach (var key in await AllAsync(site, "/keys")) await site.SendAsync("DELETE", $"/keys/{key.Text("uid")}");
    }

    public override Task PrepareAsync(Caller[] sites) => Task.WhenAll(sites.Select(ClearAsync));

    public override async Task<string> CreateAsync(Caller caller, Thing thing)
    {
        var key = $$"""{"name":"{{thing.Name}}","description":"{{thing.Value}}","actions":["search"],"indexes":["*"],"expiresAt":null}""";
        return IdsOf(caller.IsDirect
            ? (await caller.SendAsync("POST", "/keys", key, "application/json")).Json
            : await RunAsync(caller, $"return client.createKey({key})"));
    }

    public override async Task<Thing> ReadAsync(Caller caller, string path) =>
        ThingOf(await RunAsync(caller, $"return client.getKey('{path.Split(' ')[0]}')"));

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        await RunAsync(caller, $$"""await client.updateKey('{{path.Split(' ')[1]}}', { description: '{{changed.Value}}' })""");
        return path;
    }

    public override Task DeleteAsync(Caller caller, string path) => RunAsync(caller, $"await client.deleteKey('{path.Split(' ')[0]}')");

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        foreach (var key in await PagesAsync(caller, "getKeys")) yield return (key.Text("name"), IdsOf(key));
    }

    public override async Task<List<Thing>> HeldAsync(Caller site) => [.. (await AllAsync(site, "/keys")).Select(ThingOf)];

    private static Thing ThingOf(JsonElement key) => new(key.Text("name"), key.Text("description"));

    private string IdsOf(JsonElement key) => revokesByUid ? $"{key.Text("uid")} {key.Text("key")}" : $"{key.Text("key")} {key.Text("uid")}";
}

/// <summary>Indexes, whose changes are tasks that the client awaits. A change sets the primary key, and the action a stop word.</summary>
internal sealed class SearchIndexDay : SearchDay
{
    public override bool AcceptsAnyChange => true;

    public override bool HasUniqueNames => true;

    public override async Task ClearAsync(Caller site)
    {
        foreach (var index in await AllAsync(site, "/indexes")) await site.SendAsync("DELETE", $"/indexes/{index.Text("uid")}");
        await RestAsync(site);
    }

    public override Task PrepareAsync(Caller[] sites) => Task.WhenAll(sites.Select(ClearAsync));

    public override async Task<string> CreateAsync(Caller caller, Thing thing)
    {
        var uid = $"{Place}-{thing.Name}";
        if (caller.IsDirect) await caller.JsonAsync("POST", "/indexes", new { uid, primaryKey = thing.Value });
        else await RunAsync(caller, $$"""await done(client.createIndex('{{uid}}', { primaryKey: '{{thing.Value}}' }))""");
        return uid;
    }

    public override async Task<Thing> ReadAsync(Caller caller, string path)
    {
        var read = await RunAsync(
            caller, $"const index = client.index('{path}'); return [await index.getRawInfo(), await index.getStopWords()]");
        return ThingOf(read[0], read[1]);
    }

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        await RunAsync(caller, $$"""await done(client.updateIndex('{{path}}', { primaryKey: '{{changed.Value}}' }))""");
        return path;
    }

    public override async Task<string> ActAsync(Caller caller, string path)
    {
        await RunAsync(caller, $"await done(client.index('{path}').updateStopWords(['the']))");
        return path;
    }

    public override Task DeleteAsync(Caller caller, string path) => RunAsync(caller, $"await done(client.deleteIndex('{path}'))");

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        foreach (var index in await PagesAsync(caller, "getRawIndexes")) yield return (NameOf(index), index.Text("uid"));
    }

    public override async Task<List<Thing>> HeldAsync(Caller site)
    {
        await RestAsync(site);
        var held = new List<Thing>();
        foreach (var index in await AllAsync(site, "/indexes"))
            held.Add(ThingOf(index, (await site.GetAsync($"/indexes/{index.Text("uid")}/settings/stop-words")).Json));
        return held;
    }

    private static Task RestAsync(Caller site) => Wait.UntilAsync("Meilisearch has ended its tasks", async () =>
        (await site.Anew().GetAsync("/tasks?statuses=enqueued,processing")).Json.GetProperty("results").GetArrayLength() == 0);

    private static string NameOf(JsonElement index) => index.Text("uid").Split('-')[^1];

    private static Thing ThingOf(JsonElement index, JsonElement stopWords) =>
        new(NameOf(index), $"{index.GetProperty("primaryKey")}", stopWords.GetArrayLength());
}
