using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Replicas that somebody has changed at one site, past the agents.</summary>
[InSimulatedTime]
public sealed class ReplicaChecksTests : IAsyncLifetime
{
    private const string Maps = "/api/v1/namespaces/a/configmaps";
    private const string Json = "Content-Type: application/json\r\n";

    private readonly SimulatedSites _sites = new("Site1", "Site2");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var site in (string[])["Site1", "Site2"]) _clusters[site] = _sites.StartKubernetes(site, "a");
        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task Are_told_with_the_fields_in_which_they_differ()
    {
        foreach (var name in (string[])["same", "changed", "scaled", "gone", "another"])
        {
            await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "POST", Maps, "Scope: Site1 & Site2\r\n" + Json,
                $$$"""{"metadata":{"name":"{{{name}}}"},"data":{"a":"1","b":"2"}}"""));
        }

        await _sites.UntilAsync("nothing is open", () =>
            _clusters.Keys.All(site => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));
        var there = _clusters["Site2"];
        there.Patch($"{Maps}/changed", """{"data":{"b":"3"}}""");
        there.Patch($"{Maps}/scaled", """
            {"metadata":{"managedFields":[{"manager":"x","subresource":"scale","fieldsV1":{"f:data":{"f:b":{}}}}]},"data":{"b":"3"}}
            """);
        there.Remove($"{Maps}/gone");
        there.Remove($"{Maps}/another");
        there.Create(Maps, """{"metadata":{"name":"another"},"data":{"a":"1","b":"2"}}""");

        var api = _sites["Site1"].Replication!.Api;
        var answer = await _sites.WithTimeAsync(api.AnswerAsync(new ApiRequest(
            HttpMethod.Post, "/_cheops/v1/replicants/check", ImmutableDictionary<string, string>.Empty, MayChange: true)).AsTask());
        using var told = JsonDocument.Parse(answer.Body);
        var found = told.RootElement.GetProperty("replicants").EnumerateArray().ToDictionary(
            one => one.GetProperty("path").GetString()![(Maps.Length + 1)..],
            one => string.Join("; ", one.GetProperty("sites").EnumerateObject().Select(site =>
                string.Join(' ', site.Value.EnumerateObject().Select(member => member.Value.GetString())))));
        Assert.Equal(
            new Dictionary<string, string>
            {
                ["another"] = "same; missing another resource has its name",
                ["changed"] = "same; differs data.b",
                ["gone"] = "same; missing not found",
                ["same"] = "same; same",
                ["scaled"] = "same; same",
            },
            found.OrderBy(pair => pair.Key).ToDictionary());
    }
}
