using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Dashboard;

/// <summary>A service whose clients name the items, with <c>PUT /v1/items/NAME</c>. It counts its requests.</summary>
internal sealed class ItemsService : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, string> _items = new();
    private readonly RestService _rest;
    private int _requests;

    public ItemsService(string address) => _rest = new RestService(AnswerAsync, address, 19000);

    public string Url => _rest.Url;

    public int Requests => Volatile.Read(ref _requests);

    /// <summary>The body of the 400 with which it refuses changes; null while it executes them.</summary>
    public string? Refusal { get; set; }

    /// <summary>Whether it responds to a PATCH with 500, which leaves open whether it has executed it.</summary>
    public bool FailsPatches { get; set; }

    public int? PriceOf(string name) => _items.TryGetValue($"/v1/items/{name}", out var item) ? (int?)JsonNode.Parse(item)!["price"] : null;

    public ValueTask DisposeAsync() => _rest.DisposeAsync();

    private static string Merged(string item, string patch)
    {
        var merged = JsonNode.Parse(item)!;
        foreach (var (name, value) in JsonNode.Parse(patch)!.AsObject()) merged[name] = value?.DeepClone();
        return merged.ToJsonString();
    }

    private async Task AnswerAsync(RestCall call)
    {
        Interlocked.Increment(ref _requests);
        var (path, body) = (Uri.UnescapeDataString(call.Target.Split('?')[0]), await call.BodyAsync());
        var exists = _items.TryGetValue(path, out var item);
        var (status, answer) = call.Method switch
        {
            "GET" when path == "/v1/items" => (200, $"[{string.Join(',', _items.Values)}]"),
            "GET" => exists ? (200, item!) : (404, "{}"),
            _ when Refusal is { } refusal => (400, refusal),
            "PATCH" when FailsPatches => (500, "{}"),
            "PATCH" when exists => (200, _items[path] = Merged(item!, body)),
            "PUT" => (exists ? 200 : 201, _items[path] = body),
            "DELETE" => (_items.TryRemove(path, out _) ? 200 : 404, "{}"),
            _ => (405, "{}"),
        };
        await call.AnswerJsonAsync(status, answer);
    }
}
