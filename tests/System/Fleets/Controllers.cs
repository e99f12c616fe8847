using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;

namespace Cheops.Tests.System.Fleets;

/// <summary>Plays one site's controllers past its agent: it ends Jobs, rolls Deployments out, and binds claims.</summary>
internal sealed class Controllers : IAsyncDisposable
{
    private readonly HttpClient _api;
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _running;

    public Controllers(HttpClient api) => (_api, _running) = (api, Task.Run(RunAsync));

    /// <summary>What has run or been rolled out, as <c>NAME IMAGE</c>, in order.</summary>
    public ConcurrentQueue<string> Done { get; } = new();

    /// <summary>The image whose Jobs fail.</summary>
    public string Failing { get; set; } = "";

    /// <summary>The image whose Deployments have no available pod.</summary>
    public string Crashing { get; set; } = "";

    public async Task<JsonNode?> ReadAsync(string path)
    {
        using var response = await _api.GetAsync(path);
        return response.IsSuccessStatusCode ? JsonNode.Parse(await response.Content.ReadAsStringAsync()) : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _running;
        _ending.Dispose();
        _api.Dispose();
    }

    private async Task RunAsync()
    {
        while (!_ending.IsCancellationRequested)
        {
            await Task.Delay(300);
            await SettleAsync("/apis/apps/v1", "deployments", one => ImageOf(one) == Crashing ? Crashed(one) : RolledOut(one));
            await SettleAsync("/apis/batch/v1", "jobs", Ended);
            await SettleAsync("/api/v1", "persistentvolumeclaims",
                claim => (string?)claim["status"]?["phase"] == "Bound" ? null : """{"phase":"Bound"}""");
        }
    }

    private async Task SettleAsync(string group, string kind, Func<JsonNode, string?> statusOf)
    {
        foreach (var item in (await ReadAsync($"{group}/{kind}"))?["items"]?.AsArray() ?? [])
        {
            if (statusOf(item!) is not { } status) continue;
            if (ImageOf(item!) is { } image && $"{item!["metadata"]!["name"]} {image}" is var done && Done.LastOrDefault() != done)
                Done.Enqueue(done);
            using var patch = new StringContent($$"""{"status":{{status}}}""", Encoding.UTF8, "application/merge-patch+json");
            using var response = await _api.PatchAsync(
                $"{group}/namespaces/{item!["metadata"]!["namespace"]}/{kind}/{item["metadata"]!["name"]}/status", patch);
        }
    }

    private static string? ImageOf(JsonNode item) => (string?)item["spec"]?["template"]?["spec"]?["containers"]?[0]?["image"];

    private static string? RolledOut(JsonNode deployment) =>
        (int?)deployment["metadata"]!["generation"] is var generation
        && generation == (int?)deployment["status"]?["observedGeneration"] ? null : $$"""
            {"observedGeneration":{{generation}},"replicas":#,"updatedReplicas":#,"readyReplicas":#,"availableReplicas":#,"conditions":[
             {"type":"Available","status":"True"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}
            """.Replace("#", $"{deployment["spec"]!["replicas"]}", StringComparison.Ordinal);

    private static string? Crashed(JsonNode deployment) => deployment["status"]?["availableReplicas"] is null ? null : """
        {"readyReplicas":null,"availableReplicas":null,"conditions":[
         {"type":"Available","status":"False","reason":"MinimumReplicasUnavailable"},
         {"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}
        """;

    private string? Ended(JsonNode job) => job["status"]?["conditions"] is not null ? null
        : ImageOf(job) == Failing ? """
            {"startTime":"2026-01-01T00:00:00Z","failed":1,"conditions":[
             {"type":"FailureTarget","status":"True","reason":"BackoffLimitExceeded"},
             {"type":"Failed","status":"True","reason":"BackoffLimitExceeded","message":"Job has reached the specified backoff limit"}]}
            """
        : """
            {"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T00:00:01Z","succeeded":1,
             "conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}
            """;
}
