using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Upgrades;

/// <summary>The twin of the service in tests/Releases/record: collections of JSON objects. It goes on with what that one had.</summary>
internal sealed class RecordedService : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly JsonObject _resources;
    private readonly List<(string Method, string Path, string? Credential)> _changes = [];
    private readonly RestService _rest;
    private int _lastId;

    public RecordedService(string address, JsonNode resources)
    {
        _resources = resources.DeepClone().AsObject();
        _lastId = _resources.Max(one => (int)one.Value!["id"]!) + 10;
        _rest = new RestService(AnswerAsync, address);
    }

    public string Url => _rest.Url;

    /// <summary>The requests other than GET that it has had, in order.</summary>
    public IReadOnlyList<(string Method, string Path, string? Credential)> Changes
    {
        get
        {
            lock (_gate) return [.. _changes];
        }
    }

    /// <summary>The one resource with that key; null for none.</summary>
    public JsonNode? Find(string key)
    {
        lock (_gate) return _resources.SingleOrDefault(one => (string?)one.Value!["key"] == key).Value?.DeepClone();
    }

    public ValueTask DisposeAsync() => _rest.DisposeAsync();

    private async Task AnswerAsync(RestCall call)
    {
        var body = await call.BodyAsync();
        var (status, answer) = Execute(call, JsonNode.Parse(body.Length > 0 ? body : "{}")!.AsObject());
        await call.AnswerJsonAsync(status, answer);
    }

    private (int Status, string Answer) Execute(RestCall call, JsonObject body)
    {
        var path = call.Target.Split('?')[0];
        var isCollection = path.Count('/') == 2;
        lock (_gate)
        {
            if (call.Method is not ("GET" or "HEAD")) _changes.Add((call.Method, path, call.Head["Authorization"]));
            if (isCollection && call.Method == "POST")
            {
                body["id"] = ++_lastId;
                body["created_at"] = DateTimeOffset.UtcNow;
                _resources[$"{path}/{_lastId}"] = body;
                return (201, body.ToJsonString());
            }

            var below = _resources.Where(one => one.Key.StartsWith($"{path}/", StringComparison.Ordinal));
            if (isCollection) return (200, $"[{string.Join(',', below.Select(one => one.Value!.ToJsonString()))}]");
            if (_resources[path] is not { } resource) return (404, "{}");
            if (call.Method == "DELETE") _resources.Remove(path);
            foreach (var (name, value) in body.Where(member => call.Method == "PUT" && member.Key is not ("id" or "created_at")))
                resource[name] = value?.DeepClone();
            return (200, resource.ToJsonString());
        }
    }
}
