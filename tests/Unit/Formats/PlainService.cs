using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Formats;

/// <summary>
/// JSON objects by path. Objects with <c>metadata</c> behave as those of Kubernetes. Others get the next number, unless they have an id.
/// </summary>
internal sealed class PlainService(string site, int firstId)
{
    private const string OpenApi =
        """{"paths":{"/api/v1/namespaces/{namespace}/configmaps":{"post":{"parameters":[{"name":"dryRun","in":"query"}]}}}}""";

    private int _nextId = firstId;

    public SortedDictionary<string, JsonObject> Objects { get; } = new(StringComparer.Ordinal);

    /// <summary>Responds in the service's place; null has the service execute the request.</summary>
    public Func<Asked, Task<string?>?> Instead { get; set; } = static _ => null;

    public static string Response(int status, string body) =>
        SimulatedSites.Answer(status, body, "Content-Type: application/json\r\n");

    /// <summary>From now on requests whose first line begins so get this status, and are not executed.</summary>
    public void Refuse(string beginning, int status) => Instead = asked => asked.FirstLine.StartsWith(beginning, StringComparison.Ordinal)
        ? Task.FromResult<string?>(Response(status, """{"message":"not here"}"""))
        : null;

    public void Recover() => Instead = static _ => null;

    /// <summary>Creates an object past the agent.</summary>
    public void Put(string collection, string body) => Execute(new Asked($"POST {collection} HTTP/1.1", body));

    public Task<string?> RespondAsync(Asked asked) => Instead(asked) ?? Task.FromResult<string?>(Execute(asked));

    public string Execute(Asked asked)
    {
        var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1]);
        var path = target.Split('?')[0];
        if (path == "/openapi/v2") return Response(200, OpenApi);
        var sent = asked.Content.Length > 0 ? JsonNode.Parse(asked.Content)!.AsObject() : [];
        if (method == "POST") return Create(path, sent, target.Contains("dryRun=All", StringComparison.Ordinal));
        if (path.EndsWith('s')) return Response(200, List(path));
        if (!Objects.TryGetValue(path, out var known)) return Response(404, """{"reason":"NotFound"}""");
        if (method is "PUT" or "PATCH")
        {
            foreach (var (name, value) in sent.Where(member => member.Key != "metadata")) known[name] = value?.DeepClone();
        }
        else if (method == "DELETE")
        {
            if (known["metadata"]?["finalizers"] is null) Objects.Remove(path);
            else known["metadata"]!["deletionTimestamp"] = "2000-01-01T00:00:00Z";
        }

        return Response(200, known.ToJsonString());
    }

    private string List(string path) => new JsonObject
    {
        ["items"] = new JsonArray(
            [.. Objects.Where(one => one.Key.StartsWith(path + "/", StringComparison.Ordinal)).Select(one => one.Value.DeepClone())]),
    }.ToJsonString();

    private string Create(string collection, JsonObject sent, bool isDryRun)
    {
        var id = sent["metadata"]?["name"] ?? (sent["id"] ??= _nextId++);
        if (Objects.ContainsKey($"{collection}/{id}")) return Response(409, """{"reason":"AlreadyExists","message":"it exists"}""");
        if (sent["metadata"] is { } metadata) metadata["uid"] = $"{site}-{id}";
        sent.Remove("padding");
        if (!isDryRun) Objects[$"{collection}/{id}"] = sent;
        return Response(201, sent.ToJsonString());
    }
}
