using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>Issues of a repository. Their paths have their numbers, which are not their ids. The action is a comment.</summary>
internal sealed class GiteaDay : Day
{
    private string Issues => $"/api/v1/repos/boss/{Place}/issues";

    public override async Task PrepareAsync(Caller[] sites)
    {
        await Task.WhenAll(sites.Select(async site =>
        {
            // An issue elsewhere, so that no id is its issue's number.
            await site.JsonAsync("POST", "/api/v1/user/repos", new { name = Place + "-other" });
            await site.JsonAsync("POST", $"/api/v1/repos/boss/{Place}-other/issues", new { title = "other" });
            await site.JsonAsync("POST", "/api/v1/user/repos", new { name = Place });
        }));
    }

    public override async Task<string> CreateAsync(Caller caller, Thing thing) =>
        PathOf((await caller.JsonAsync("POST", Issues, new { title = thing.Name, body = thing.Value })).Json);

    public override async Task<Thing> ReadAsync(Caller caller, string path) => ThingOf((await caller.GetAsync(path)).Json);

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed) =>
        PathOf((await caller.JsonAsync("PATCH", path, new { body = changed.Value })).Json);

    public override async Task<string> ActAsync(Caller caller, string path)
    {
        await caller.JsonAsync("POST", $"{path}/comments", new { body = "seen" });
        return path;
    }

    public override Task DeleteAsync(Caller caller, string path) => caller.SendAsync("DELETE", path);

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        for (var next = $"{Issues}?limit=2"; next is not null;)
        {
            var page = await caller.GetAsync(next);
            foreach (var issue in page.Json.EnumerateArray()) yield return (ThingOf(issue).Name, PathOf(issue));
            next = Caller.NextOf(page);
        }
    }

    public override async Task<List<Thing>> HeldAsync(Caller site) =>
        [.. (await site.GetAsync(Issues)).Json.EnumerateArray().Select(ThingOf)];

    private static Thing ThingOf(JsonElement issue) => new(issue.Text("title"), issue.Text("body"), issue.Number("comments"));

    private string PathOf(JsonElement issue) => $"{Issues}/{issue.Text("number")}";
}

/// <summary>Silences. A change is a POST with the id in its body, and gives a new id since it changes a matcher.</summary>
internal sealed class AlertmanagerDay : Day
{
    private const string Silences = "/api/v2/silences";

    public override bool HasAction => false;

    public override async Task<string> CreateAsync(Caller caller, Thing thing) =>
        PathOf((await caller.JsonAsync("POST", Silences, SilenceOf(thing))).Json.Text("silenceID"));

    public override async Task<Thing> ReadAsync(Caller caller, string path) => ThingOf((await caller.GetAsync(path)).Json);

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        var silence = SilenceOf(changed);
        silence["id"] = (await caller.GetAsync(path)).Json.Text("id");
        return PathOf((await caller.JsonAsync("POST", Silences, silence)).Json.Text("silenceID"));
    }

    public override Task DeleteAsync(Caller caller, string path) => caller.SendAsync("DELETE", path);

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        foreach (var silence in (await caller.GetAsync($"{Silences}?filter=day%3D{Place}")).Json.EnumerateArray())
        {
            if (silence.GetProperty("status").Text("state") != "expired") yield return (ThingOf(silence).Name, PathOf(silence.Text("id")));
        }
    }

    private static string PathOf(string id) => $"/api/v2/silence/{id}";

    private static Thing ThingOf(JsonElement silence) => new(silence.Text("comment"), silence.GetProperty("matchers")[1].Text("value"));

    private static JsonObject Matcher(string name, string value) => new() { ["name"] = name, ["value"] = value, ["isRegex"] = false };

    private JsonObject SilenceOf(Thing thing) => JsonSerializer.SerializeToNode(new
    {
        matchers = new[] { Matcher("day", Place), Matcher("job", thing.Value) },
        startsAt = "2020-01-01T00:00:00Z",
        endsAt = "2999-01-01T00:00:00Z",
        createdBy = Place,
        comment = thing.Name,
    })!.AsObject();
}

/// <summary>Documents with ids and revisions of the service's choice, and a list in them. The action adds an attachment.</summary>
internal sealed class CouchDay : Day
{
    // An attachment makes its document.
    public override bool AcceptsAnyChange => true;

    public override Task PrepareAsync(Caller[] sites) => Task.WhenAll(sites.Select(site => site.SendAsync("PUT", $"/{Place}")));

    public override async Task<string> CreateAsync(Caller caller, Thing thing)
    {
        var document = new { name = thing.Name, value = thing.Value, tags = new[] { thing.Name } };
        return $"/{Place}/{(await caller.JsonAsync("POST", $"/{Place}", document)).Json.Text("id")}";
    }

