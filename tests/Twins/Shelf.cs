using System.Collections.Concurrent;
using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins;

/// <summary>A plain REST service. An item has the name that it is posted with, and an order gets a number. A code is unique.</summary>
/// <remarks>A deletion takes along what is below its resource, and what names that as its <c>order</c> or <c>item</c>.</remarks>
public class Shelf(TimeProvider time, int firstNumber)
{
    private int _number = firstNumber;

    public ConcurrentDictionary<string, JsonObject> Things { get; } = new();

    /// <summary>Each write as <c>METHOD PATH USER</c>.</summary>
    public ConcurrentQueue<string> Writes { get; } = new();

    /// <summary>The users by their tokens; null where anybody may do anything.</summary>
    public Dictionary<string, string>? Tokens { get; set; }

    /// <summary>The status of a read of what is not there.</summary>
    public int MissingStatus { get; set; } = 404;

    /// <summary>What stands before the number in an order's id; null where the id is a number.</summary>
    public string? IdPrefix { get; set; }

    public int PriceMax { get; set; } = int.MaxValue;

    /// <summary>The price of a resource that is created without one; null for none.</summary>
    public int? DefaultPrice { get; set; }

    /// <summary>Characters of a member that the service adds to each new resource.</summary>
    public int Padding { get; set; }

    /// <summary>Whether every request gets 503.</summary>
    public bool IsBusy { get; set; }

    /// <summary>The one request, as <c>METHOD PATH</c>, that gets 503; null for none.</summary>
    public string? BusyFor { get; set; }

    /// <summary>The status of every read of some paths, whatever is there.</summary>
    public ConcurrentDictionary<string, int> ReadsRefused { get; } = new();

    /// <summary>Whether a resource says when it was created, which tells it from a later one with its id.</summary>
    public bool HasTimes { get; set; } = true;

    /// <summary>Runs before the effect of a request, given as <c>METHOD PATH</c>.</summary>
    public Func<string, Task>? BeforeEffect { get; set; }

    /// <summary>Runs between the effect of a request, given as <c>METHOD PATH</c>, and its response.</summary>
    public Func<string, Task>? BeforeResponse { get; set; }

    public string? this[string path, string field] => Things.GetValueOrDefault(path)?[field]?.ToString();

    /// <summary>Loses its things, and counts ids on from a number, as a service does that is put back to a backup.</summary>
    public void Restore(int lastNumber)
    {
        Things.Clear();
        _number = lastNumber;
    }

    public async Task<(int Status, string Json)> AnswerAsync(string method, string target, string? authorization, string text)
    {
        var path = target.Split('?')[0];
        var user = Tokens is null ? "" : Tokens.GetValueOrDefault(authorization?.Replace("Bearer ", "", StringComparison.Ordinal) ?? "");
        var body = text.Length > 0 ? JsonNode.Parse(text) as JsonObject : null;
        if (user is not null && method is not ("GET" or "HEAD")) Writes.Enqueue($"{method} {path} {user}".Trim());
        if (BeforeEffect is { } first) await first($"{method} {path}");
        var (status, answer) = IsBusy || BusyFor == $"{method} {path}" ? (503, null)
            : user is null ? (401, null)
            : method == "GET" && ReadsRefused.TryGetValue(path, out var refusal) ? (refusal, null)
            : path == "/whoami" ? (200, new JsonObject { ["name"] = user })
            : (int?)body?["price"] > PriceMax ? (422, new JsonObject { ["message"] = "too expensive" })
            : Do(method, path, body);
        if (BeforeResponse is { } hook) await hook($"{method} {path}");
        return (status, answer?.ToJsonString() ?? "{}");
    }

    private static bool GoesWith(string path, JsonObject thing, string deleted) =>
        $"{path}/".StartsWith(deleted + "/", StringComparison.Ordinal)
        || deleted == $"/v1/orders/{thing["order"]}" || deleted == $"/v1/items/{thing["item"]}";

    private JsonNode NextId() => Interlocked.Increment(ref _number) is var number && IdPrefix is null ? number : $"{IdPrefix}{number}";

    private (int, JsonNode?) Do(string method, string path, JsonObject? body)
    {
        if (method == "DELETE" && body is not null) return (400, null);
        if (body?["code"] is { } code && Things.Any(one => one.Key != path && JsonNode.DeepEquals(one.Value["code"], code)))
            return (400, new JsonObject { ["message"] = "the code is in use" });
        if (method == "POST")
        {
            body!["id"] = body["name"]?.DeepClone() ?? NextId();
            body["created_at"] = HasTimes ? time.GetUtcNow().ToString("O") : null;
            if (Padding > 0) body["padding"] = new string('x', Padding);
            if (DefaultPrice is { } price) body["price"] ??= price;
            return Things.TryAdd($"{path}/{body["id"]}", body) ? (201, body) : (409, null);
        }

        if (!Things.TryGetValue(path, out var thing))
        {
            var listed = Things.Where(one => one.Key.StartsWith(path + "/", StringComparison.Ordinal)).Select(one => one.Value.DeepClone());
            return method == "GET" && path.Count('/') == 2 ? (200, new JsonArray([.. listed]))
                : (method == "GET" ? MissingStatus : 404, null);
        }

        foreach (var (gone, _) in Things.Where(one => method == "DELETE" && GoesWith(one.Key, one.Value, path)))
            Things.TryRemove(gone, out _);
        if (method is not ("PUT" or "PATCH")) return (200, thing);

        var changed = method == "PUT" ? [] : thing.DeepClone().AsObject();
        foreach (var (name, value) in body!)
        {
            if (value is null) changed.Remove(name);
            else changed[name] = value.DeepClone();
        }

        (changed["id"], changed["created_at"]) = (thing["id"]?.DeepClone(), thing["created_at"]?.DeepClone());
        return (200, Things[path] = changed);
    }
}
