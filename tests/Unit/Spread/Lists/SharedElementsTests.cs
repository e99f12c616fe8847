using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Lists;

/// <summary>Replicants of Site1 and Site2, seen at them and at Site3, which knows nothing of their group: one resource each.</summary>
[InSimulatedTime]
public sealed class SharedElementsTests : IAsyncLifetime
{
    private const string Pods = "/api/v1/namespaces/a/pods";
    private const string Json = "Content-Type: application/json\r\n";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites = new(Names);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, SortedSet<string>> _pods = [];
    private CredentialSeal _seal = null!;
    private string _busy = "";

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names)
        {
            var pods = _pods[name] = new SortedSet<string>(StringComparer.Ordinal) { "own" };
            _sites[name].Services["kube"] = asked =>
            {
                lock (pods) return Task.FromResult<string?>(_busy == name && asked.FirstLine.StartsWith("POST", StringComparison.Ordinal) ? SimulatedSites.Answer(503, "{}", Json) : Answer(pods, asked));
            };
        }

        await _sites.ReplicateAsync(1, _seal);
        Assert.Equal(201, Status(await AskAsync("Site1", "POST", Pods, "Scope: Site1 & Site2\r\n" + Json, """{"metadata":{"name":"kept"}}""")));
        await _sites.UntilAsync("both have it", () => _pods["Site2"].Contains("kept") && _sites["Site1"].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0)));
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private static string Answer(SortedSet<string> pods, Asked asked)
    {
        var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?')[0]);
        var name = target[(target.LastIndexOf('/') + 1)..];
        if (name == "pods")
        {
            if (asked.FirstLine.Contains("watch=true", StringComparison.Ordinal)) return SimulatedSites.Answer(200, asked.FirstLine.Contains("resourceVersion=5", StringComparison.Ordinal) ? string.Concat(pods.Select(EventOf)) : "", Json);
            if (method == "POST") pods.Add(name = JsonDocument.Parse(asked.Content).RootElement.GetProperty("metadata").GetProperty("name").GetString()!);
            var items = string.Join(',', pods.Select(pod => $$$$"""{"metadata":{"name":"{{{{pod}}}}","namespace":"a","annotations":{"cheops.io/site":"Site7,Site8"}}}"""));
            return method == "POST" ? SimulatedSites.Answer(201, $$$"""{"metadata":{"name":"{{{name}}}"}}""", Json) : SimulatedSites.Answer(200, $$$"""{"kind":"PodList","metadata":{"resourceVersion":"5"},"items":[{{{items}}}]}""", Json);
        }

        if (!pods.Contains(name)) return SimulatedSites.Answer(404, "{}", Json);
        if (method == "DELETE") pods.Remove(name);
        return SimulatedSites.Answer(200, $$$"""{"metadata":{"name":"{{{name}}}"}}""", Json);
    }

    private static string EventOf(string pod) => $$$$"""{"type":"MODIFIED","object":{"metadata":{"name":"{{{{pod}}}}","namespace":"a","resourceVersion":"6"}}}""";

    private Task<Asked> AskAsync(string site, string method, string target, string fields = "", string body = "") =>
        _sites.WithTimeAsync(_sites[site].AskAsync("kube", method, target, fields, body));

    private static int Status(Asked answer) => int.Parse(answer.FirstLine.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);

    [Theory]
    [InlineData("Site1", "everywhere", Pods)]
    [InlineData("Site3", "everywhere", Pods)]
    [InlineData("Site3", "everywhere", "/api/v1/pods")]
    public async Task A_list_has_a_replicant_once_with_all_its_sites(string at, string scope, string target)
    {
        var answer = await AskAsync(at, "GET", target, $"Scope: {scope}\r\n");
        var pods = JsonNode.Parse(answer.Content)!["items"]!.AsArray().Select(pod => $"{pod!["metadata"]!["name"]}@{pod["metadata"]!["annotations"]!["cheops.io/site"]}");
        Assert.Equal("kept@Site1,Site2 own@Site1 own@Site2 own@Site3", string.Join(' ', pods));
    }

    [Fact]
    public async Task A_list_has_a_replicant_that_one_of_its_sites_has_still_to_make()
    {
        _busy = "Site1";
        Assert.Equal(201, Status(await AskAsync("Site2", "POST", Pods, "Scope: Site1 & Site2\r\n" + Json, """{"metadata":{"name":"late"}}""")));
        foreach (var at in Names)
        {
            var answer = await AskAsync(at, "GET", Pods, "Scope: everywhere\r\n");
            var late = JsonNode.Parse(answer.Content)!["items"]!.AsArray().Select(pod => pod!["metadata"]!).Where(pod => (string?)pod["name"] == "late");
            Assert.Equal("Site2", (string?)Assert.Single(late)["annotations"]!["cheops.io/site"]);
        }
    }

    [Fact]
    public async Task A_watch_tells_what_changes_of_a_replicant_once()
    {
        var version = (string?)JsonNode.Parse((await AskAsync("Site2", "GET", Pods, "Scope: everywhere\r\n")).Content)!["metadata"]!["resourceVersion"];
        var answer = await AskAsync("Site2", "GET", $"{Pods}?watch=true&resourceVersion={version}&timeoutSeconds=2", "Scope: everywhere\r\n");
        var told = answer.Content.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!["object"]!["metadata"]!).Select(pod => $"{pod["name"]}@{pod["annotations"]!["cheops.io/site"]}");
        Assert.Equal("kept@Site1,Site2 own@Site1 own@Site2 own@Site3", string.Join(' ', told.Order(StringComparer.Ordinal)));
    }

    [Fact]
    public async Task A_replicant_is_read_and_changed_as_one_resource()
    {
        foreach (var site in Names)
        {
            var read = await AskAsync(site, "GET", $"{Pods}/kept", "Scope: everywhere\r\n");
            Assert.Equal((200, null), (Status(read), read.Field("Warning")));
        }

        Assert.Equal(409, Status(await AskAsync("Site1", "DELETE", $"{Pods}/kept", "Scope: Site1 % Site3\r\n")));
        Assert.Equal(200, Status(await AskAsync("Site1", "DELETE", $"{Pods}/kept", "Scope: everywhere\r\n")));
        await _sites.UntilAsync("it is gone", () => Names.All(name => !_pods[name].Contains("kept")));
    }
}
