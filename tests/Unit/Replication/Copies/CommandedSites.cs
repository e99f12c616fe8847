using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Identity;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Copies;

/// <summary>Three sites, whose operator at Site1 gives commands.</summary>
[InSimulatedTime]
public abstract class CommandedSites : IAsyncLifetime
{
    protected const string Json = "Content-Type: application/json\r\n";
    protected const string Both = "Scope: Site1 & Site2\r\n";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private CredentialSeal _seal = null!;
    private int _starts;

    private protected CommandedSites(SimulatedSites sites) => Sites = sites;

    protected static string[] Names { get; } = ["Site1", "Site2", "Site3"];

    private protected SimulatedSites Sites { get; }

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        return Sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(Sites[name].Errors);
        await Sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    /// <summary>Ends a site's agent, which keeps only what is durable.</summary>
    protected async Task CrashAsync(string site)
    {
        Sites.Down.Add(site);
        Sites[site].Table = Sites[site].Table.Crash();
        var ending = Sites[site].Replication!.DisposeAsync().AsTask();
        await Sites.UntilAsync("it has ended", () => ending.IsCompleted);
    }

    protected async Task StartAsync(string site)
    {
        await Sites[site].ReplicateAsync(Sites.Groups!, _seal, new Random(100 + ++_starts));
        Sites.Down.Remove(site);
    }

    protected static JsonObject Parse(string json) => JsonNode.Parse(json.Replace('\'', '"'))!.AsObject();

    protected Task<(int Status, string Told)> AddAsync(string path, string site, string more = "") =>
        CommandAsync($"{Uri.EscapeDataString(path)}/sites", $"add={site}&wait=1{more}");

    protected Task<(int Status, string Told)> RepairAsync(string path, string query = "") =>
        CommandAsync($"{Uri.EscapeDataString(path)}/repair", query);

    protected async Task<(int Status, string Told)> CommandAsync(string command, string query = "", string site = "Site1")
    {
        var parameters = query.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(pair => pair.Split('='))
            .ToImmutableDictionary(pair => pair[0], pair => Uri.UnescapeDataString(pair[1]));
        var request = new ApiRequest(HttpMethod.Post, $"{ReplicationPaths.Replicants}/{command}", parameters, MayChange: true);
        var answer = await Sites.WithTimeAsync(Sites[site].Replication!.Api.AnswerAsync(request).AsTask());
        var told = JsonNode.Parse(answer.Body.Span)!;
        return (answer.Status, told["detail"]?.ToString() ?? told.ToJsonString());
    }

    /// <summary>What a check finds that is not the same, such as <c>Site2 differs price</c>.</summary>
    protected async Task<string> CheckAsync()
    {
        var replicants = JsonNode.Parse((await CommandAsync("check")).Told)!["replicants"]!.AsArray();
        return string.Join("; ", replicants.SelectMany(replicant => replicant!["sites"]!.AsObject())
            .Where(site => site.Value!["state"]!.ToString() != "same")
            .Select(site => $"{site.Key} {site.Value!["state"]} {site.Value["detail"]}".TrimEnd()));
    }

    protected static async Task SucceedsAsync(Task<(int Status, string Told)> command)
    {
        var (status, told) = await command;
        Assert.True(status == 200, $"{status}: {told}");
    }

    protected static async Task FailsAsync(Task<(int Status, string Told)> command, string reason, int expected = 409)
    {
        var (status, told) = await command;
        Assert.True(status == expected && told.Contains(reason, StringComparison.Ordinal), $"{status}: {told}");
    }

    /// <summary>The number of replicants at a site, once nothing is open.</summary>
    protected async Task<int> ReplicantsAtAsync(string site)
    {
        await QuietAsync();
        await Sites.PassAsync(500);
        return Sites[site].Replication!.Status.Records("", 100).Items.Length;
    }

    protected Task QuietAsync() => Sites.UntilAsync(
        "nothing is open",
        () => Names.All(site => Sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));
}
