using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Merging;

/// <summary>A REST service for which the agents have no profile: items by name, orders and notes by number, and files.</summary>
/// <remarks>
/// It validates across fields (<c>min</c>, <c>max</c>), refuses steps (<c>size</c> only grows, <c>immutable</c> ends all changes), counts
/// a <c>version</c> of its own, and shows no <c>password</c>.
/// </remarks>
internal sealed class Shop(int firstNumber)
{
    private readonly Dictionary<string, JsonObject> _documents = [];
    private readonly Dictionary<string, string> _files = [];
    private int _number = firstNumber;

    /// <summary>Awaited between the execution of a change and its response.</summary>
    public Func<RestCall, Task> Executed { get; set; } = static _ => Task.CompletedTask;

    public bool CountsVersions { get; set; } = true;

    /// <summary>A file's content; or a document's fields without quotes, as <c>price=3 stock=50</c>; or <c>gone</c>.</summary>
    public string this[string path]
    {
        get
        {
            lock (_documents) return _documents.TryGetValue(path, out var found) ? Fields(found) : _files.GetValueOrDefault(path, "gone");
        }
    }

    public string Orders
    {
        get
        {
            lock (_documents) return string.Join("; ", In("/v1/orders").Select(Fields).Order(StringComparer.Ordinal));
        }
    }

    public async Task AnswerAsync(RestCall call)
    {
        var (path, body) = (call.Target.Split('?')[0], await call.BodyAsync());
        var isFile = path.StartsWith("/v1/files/", StringComparison.Ordinal);
        (int Status, string Body) answer;
        lock (_documents) answer = isFile ? AnswerFile(call.Method, path, body) : Answer(call.Method, path, body);
        if (call.Method != "GET") await Executed(call);
        await call.AnswerAsync(answer.Status, answer.Body, ("Content-Type", isFile ? "application/octet-stream" : "application/json"));
    }

    private static string Fields(JsonObject document) => string.Join(' ', document.Where(field => field.Key is not ("id" or "version"))
        .Select(field => $"{field.Key}={field.Value?.ToJsonString().Replace("\"", "", StringComparison.Ordinal)}")
        .Order(StringComparer.Ordinal));

    private static string Shown(JsonObject document) => Patched(document, new() { ["password"] = null }).ToJsonString();

    private static JsonObject Patched(JsonObject document, JsonObject patch)
    {
        var result = document.DeepClone().AsObject();
        foreach (var (name, value) in patch)
        {
            if (value is null) result.Remove(name);
            else result[name] = value.DeepClone();
        }

        return result;
    }

    private static (int, string) Refusal(int status, string reason) => (status, $$"""{"error":"{{reason}}"}""");

    private IEnumerable<JsonObject> In(string collection) =>
        _documents.Where(pair => pair.Key.StartsWith(collection + "/", StringComparison.Ordinal)).Select(pair => pair.Value);

    private (int, string) AnswerFile(string method, string path, string body)
    {
        if (method != "PUT") return _files.TryGetValue(path, out var content) ? (200, content) : (404, "");
        var status = _files.ContainsKey(path) ? 200 : 201;
        _files[path] = body;
        return (status, "");
    }

    private (int, string) Answer(string method, string path, string body)
    {
        var item = string.Join('/', path.Split('/').Take(4));
        var (found, sent) = (_documents.GetValueOrDefault(item), body.Length > 0 ? JsonNode.Parse(body)!.AsObject() : []);
        return (method, path.Split('/')[1..]) switch
        {
            ("GET", ["v1", _]) => (200, $"[{string.Join(',', In(path).Select(Shown))}]"),
            ("POST", ["v1", "orders" or "notes"]) => Store($"{path}/{++_number}", Patched(sent, new() { ["id"] = _number })),
            ("PUT", ["v1", "items", var name]) => Store(item, Patched(sent, new() { ["id"] = name })),
            _ when found is null => Refusal(404, "not found"),
            ("GET", [_, _, _]) => (200, Shown(found)),
            ("PATCH", [_, _, _]) => Store(item, Patched(found, sent)),
            ("DELETE", [_, _, _]) when _documents.Remove(item) => (200, "{}"),
            ("POST", [_, _, _, "add"]) => Store(item, Patched(found, new() { ["stock"] = (int)found["stock"]! + (int)sent["n"]! })),
            ("POST", [_, _, _, "sell"]) => Store(item, Patched(found, new() { ["stock"] = (int)found["stock"]! - 1 })),
            _ => Refusal(404, "not found"),
        };
    }

    private (int, string) Store(string path, JsonObject document)
    {
        var before = _documents.GetValueOrDefault(path);
        if ((int?)document["stock"] < 0) return Refusal(409, "sold out");
        if ((int?)document["min"] > (int?)document["max"]) return Refusal(422, "min is above max");
        if ((int?)document["size"] < (int?)before?["size"]) return Refusal(400, "it cannot shrink");
        if (before?["immutable"] is not null && Fields(before) != Fields(document)) return Refusal(422, "it is immutable");
        if (CountsVersions) document["version"] = ++_number;
        _documents[path] = document;
        return (before is null ? 201 : 200, Shown(document));
    }
}
