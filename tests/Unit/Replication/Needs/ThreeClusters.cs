using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Needs;

/// <summary>Three sites with whole agents, whose clusters offer dry runs of creates.</summary>
[InSimulatedTime]
public abstract class ThreeClusters : IAsyncLifetime
{
    protected const string Core = "/api/v1/namespaces/default";
    protected const string Deployments = "/apis/apps/v1/namespaces/default/deployments";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    private protected SimulatedSites Sites { get; } = new(Names);

    protected FakeKubernetes One => ClusterAt("Site1");

    protected FakeKubernetes Two => ClusterAt("Site2");

    protected FakeKubernetes Three => ClusterAt("Site3");

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names) (_clusters[name] = Sites.StartKubernetes(name)).DryRunMethods = ["POST"];
        return Sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(Sites[name].Errors);
        await Sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    protected FakeKubernetes ClusterAt(string site) => _clusters[site];

    /// <summary>What was created in a cluster since its start, in that order.</summary>
    protected static string ObjectsOf(FakeKubernetes cluster) =>
        string.Join(' ', cluster.Objects.Where(name => name != "namespaces/default"));

    protected static string Named(string name, string members = "") =>
        $$"""{"metadata":{"name":"{{name}}"}{{(members.Length > 0 ? "," : "")}}{{members}}}""";

    protected static string Deployment(string pod, string members = "") =>
        Named("web", $$$""" "spec":{ {{{members}}} "template":{"spec":{ {{{pod}}} }} }""");

    /// <summary>Sends a request to Site1, and gives the text of the warnings, or of the refusal.</summary>
    protected async Task<string> SendAsync(int status, string scope, string method, string path, string body = "", string? type = null)
    {
        type ??= method == "PATCH" ? "application/merge-patch+json" : "application/json";
        var fields = $"Content-Type: {type}\r\nAccept: application/json\r\n{(scope.Length > 0 ? $"Scope: {scope}\r\n" : "")}";
        var answer = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("kube", method, path, fields, body));
        Assert.True(answer.FirstLine.Contains($" {status} ", StringComparison.Ordinal), answer.ToString());
        await QuietAsync();
        return status >= 400 ? JsonNode.Parse(answer.Content)!["detail"]?.ToString() ?? answer.Content
            : string.Join('\n', answer.Head.Split("\r\n").Where(line => line.StartsWith("Warning:", StringComparison.Ordinal)));
    }

    protected Task<string> CreateAsync(string scope, string collection, string body) => SendAsync(201, scope, "POST", collection, body);

    private protected Task<ApiAnswer> TryAddSiteDeeplyAsync(string path, string site)
    {
        var query = ImmutableDictionary<string, string>.Empty.Add("add", site).Add("deep", "1");
        var route = $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString(path)}/sites";
        var asked = new ApiRequest(HttpMethod.Post, route, query, MayChange: true);
        return Sites.WithTimeAsync(Sites["Site1"].Replication!.Api.AnswerAsync(asked).AsTask());
    }

    protected async Task<JsonNode> AddSiteDeeplyAsync(string path, string site)
    {
        var answer = await TryAddSiteDeeplyAsync(path, site);
        var told = JsonNode.Parse(answer.Body.Span)!;
        Assert.True(answer.Status == 200, told.ToJsonString());
        return told;
    }

    protected static void Says(string expected, string told) => Assert.True(told.Contains(expected, StringComparison.Ordinal), told);

    private Task QuietAsync() => Sites.UntilAsync(
        "nothing is open",
        () => Sites.Down.Count > 0
            || Names.All(site => Sites[site].Replication!.Groups.All(group => group.Read(state => state.OpenCount == 0))));
}
