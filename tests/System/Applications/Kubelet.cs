using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;

namespace Cheops.Tests.System.Applications;

/// <summary>
/// Plays scheduler and kubelet for one site's API server. It starts a pod only if the site has its ServiceAccount, ConfigMaps and
/// Secrets, and a pod that is not to be restarted succeeds at once.
/// </summary>
internal sealed class Kubelet : IAsyncDisposable
{
    private const string Node = "node";
    private const string Merge = "application/merge-patch+json";
    private const string Since = "2026-01-01T00:00:00Z";

    private readonly HttpClient _api;
    private readonly ConcurrentQueue<string> _started = new();
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _running;

    public Kubelet(KubernetesSites sites, int site)
    {
        _api = sites.ClientOfApiServer(site);
        _running = Task.Run(RunAsync);
    }

    /// <summary>An image that this site cannot pull.</summary>
    public string Lacks { get; set; } = "";

    /// <summary>An image whose pods fail at this site.</summary>
    public string Fails { get; set; } = "";

    /// <summary>The images that have been started, in order, and each once where it repeats.</summary>
    public string Started => string.Join(' ', _started);

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _running;
        _api.Dispose();
        _ending.Dispose();
    }

    private async Task RunAsync()
    {
        await SendAsync(HttpMethod.Post, "/api/v1/nodes", $$$"""{"metadata":{"name":"{{{Node}}}"}}""");
        while (!_ending.IsCancellationRequested)
        {
            foreach (var pod in JsonNode.Parse(await _api.GetStringAsync("/api/v1/pods"))!["items"]!.AsArray()) await SeeToAsync(pod!);
            await Task.Delay(TimeSpan.FromMilliseconds(200));
        }
    }

    private async Task SeeToAsync(JsonNode pod)
    {
        var (metadata, spec) = (pod["metadata"]!, pod["spec"]!);
        var (within, image) = ($"/api/v1/namespaces/{metadata["namespace"]}", (string)spec["containers"]![0]!["image"]!);
        var path = $"{within}/pods/{metadata["name"]}";
        if (metadata["deletionTimestamp"] is not null)
        {
            if ((int?)metadata["deletionGracePeriodSeconds"] != 0) await SendAsync(HttpMethod.Delete, $"{path}?gracePeriodSeconds=0");
            return;
        }

        if ((string?)pod["status"]!["phase"] != "Pending" || image == Lacks) return;
        foreach (var need in NeedsOf(spec))
        {
            if (!await SendAsync(HttpMethod.Get, $"{within}/{need}")) return;
        }

        var binding = $$$"""{"metadata":{"name":"{{{metadata["name"]}}}"},"target":{"kind":"Node","name":"{{{Node}}}"}}""";
        if (spec["nodeName"] is null && !await SendAsync(HttpMethod.Post, $"{path}/binding", binding)) return;
        if (_started.LastOrDefault() != image) _started.Enqueue(image);
        var status = (string?)spec["restartPolicy"] == "Always"
            ? $$$"""{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True","lastTransitionTime":"{{{Since}}}"}]}}"""
            : $$$"""{"status":{"phase":"{{{(image == Fails ? "Failed" : "Succeeded")}}}"}}""";
        await SendAsync(HttpMethod.Patch, $"{path}/status", status, Merge);
    }

    private static IEnumerable<string> NeedsOf(JsonNode spec)
    {
        yield return $"serviceaccounts/{spec["serviceAccountName"]}";
        var sources = spec["containers"]!.AsArray().SelectMany(container => container!["envFrom"]?.AsArray() ?? []);
        foreach (var source in sources.Concat(spec["volumes"]?.AsArray() ?? []))
        {
            if ((source!["configMap"] ?? source["configMapRef"])?["name"] is { } configMap) yield return $"configmaps/{configMap}";
            if ((source["secret"]?["secretName"] ?? source["secretRef"]?["name"]) is { } secret) yield return $"secrets/{secret}";
        }
    }

    private async Task<bool> SendAsync(HttpMethod method, string path, string? body = null, string type = "application/json")
    {
        using var request = new HttpRequestMessage(method, path);
        if (body is not null) request.Content = new StringContent(body, Encoding.UTF8, type);
        using var response = await _api.SendAsync(request);
        return response.IsSuccessStatusCode;
    }
}
