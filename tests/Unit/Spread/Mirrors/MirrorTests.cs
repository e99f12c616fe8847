using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Spread.Mirrors;
using Cheops.Proto;
using Cheops.Store;
using Cheops.Tests.Twins;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Formats;

namespace Cheops.Tests.Unit.Spread.Mirrors;

/// <summary>
/// What was made for several sites, lives at the first of them, and is known at the others: through whole agents, with an API server each.
/// </summary>
[InSimulatedTime]
public sealed class MirrorTests : IAsyncLifetime
{
    private const string Maps = "/api/v1/namespaces/n/configmaps";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites = new(BuiltInProfiles.Find("rest")!, new MemoryBodyStore(), Names);
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-known");
    private CredentialSeal _seal = null!;

    public async Task InitializeAsync()
    {
        foreach (var name in Names) _clusters[name] = _sites.StartKubernetes(name, "n");
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        await _sites.ReplicateAsync(7, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private Task<Asked> AskAsync(string at, string method, string target, string body = "", string fields = "") =>
        _sites.WithTimeAsync(_sites[at].AskAsync("kube", method, target, fields.Contains("Accept", StringComparison.Ordinal)
            ? fields : $"Accept: application/json\r\n{fields}", body));

    private async Task<Asked> MakeAsync(string at, string scope, string name, string collection = Maps)
    {
        var made = await AskAsync(at, "POST", collection, $$"""{"metadata":{"name":"{{name}}","namespace":"n"},"data":{"a":"1"} }""",
            $"Scope: {scope}\r\n");
        Assert.Equal(201, Status(made));
        return made;
    }

    private async Task<string> ListAsync(string at, string target = Maps) =>
        string.Join(' ', JsonNode.Parse((await AskAsync(at, "GET", target)).Content)!["items"]!.AsArray()
            .Select(static item => $"{item!["metadata"]!["name"]}@{item["metadata"]!["annotations"]?["cheops.io/site"]}"));

    private static int Status(Asked answer) => int.Parse(answer.FirstLine.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    [InlineData("Site3")]
    public async Task It_lives_at_the_first_site_and_is_read_changed_and_deleted_at_the_others(string by)
    {
        _clusters["Site1"].Add($"{Maps}/own");
        var made = await MakeAsync(by, "Site1 + Site2", "a");
        Assert.Equal(("Site1", true), (made.Field("Cheops-Plan"), made.WarnsOfOneSiteOnly));
        Assert.Equal([2, 0, 0], Names.Select(name => _clusters[name].NamesIn(Maps).Length));

        Assert.Contains("\"a\":\"1\"", (await AskAsync("Site2", "GET", $"{Maps}/a")).Content, StringComparison.Ordinal);
        Assert.Equal(404, Status(await AskAsync("Site2", "GET", $"{Maps}/own")));
        Assert.Equal(404, Status(await AskAsync("Site3", "GET", $"{Maps}/a")));
        Assert.Equal("a@Site1", await ListAsync("Site2"));
        Assert.Equal("a@Site1", await ListAsync("Site2", "/api/v1/configmaps"));
        Assert.Equal("", await ListAsync("Site3"));
        Assert.Equal("", await ListAsync("Site2", "/api/v1/namespaces/other/configmaps"));

        Assert.Equal(200,
            Status(await AskAsync("Site2", "PUT", $"{Maps}/a", """{"metadata":{"name":"a","namespace":"n"},"data":{"a":"2"}}""")));
        Assert.Contains("\"a\":\"2\"", _clusters["Site1"][$"{Maps}/a"]!.ToJsonString(), StringComparison.Ordinal);
        Assert.Equal(200, Status(await AskAsync("Site2", "DELETE", $"{Maps}/a")));
        Assert.Equal([1, 0, 0], Names.Select(name => _clusters[name].NamesIn(Maps).Length));
        Assert.Equal(404, Status(await AskAsync("Site2", "GET", $"{Maps}/a")));
        await _sites.UntilAsync("all forget it", () => Names.All(name => !_sites[name].KnownFiles.Names.Any()));
    }

    [Fact]
    public async Task While_its_site_is_away_it_is_read_as_it_was_heard_last_and_not_changed()
    {
        await MakeAsync("Site1", "everywhere", "a");
        await MakeAsync("Site1", "everywhere", "token", "/api/v1/namespaces/n/secrets");
        var changed = await AskAsync(
            "Site1", "PUT", $"{Maps}/a", """{"metadata":{"name":"a","namespace":"n"},"data":{"a":"2"}}""");
        await _sites.UntilAsync("Site2 is told", () => _sites["Site2"].KnownFiles.Names.Any(name =>
            Encoding.UTF8.GetString(_sites["Site2"].KnownFiles.Read(name)).Contains("\"a\":\"2\"", StringComparison.Ordinal)));
        _sites.Down.Add("Site1");

        var read = await AskAsync("Site2", "GET", $"{Maps}/a");
        Assert.Equal((200, changed.Content), (Status(read), read.Content));
        Wording.AssertNames(read.Warnings, "cached", "Site1", "2000-01-01");
        Assert.Equal("a@Site1", await ListAsync("Site2", $"{Maps}?limit=500"));
        Assert.Equal("", await ListAsync("Site2", $"{Maps}?labelSelector=b"));
        var created = _clusters["Site2"].Add($"{Maps}/b").Meta("creationTimestamp");
        var table = JsonNode.Parse((await AskAsync("Site2", "GET", Maps, fields: "Accept: application/json;as=Table\r\n")).Content)!;
        Assert.Equal($"""[["b","{created}","Site2"],["a","\u003Cunknown\u003E","Site1"]]""",
            new JsonArray([.. table["rows"]!.AsArray().Select(static row => row!["cells"]!.DeepClone())]).ToJsonString());

        Assert.Equal(503, Status(await AskAsync("Site2", "PUT", $"{Maps}/a", "{}")));
        Assert.Equal(503, Status(await AskAsync("Site2", "GET", "/api/v1/namespaces/n/secrets/token")));
        Assert.Equal(503, Status(await AskAsync("Site2", "GET", $"{Maps}/a", fields: "Cheops-Partial: refuse\r\n")));
        Assert.All(Names, name => Assert.DoesNotContain(_sites[name].KnownFiles.Names, file =>
            Encoding.UTF8.GetString(_sites[name].KnownFiles.Read(file)).Contains("\"name\":\"token\"", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_site_that_was_unreachable_gets_what_was_created_and_loses_what_was_deleted_meanwhile()
    {
        await MakeAsync("Site1", "Site1 + Site2", "a");
        var before = Assert.Single(_sites["Site2"].KnownFiles.Names);
        _sites.Down.Add("Site2");
        await MakeAsync("Site1", "Site1 + Site2", "b");
        Assert.Equal(200, Status(await AskAsync("Site1", "DELETE", $"{Maps}/a")));
        Assert.Equal([before], _sites["Site2"].KnownFiles.Names);

        _sites.Down.Remove("Site2");
        await _sites.UntilAsync("Site2 has only b", () => _sites["Site2"].KnownFiles.Names.ToArray() is [var one] && one != before);
        Assert.Equal("b@Site1", await ListAsync("Site2"));
    }

    [Fact]
    public async Task Concurrent_creates_are_known_at_the_other_site_when_they_respond()
    {
        var creates = Enumerable.Range(0, 12).Select(async number =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(number), _sites.Time);
            var body = $$"""{"metadata":{"name":"c{{number}}","namespace":"n"} }""";
            var response = await _sites["Site1"].AskAsync("kube", "POST", Maps, "Scope: Site1 + Site2\r\n", body);
            Assert.Equal((201, true), (Status(response), response.WarnsOfOneSiteOnly));
            return _sites["Site2"].KnownFiles.Names.Contains(new Mirror("Site1", "kube", $"{Maps}/c{number}").Name);
        });
        Assert.DoesNotContain(false, await _sites.WithTimeAsync(Task.WhenAll(creates)));
    }

    [Fact]
    public async Task While_its_sites_service_hangs_it_is_read_so_after_seconds()
    {
        await MakeAsync("Site1", "Site1 + Site2", "a");
        _clusters["Site1"].Hang(_ => true);
        var begun = _sites.Time.GetUtcNow();
        var read = await AskAsync("Site2", "GET", $"{Maps}/a");
        Assert.InRange(_sites.Time.GetUtcNow() - begun, TimeSpan.Zero, TimeSpan.FromSeconds(8));
        Assert.Equal(200, Status(read));
        Wording.AssertNames(read.Warnings, "cached", "Site1");
    }

    [Fact]
    public async Task Of_a_service_without_a_profile_it_is_found_too()
    {
        foreach (var name in Names) _sites[name].Services["items"] = new PlainService(name, firstId: 1).RespondAsync;
        Assert.Equal(201, Status(await _sites.WithTimeAsync(_sites["Site1"].AskAsync("items", "POST", "/v1/items",
            "Scope: Site1 + Site2\r\n", """{"id":"7","metadata":{"name":"7"}}"""))));
        Assert.Contains("\"id\":\"7\"", (await _sites.WithTimeAsync(_sites["Site2"].AskAsync("items", "GET", "/v1/items/7"))).Content,
            StringComparison.Ordinal);
        Assert.Contains("\"id\":\"7\"", (await _sites.WithTimeAsync(_sites["Site2"].AskAsync("items", "GET", "/v1/items"))).Content,
            StringComparison.Ordinal);
        _sites.Down.Add("Site1");
        Assert.Contains("\"id\":\"7\"", (await _sites.WithTimeAsync(_sites["Site2"].AskAsync("items", "GET", "/v1/items"))).Content,
            StringComparison.Ordinal);
        Assert.Equal(503,
            Status(await _sites.WithTimeAsync(_sites["Site2"].AskAsync("items", "GET", "/v1/items/7", "Authorization: Basic eDp5\r\n"))));
    }

    [Fact]
    public async Task Who_belongs_to_a_site_sees_what_it_has_alone()
    {
        await MakeAsync("Site1", "Site1 + Site2", "a");
        Assert.Equal(200, Status(await AskAsync("Site2", "GET", $"{Maps}/a", fields: "Authorization: Bearer person\r\n")));
        Assert.Equal(404, Status(await AskAsync("Site2", "GET", $"{Maps}/a", fields: "Authorization: Bearer kube-system\r\n")));
    }

    [Fact]
    public async Task What_this_site_has_of_that_name_comes_first_and_what_went_with_its_namespace_is_forgotten()
    {
        await MakeAsync("Site1", "Site1 + Site2", "a");
        var own = _clusters["Site2"].Add($"{Maps}/a");
        Assert.Equal(own.Meta("uid"), JsonNode.Parse((await AskAsync("Site2", "GET", $"{Maps}/a")).Content)!.Meta("uid"));

        Assert.Equal(200, Status(await AskAsync("Site1", "DELETE", "/api/v1/namespaces/n")));
        await _sites.UntilAsync("all forget it", () => Names.All(name => !_sites[name].KnownFiles.Names.Any()));
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_create_does_not_wait_for_a_stalled_disk_and_says_where_it_is_not_visible(string stalled)
    {
        _sites[stalled].Disk.State = DiskState.Stalled;
        var made = await MakeAsync("Site1", "Site1 + Site2", "a");
        Assert.Contains("the new resource is only at Site1, and is not visible at Site2", made.Field("Warning"), StringComparison.Ordinal);
        Assert.Empty(_sites[stalled].KnownFiles.Names);
    }

    [Fact]
    public async Task A_site_gets_the_mirror_when_its_disk_works_again()
    {
        _sites["Site2"].Disk.State = DiskState.Stalled;
        await MakeAsync("Site1", "Site1 + Site2", "a");
        _sites["Site2"].Disk.State = DiskState.Working;
        await _sites.PassAsync(35_000);
        Assert.Equal("a@Site1", await ListAsync("Site2"));
    }

    [Fact]
    public async Task What_is_known_is_there_after_a_restart()
    {
        var profiles = ProfileLoader.Combine([BuiltInProfiles.Find("kubernetes")!], out _);
        MirrorStore Open() => new("Site2", profiles, new SmallFiles(Path.Combine(_directory.FullName, "known")), IDiskHealth.Unwatched,
            TimeProvider.System, static warning => Assert.Fail(warning));
        var thing =
            new Mirror("Site1", "kube", "/apis/networking.k8s.io/v1/namespaces/n/ingresses/a") { Text = "{}"u8.ToArray(), Changed = 3 };
        Assert.True(await Open().PutAsync(thing));
        var again = Open();
        var known = Assert.Single(again.At("kube", "/apis/networking.k8s.io/v1beta1/namespaces/n/ingresses/a/status"u8));
        Assert.Equal((thing.State, "{}", true, false),
            (known.State, Encoding.UTF8.GetString((await again.TextOfAsync(known)).Span), again.HasOthersOf("kube"), again.HasOwn));
        await again.RemoveAsync(known);
        Assert.Empty(Open().All);
    }
}
