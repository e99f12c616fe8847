using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday;

/// <summary>One test's agents in front of an application's servers. Sites are counted from 1.</summary>
internal sealed class EverydaySites(EverydayServers servers, Mesh mesh, string service) : IAsyncDisposable
{
    public Mesh Mesh { get; } = mesh;

    public string Service { get; } = service;

    /// <summary>Where clients reach the application through a site's agent.</summary>
    public Uri Agent(int site) => Mesh[site].Of(Service);

    /// <summary>A site's server itself, past its agent.</summary>
    public Uri Direct(int site) => servers.Direct(site);

    /// <summary>A request of the administrator to a site's agent. A body is JSON.</summary>
    public Task<Answer> SendAsync(
        int site, string? scope, string method, string path, string? body = null, params (string Name, string Value)[] headers) =>
        Client.SendAsync(new HttpMethod(method), Agent(site), path, scope, body, [.. servers.Credential, .. headers]);

    /// <summary>The same to the server itself.</summary>
    public Task<Answer> DirectAsync(
        int site, string method, string path, string? body = null, params (string Name, string Value)[] headers) =>
        Client.SendAsync(new HttpMethod(method), Direct(site), path, null, body, [.. servers.Credential, .. headers]);

    /// <summary>Runs a client, with a home and a working directory of the test's own.</summary>
    public Task<Ran> RunAsync(params string[] line) => Commands.RunAsync(
        ["env", "-C", Mesh[1].Directory, .. line],
        new Dictionary<string, string>
        {
            ["HOME"] = Mesh[1].Directory,
            ["NODE_PATH"] = Path.Combine(EverydayServers.Programs, "node", "node_modules"),
            ["AWS_EC2_METADATA_DISABLED"] = "true",
            ["GIT_TERMINAL_PROMPT"] = "0",
        });

    public ValueTask DisposeAsync() => Mesh.DisposeAsync();
}
