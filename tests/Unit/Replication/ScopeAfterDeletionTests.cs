using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A create that is examined for a recent deletion, and then executed here alone, stays in its workflow.</summary>
[InSimulatedTime]
public sealed class ScopeAfterDeletionTests : IAsyncLifetime
{
    private const string Image = "abababab-abab-4bab-8bab-abababababab";
    private const string Headers = "X-Auth-Token: t\r\nContent-Type: application/json\r\n";

    private readonly SimulatedSites _sites = new(BuiltInProfiles.Find("openstack")!, new MemoryBodyStore(), "Site1", "Site2");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private CredentialSeal _seal = null!;

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var site in (string[])["Site1", "Site2"])
        {
            var cloud = new SimulatedCloud(site[^1], _sites.Time);
            _sites[site].Services["nova"] = asked =>
                asked.Content.Contains(Image, StringComparison.Ordinal) ? CreateFromImageAsync(site, asked) : cloud.AnswerAsync(asked);
            _sites[site].Services["glance"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(site == "Site2" ? 200 : 404, "{}"));
        }

        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_scope_for_another_service_holds_also_just_after_a_replicated_server_was_deleted(bool isDeleted)
    {
        var old = await SendAsync("POST", "/v2.1/servers", "Scope: {nova: Site1 & Site2}\r\n", """{"server":{"name":"old"}}""");
        Assert.Equal("Site1=applied; Site2=applied", old.Field("Cheops-Replicas"));
        var path = $"/v2.1/servers/{JsonNode.Parse(old.Content)!["server"]!["id"]}";
        if (isDeleted) Assert.Equal("Site1=applied; Site2=applied", (await SendAsync("DELETE", path)).Field("Cheops-Replicas"));

        var body = $$$"""{"server":{"name":"new","imageRef":"{{{Image}}}"}}""";
        var created = await SendAsync("POST", "/v2.1/servers", "Scope: {glance: Site2}\r\n", body);
        Assert.True(created.FirstLine.Contains(" 202 ", StringComparison.Ordinal), $"{created.FirstLine}: {created.Content}");
    }

    private Task<Asked> SendAsync(string method, string target, string scope = "", string body = "") =>
        _sites.WithTimeAsync(_sites["Site1"].AskAsync("nova", method, target, Headers + scope, body));

    // As nova does: it reads the image through its site's agent, with the request id that it got.
    private async Task<string?> CreateFromImageAsync(string site, Asked create)
    {
        var id = create.Field("X-OpenStack-Request-ID");
        var headers = id is null ? Headers : $"{Headers}X-OpenStack-Request-ID: {id}\r\n";
        var image = await _sites[site].AskAsync("glance", "GET", $"/v2/images/{Image}", headers);
        return image.FirstLine.Contains(" 200 ", StringComparison.Ordinal)
            ? SimulatedSites.Answer(202, """{"server":{"id":"cdcdcdcd-cdcd-4dcd-8dcd-cdcdcdcdcdcd"}}""")
            : SimulatedSites.Answer(400, $"the image is not found; the create came with the request id '{id}'");
    }
}
