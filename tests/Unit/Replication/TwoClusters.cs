using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Two sites that replicate what two clusters have. These offer no dry runs, unless a test says so.</summary>
[InSimulatedTime]
public abstract class TwoClusters : IAsyncLifetime
{
    protected const string Maps = ConfigMaps.Path;
    protected const string Web = $"{Maps}/web";
    protected const string Both = "Scope: Site1 & Site2\r\n";
    protected const string Json = "Content-Type: application/json\r\n";
    protected const string Merge = "Content-Type: application/merge-patch+json\r\n";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private CredentialSeal _seal = null!;

    private protected SimulatedSites Sites { get; } = new("Site1", "Site2");

    private protected Dictionary<string, FakeKubernetes> Clusters { get; } = [];

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in (string[])["Site1", "Site2"]) (Clusters[name] = Sites.StartKubernetes(name, "a")).DryRunMethods = [];
        return Sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in (string[])["Site1", "Site2"]) Assert.Empty(Sites[name].Errors);
        await Sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    protected (string? First, string? Second) Seen => (Clusters["Site1"].Of("web"), Clusters["Site2"].Of("web"));

    private protected async Task<Asked> AskAsync(string site, string method, string path, string fields = "", string body = "") =>
        await Sites.WithTimeAsync(Sites[site].AskAsync("kube", method, path, fields, body));

    protected async Task<string> StatusAsync(string site, string method, string path, string fields = "", string body = "") =>
        (await AskAsync(site, method, path, fields, body)).FirstLine.Split(' ')[1];

    protected Task<(int Status, string Told)> TellAsync(string what, params (string Name, string Value)[] query) =>
        TellOfAsync(Web, what, query);

    protected async Task<(int Status, string Told)> TellOfAsync(string path, string what, params (string Name, string Value)[] query)
    {
        var api = Sites["Site1"].Replication!.Api;
        var asked = new ApiRequest(HttpMethod.Post, $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString(path)}/{what}",
            query.ToImmutableDictionary(one => one.Name, one => one.Value), MayChange: true);
        var answer = await Sites.WithTimeAsync(api.AnswerAsync(asked).AsTask());
        return (answer.Status, JsonNode.Parse(answer.Body.Span)!.ToJsonString());
    }

    protected Task QuietAsync() => Sites.UntilAsync("nothing is open", () =>
        Clusters.Keys.All(site => Sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));
}
