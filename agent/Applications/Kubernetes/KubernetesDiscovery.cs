using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Finds the versions and kinds that an API server serves. An upgrade ends old versions, and their objects remain under another.
/// </summary>
internal sealed class KubernetesDiscovery : IApiDiscovery
{
    private static readonly FieldPath PreferredVersion = FieldConventions.Path("preferredVersion.version");

    /// <inheritdoc/>
    public string VersionVariable => "version";

    /// <inheritdoc/>
    public async Task<string?> FindServedAsync(string collection, Range version, Func<string, Task<ServiceResponse?>> read)
    {
        if (await IsServedAsync(collection)) return collection;

        // The path before the version is that of the API group, whose document names its preferred version.
        var (before, after) = (collection[..version.Start], collection[version.End..]);
        if (await read(before[..^1]) is not { Status: 200 } group) return null;
        var preferred = JsonFields.Read(PreferredVersion, group.Body.Span);
        if (string.IsNullOrEmpty(preferred) || !preferred.All(char.IsAsciiLetterOrDigit)) return null;
        var other = before + preferred + after;
        return await IsServedAsync(other) ? other : null;

        async Task<bool> IsServedAsync(string path) => (await read(KindProbe(path)))?.Status != 404;
    }

    /// <summary>A starting API server responds with 404 for kinds that it has not loaded yet.</summary>
    public string KindProbe(string collection) => $"{collection}?limit=1";
}
