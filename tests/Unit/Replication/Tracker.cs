using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>
/// A service that sends no <c>Location</c>. A resource has an <c>id</c> that is counted over all collections, and a number within its
/// own. The path has one of them, and may be in another collection than that of the create.
/// </summary>
internal sealed class Tracker
{
    private readonly Dictionary<string, int> _numbers = [];
    private int _made;

    public SortedDictionary<string, JsonObject> Items { get; } = new(StringComparer.Ordinal);

    /// <summary>The field whose value ends an item's path.</summary>
    public string PathField { get; set; } = "id";

    /// <summary>The field with the number within the collection.</summary>
    public string NumberField { get; set; } = "number";

    /// <summary>Where the items of a collection are, if not in it.</summary>
    public Dictionary<string, string> ItemsAt { get; } = [];

    public bool HasLinks { get; set; }

    public bool HasLists { get; set; } = true;

    /// <summary>What each path must end in.</summary>
    public string Suffix { get; set; } = "";

    public bool SendsLocation { get; set; }

    /// <summary>Makes ids; null counts them.</summary>
    public Func<string>? NewId { get; set; }

    /// <summary>The one field of a create's response, with the id; null for the whole resource.</summary>
    public string? CreatedField { get; set; }

    /// <summary>The member in which responses have a resource; null for none.</summary>
    public string? Wrapper { get; set; }

    /// <summary>Gives the body and the headers of the response to a create; null for the usual ones.</summary>
    public Func<JsonObject, (JsonNode? Body, string Headers)>? Created { get; set; }

    /// <summary>The status that goes with <see cref="Created"/>.</summary>
    public int CreatedStatus { get; set; } = 201;

    /// <summary>The status for a path without a trailing slash; 0 where none is needed.</summary>
    public int WithoutSlash { get; set; }

    /// <summary>Whether reads miss every item, as an index that lags does.</summary>
    public bool IsLagging { get; set; }

    /// <summary>Gives the path that the service takes a request's for.</summary>
    public Func<string, string> Route { get; set; } = static path => path;

    /// <summary>Lets a request fail with 503.</summary>
    public Func<string, bool> IsBusy { get; set; } = static _ => false;

    public string[] Titles => [.. Items.Values.Select(item => item["title"]!.ToString()).Order(StringComparer.Ordinal)];

    public JsonObject this[string title] => Items.Values.Single(item => item["title"]!.ToString() == title);

    public string Add(string collection, string title) => Add(collection, new JsonObject { ["title"] = title });

    public Task<string?> AnswerAsync(Asked asked)
    {
        var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?')[0]);
        if (IsBusy($"{method} {path}")) return Answer(503, null);
        if (WithoutSlash != 0 && !path.EndsWith('/')) return Answer(WithoutSlash, null, $"Location: {path}/\r\n");
        if (!path.EndsWith(Suffix, StringComparison.Ordinal)) return Answer(406, null);
        path = Route(path[..^Suffix.Length].TrimEnd('/'));
        var body = asked.Content.Length > 0 ? JsonNode.Parse(asked.Content)!.AsObject() : [];
        if (path == "/me") return Answer(200, new JsonObject { ["login"] = "ada" });
        if (method == "POST" && path.EndsWith("/sell", StringComparison.Ordinal)) return Sell(path[..^"/sell".Length]);
        if (method == "POST")
        {
            if (PathField == "title" && Items.ContainsKey($"{ItemsAt.GetValueOrDefault(path, path)}/{body["title"]}"))
                return Answer(409, null);
            var made = Add(path, body);
            if (Created?.Invoke(Items[made]) is var (created, headers)) return Answer(CreatedStatus, created, headers);
            var shown = CreatedField is null ? Wrapped(Items[made]) : new JsonObject { [CreatedField] = Items[made]["id"]!.DeepClone() };
            return Answer(CreatedField is null ? 201 : 200, shown, SendsLocation ? $"Location: {made}\r\n" : "");
        }

        if (!Items.TryGetValue(path, out var item) || (IsLagging && method == "GET")) return Collection(method, path);
        if (method == "DELETE") Items.Remove(path);
        foreach (var (name, value) in body) item[name] = value?.DeepClone();
        return Answer(200, Wrapped(item));
    }

    /// <summary>Takes every usual spelling of a path, as routers do.</summary>
    public string Leniently(string path)
    {
        path = Uri.UnescapeDataString(path).Split(';')[0].Replace(".json", "", StringComparison.Ordinal);
        path = path.Replace("//", "/", StringComparison.Ordinal).Replace("/./", "/", StringComparison.Ordinal);
        path = path.Replace("/0", "/", StringComparison.Ordinal);
        return Items.Keys.FirstOrDefault(known => known.Equals(path, StringComparison.OrdinalIgnoreCase)) ?? path;
    }

    private JsonObject Wrapped(JsonObject item) => Wrapper is null ? item : new JsonObject { [Wrapper] = item.DeepClone() };

    private string Add(string collection, JsonObject item)
    {
        var above = ItemsAt.GetValueOrDefault(collection, collection);
        item["id"] = NewId is null ? ++_made : NewId();
        item[NumberField] = _numbers[above] = _numbers.GetValueOrDefault(above) + 1;
        var path = $"{above}/{item[PathField]}";
        if (HasLinks) item["url"] = $"http://tracker{path}";
        Items[path] = item;
        return path;
    }

    private Task<string?> Collection(string method, string path)
    {
        if (!HasLists || !_numbers.ContainsKey(path)) return Answer(404, null);
        var paths = Items.Keys.Where(key => key[..key.LastIndexOf('/')] == path).ToArray();
        var list = new JsonArray([.. paths.Select(key => Items[key].DeepClone())]);
        foreach (var key in method == "DELETE" ? paths : []) Items.Remove(key);
        return Answer(200, list);
    }

    private Task<string?> Sell(string path)
    {
        if (!Items.TryGetValue(path, out var item)) return Answer(404, null);
        item["stock"] = item["stock"]!.GetValue<int>() - 1;
        return Answer(200, item);
    }

    private static Task<string?> Answer(int status, JsonNode? body, string headers = "") =>
        Task.FromResult<string?>(
            SimulatedSites.Answer(status, body?.ToJsonString() ?? "{}", $"Content-Type: application/json\r\n{headers}"));
}
