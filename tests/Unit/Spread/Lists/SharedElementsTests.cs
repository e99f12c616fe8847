using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins.Kubernetes;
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
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names)
        {
            var cluster = _clusters[name] = _sites.StartKubernetes(name, "a");
            cluster.DryRunMethods = [];
            cluster.Create(Pods, Pod("own"));
        }

        await _sites.ReplicateAsync(1, _seal);
        Assert.Equal(201, Status(await AskAsync("Site1", "POST", Pods, "Scope: Site1 & Site2\r\n" + Json, Pod("kept"))));
        await _sites.UntilAsync("both have it", () =>
            Has("Site2", "kept") && _sites["Site1"].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0)));
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    // Its annotation names sites that are none: what a client has written there is never shown.
    private static string Pod(string name) =>
        $$$"""{"metadata":{"name":"{{{name}}}","annotations":{"cheops.io/site":"Site7,Site8"} }}""";

    private bool Has(string site, string name) => _clusters[site][$"{Pods}/{name}"] is not null;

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
        var pods = JsonNode.Parse(answer.Content)!["items"]!.AsArray()
            .Select(pod => $"{pod!["metadata"]!["name"]}@{pod["metadata"]!["annotations"]!["cheops.io/site"]}");
        Assert.Equal("kept@Site1,Site2 own@Site1 own@Site2 own@Site3", string.Join(' ', pods));
    }

    [Fact]
    public async Task A_list_has_a_replicant_that_one_of_its_sites_has_still_to_make()
    {
        _clusters["Site1"].Fault = Fault.OnCreates(503);
        Assert.Equal(201, Status(await AskAsync("Site2", "POST", Pods, "Scope: Site1 & Site2\r\n" + Json, Pod("late"))));
        foreach (var at in Names)
        {
            var answer = await AskAsync(at, "GET", Pods, "Scope: everywhere\r\n");
            var late = JsonNode.Parse(answer.Content)!["items"]!.AsArray().Select(pod => pod!["metadata"]!)
                .Where(pod => (string?)pod["name"] == "late");
            Assert.Equal("Site2", (string?)Assert.Single(late)["annotations"]!["cheops.io/site"]);
        }
    }

    [Fact]
    public async Task A_replica_of_which_no_record_knows_yet_is_not_listed_twice_in_silence()
    {
        _clusters["Site1"].Fault = Fault.OnCreates(503);
        Assert.Equal(201, Status(await AskAsync("Site2", "POST", Pods, "Scope: Site1 & Site2\r\n" + Json, Pod("late"))));
        var before = await AskAsync("Site2", "GET", Pods, "Scope: everywhere\r\n");
        Assert.DoesNotContain("twice", before.Head, StringComparison.Ordinal);
        _clusters["Site1"].Create(Pods, Pod("late"));
        foreach (var at in Names)
        {
            var answer = await AskAsync(at, "GET", Pods, "Scope: everywhere\r\n");
            Assert.Contains("may be coming to Site1", answer.Head, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("Site2")]
    [InlineData("Site1 Site2")]
    public async Task Pages_have_a_replicant_once_at_whichever_sites_a_filter_selects_it(string selected)
    {
        const string Label = """{"metadata":{"labels":{"a":"b"}}}""";
        foreach (var cluster in _clusters.Values) cluster.Patch($"{Pods}/own", Label);
        foreach (var site in selected.Split(' ')) _clusters[site].Patch($"{Pods}/kept", Label);
        foreach (var at in Names)
        {
            var seen = new List<string>();
            for (var next = ""; next is not null && seen.Count < 9;)
            {
                var answer = await AskAsync(at, "GET", $"{Pods}?labelSelector=a%3Db&limit=1&continue={next}", "Scope: everywhere\r\n");
                var list = JsonNode.Parse(answer.Content)!;
                Assert.Null(answer.Field("Warning"));
                seen.AddRange(list["items"]!.AsArray().Select(pod => (string)pod!["metadata"]!["name"]!));
                next = (string?)list["metadata"]!["continue"];
            }

            Assert.Equal(["kept", "own", "own", "own"], seen.Order(StringComparer.Ordinal));
        }
    }

    [Fact]
    public async Task A_watch_tells_what_changes_of_a_replicant_once()
    {
        var version = (string?)JsonNode.Parse((await AskAsync("Site2", "GET", Pods, "Scope: everywhere\r\n"))
            .Content)!["metadata"]!["resourceVersion"];
        foreach (var cluster in _clusters.Values)
        {
            foreach (var name in cluster.NamesIn(Pods)) cluster.Patch($"{Pods}/{name}", """{"metadata":{"labels":{"a":"b"}}}""");
        }

        var answer =
            await AskAsync("Site2", "GET", $"{Pods}?watch=true&resourceVersion={version}&timeoutSeconds=2", "Scope: everywhere\r\n");
        var told = answer.Content.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line =>
            JsonNode.Parse(line)!["object"]!["metadata"]!).Select(pod => $"{pod["name"]}@{pod["annotations"]!["cheops.io/site"]}");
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
        await _sites.UntilAsync("it is gone", () => Names.All(name => !Has(name, "kept")));
    }
}
