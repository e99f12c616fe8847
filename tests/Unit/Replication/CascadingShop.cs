using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A service whose PUT creates what is missing, and that deletes with a shelf all that is on it.</summary>
internal sealed class CascadingShop
{
    private readonly SortedDictionary<string, JsonObject> _things = new(StringComparer.Ordinal);

    /// <summary>The status that it answers to a method and a path without executing the request; null to execute it.</summary>
    public Func<string, string, int?>? Instead { get; set; }

    /// <summary>Changes wait for it.</summary>
    public TaskCompletionSource? Pause { get; set; }

    /// <summary>Whether a DELETE of a collection deletes all that is below its path.</summary>
    public bool DeletesCollections { get; set; }

    public bool IsPaused { get; private set; }

    /// <summary>Whether what is deleted stays until <see cref="Remove"/>.</summary>
    public bool Lingers { get; set; }

    /// <summary>Whether it executes the next create with a default value, and then breaks the connection off.</summary>
    public bool LosesNextResponse { get; set; }

    public JsonObject? this[string path] => _things.GetValueOrDefault(path);

    public void Remove(string path) => _things.Remove(path);

    public async Task<string?> AnswerAsync(Asked asked)
    {
        var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?')[0]);
        if (Instead?.Invoke(method, path) is { } instead) return PairOfSites.Answer(instead, "{}");
        if (method != "GET" && Pause is { } pause)
        {
            IsPaused = true;
            await pause.Task;
        }

        var (status, body) = Execute(method, path, asked.Content.Length > 0 ? JsonNode.Parse(asked.Content)!.AsObject() : []);
        if (method is not ("PUT" or "POST") || !LosesNextResponse) return PairOfSites.Answer(status, body?.ToJsonString() ?? "");
        (LosesNextResponse, body!["colour"]) = (false, "white");
        return null;
    }

    private (int Status, JsonObject? Body) Execute(string method, string path, JsonObject sent)
    {
        if (path.EndsWith("/move", StringComparison.Ordinal)) (method, path) = ("PATCH", path[..^"/move".Length]);
        if (method == "POST") path += $"/{sent["id"]}";
        var (known, id) = (this[path], path[(path.LastIndexOf('/') + 1)..]);
        switch (method)
        {
            case "POST" when known is not null:
                return (409, []);
            case "POST" or "PUT":
                sent["id"] = id;
                if (known?["status"] is { } status) sent["status"] = status.DeepClone();
                return (known is null ? 201 : 200, _things[path] = sent);
            case "DELETE" when DeletesCollections && path.Count('/') == 2:
                foreach (var below in _things.Keys.Where(one => one.StartsWith(path + "/", StringComparison.Ordinal)).ToList())
                    Remove(below);
                return (204, null);
            case var _ when known is null:
                return (404, []);
            case "DELETE" when Lingers:
                known["status"] = "deleting";
                return (202, known);
            case "DELETE":
                foreach (var (other, _) in _things.Where(thing => thing.Value["shelf"]?.ToString() == id).ToList()) Remove(other);
                Remove(path);
                return (204, null);
            default:
                foreach (var (name, value) in sent) known[name] = value?.DeepClone();
                return (200, known);
        }
    }
}
