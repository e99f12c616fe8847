using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Identity;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>A mesh with one site more than a replicant may have.</summary>
[InSimulatedTime]
public sealed class SiteLimitTests : IDisposable
{
    private const string Item = "/v1/things/a", Limit = "at most 64 sites, and this one would have 65";

    private static readonly string[] Names = [.. Enumerable.Range(1, Bounds.GroupSitesMax + 1).Select(static number => $"Site{number}")];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task No_operator_and_no_command_makes_a_replicant_of_more_sites_than_its_readers_take()
    {
        using var seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        await using var sites = new SimulatedSites(Names);
        var store = new DocumentStore();
        foreach (var name in Names) sites[name].Services["items"] = (name == "Site1" ? store : new()).AnswerAsync;
        await sites.ReplicateAsync(1, seal);

        foreach (var joiner in (string[])[" & ", " && ", " &~ "])
            Assert.Contains(Limit, (await PutAsync(Item, string.Join(joiner, Names))).Content, StringComparison.Ordinal);
        var divided = await sites.WithTimeAsync(sites["Site1"].AskAsync(
            "kube",
            "POST",
            "/apis/apps/v1/namespaces/a/deployments",
            $"Authorization: Bearer person\r\nContent-Type: application/json\r\nScope: {string.Join(" % ", Names)}\r\n",
            """{"metadata":{"name":"web"},"spec":{"replicas":65}}"""));
        Assert.Contains(Limit, divided.Content, StringComparison.Ordinal);
        Assert.Empty(store.Documents);

        await PutAsync(Item, "Site1");
        Assert.Contains(Limit, await AddAsync(Item, string.Join(',', Names)), StringComparison.Ordinal);
        Assert.Empty(sites["Site1"].Replication!.Status.Groups());

        Assert.Contains(" 201 ", (await PutAsync($"{Item}2", string.Join(" &~ ", Names[..^1]))).FirstLine, StringComparison.Ordinal);
        Assert.Contains(Limit, await AddAsync($"{Item}2", Names[^1]), StringComparison.Ordinal);

        Task<Asked> PutAsync(string path, string scope) => sites.WithTimeAsync(
            sites["Site1"].AskAsync("items", "PUT", path, $"Content-Type: application/json\r\nScope: {scope}\r\n", """{"n":1}"""));

        async Task<string?> AddAsync(string path, string added)
        {
            var query = ImmutableDictionary<string, string>.Empty.Add("add", added).Add("service", "items");
            var request = new ApiRequest(HttpMethod.Post, $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString(path)}/sites", query, true);
            return (await sites.WithTimeAsync(sites["Site1"].Replication!.Api.AnswerAsync(request).AsTask())).Problem?.Detail;
        }
    }
}