    public override async Task<Thing> ReadAsync(Caller caller, string path)
    {
        var document = (await caller.GetAsync(path)).Json;
        var name = document.TryGetProperty("tags", out var tags) ? string.Join('+', tags.EnumerateArray()) : "";
        return new(name, document.Text("value"), document.TryGetProperty("_attachments", out var all) ? all.EnumerateObject().Count() : 0);
    }

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        var document = JsonNode.Parse((await caller.GetAsync(path)).Body)!;
        document["value"] = changed.Value;
        await caller.JsonAsync("PUT", path, document);
        return path;
    }

    public override async Task<string> ActAsync(Caller caller, string path)
    {
        await caller.SendAsync("PUT", $"{path}/note?rev={(await caller.GetAsync(path)).Json.Text("_rev")}", "seen", "text/plain");
        return path;
    }

    public override async Task DeleteAsync(Caller caller, string path) =>
        await caller.SendAsync("DELETE", $"{path}?rev={(await caller.GetAsync(path)).Json.Text("_rev")}");

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        for (var skip = 0; ; skip += 2)
        {
            var rows = (await caller.GetAsync($"/{Place}/_all_docs?include_docs=true&limit=2&skip={skip}")).Json.GetProperty("rows");
            foreach (var row in rows.EnumerateArray()) yield return (row.GetProperty("doc").Text("name"), $"/{Place}/{row.Text("id")}");
            if (rows.GetArrayLength() < 2) yield break;
        }
    }
}

/// <summary>Products with small numbers as ids, in pages with numbers. The action sells one.</summary>
internal sealed class StockDay : Day
{
    private const string Products = "/api/products/";

    // Earlier tests have left the sites' counters apart. A day begins with equal ones, so that the same numbers meet in every run.
    public override async Task PrepareAsync(Caller[] sites)
    {
        var counters = await Task.WhenAll(sites.Select(CountAsync));
        for (var site = 0; site < sites.Length; site++)
        {
            while (counters[site] < counters.Max()) counters[site] = await CountAsync(sites[site]);
        }

        static async Task<int> CountAsync(Caller site)
        {
            var id = (await site.JsonAsync("POST", Products, new { name = "filler" })).Json.Number("id");
            await site.SendAsync("DELETE", $"{Products}{id}/");
            return id;
        }
    }

    public override async Task ClearAsync(Caller site)
    {
        foreach (var product in await ProductsAsync(site)) await DeleteAsync(site, PathOf(product));
    }

    public override async Task<string> CreateAsync(Caller caller, Thing thing) =>
        PathOf((await caller.JsonAsync("POST", Products, new { name = $"{Place} {thing.Name}", colour = thing.Value })).Json);

    public override async Task<Thing> ReadAsync(Caller caller, string path) => ThingOf((await caller.GetAsync(path)).Json);

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed) =>
        PathOf((await caller.JsonAsync("PATCH", path, new { colour = changed.Value })).Json);

    public override async Task<string> ActAsync(Caller caller, string path) =>
        PathOf((await caller.SendAsync("POST", $"{path}sell/")).Json);

    public override Task DeleteAsync(Caller caller, string path) => caller.SendAsync("DELETE", path);

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        foreach (var product in await ProductsAsync(caller)) yield return (ThingOf(product).Name, PathOf(product));
    }

    public override async Task<List<Thing>> HeldAsync(Caller site) => [.. (await ProductsAsync(site)).Select(ThingOf)];

    private static string PathOf(JsonElement product) => $"{Products}{product.Text("id")}/";

    private static Thing ThingOf(JsonElement product) =>
        new(product.Text("name").Split(' ')[^1], product.Text("colour"), product.Number("sold"));

    private async Task<List<JsonElement>> ProductsAsync(Caller caller)
    {
        var products = new List<JsonElement>();
        for (var next = Products; next is not null;)
        {
            var page = (await caller.GetAsync(next)).Json;
            products.AddRange(page.GetProperty("results").EnumerateArray());
            next = page.GetProperty("next").GetString() is { } url ? Caller.TargetOf(url) : null;
        }

        return products.FindAll(product => product.Text("name").StartsWith(Place, StringComparison.Ordinal));
    }
}

internal static class JsonMembers
{
    /// <summary>A string, or a number as it is written; empty for none.</summary>
    public static string Text(this JsonElement json, string member) => json.TryGetProperty(member, out var value) ? $"{value}" : "";

    public static int Number(this JsonElement json, string member) => int.Parse(json.Text(member), CultureInfo.InvariantCulture);
}
