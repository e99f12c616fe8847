using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;
using Xunit.Abstractions;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Ten times the replicants cost ten times as much, in counts that need no clock.</summary>
/// <remarks>All sites run on the test's thread. Allocated bytes stand for CPU time, since nearly every step allocates.</remarks>
public sealed class GrowthTests : CommandedSites
{
    /// <summary>What one replicant may cost among ten times as many, as a multiple. A quadratic cost approaches 10.</summary>
    private const double GrowthMax = 1.5;

    private const int Clients = 32, Lost = 20, PageSize = 1_000;

    private const string Profile = """
        { "profile": "p", "services": { "shop": { "resources": {
          "notes": { "collection": "/notes" },
          "items": { "collection": "/items", "id": "name", "idChosenBy": "client", "divisible": ["stock"],
                     "operations": { "put": { "method": "PUT", "creates": true, "idempotent": true } } } } } } }
        """;

    private readonly Dictionary<string, Shop> _shops = [];
    private readonly ITestOutputHelper _output;

    public GrowthTests(ITestOutputHelper output)
        : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        _output = output;
        foreach (var name in Names) Sites[name].Services["shop"] = (_shops[name] = new(name)).AnswerAsync;
    }

    // One for each protocol, since each takes half a minute.
    [Theory]
    [Trait("Tier", "full")]
    [InlineData("&", "PUT")]
    [InlineData("&~", "POST")]
    public Task Nothing_grows_faster_than_its_job_up_to_600(string op, string create) => CompareAsync(op, create, 60);

    [Theory]
    [Trait("Tier", "long")]
    [InlineData("&", "PUT")]
    [InlineData("&", "POST")]
    [InlineData("&&", "PUT")]
    [InlineData("&~", "PUT")]
    [InlineData("&~", "POST")]
    [InlineData("%", "PUT")]
    public Task Nothing_grows_faster_than_its_job_up_to_10_000(string op, string create) => CompareAsync(op, create, 1_000);

    private async Task CompareAsync(string op, string create, int few)
    {
        var scope = $"Scope: {string.Join($" {op} ", Names)}\r\n";
        await SendAsync([new("PUT", "/items/first", """{"name":"first","stock":30}""", scope)]);
        await Sites.PassAsync(3_000);

        var (small, large) = (await LiveAsync(scope, create, few), await LiveAsync(scope, create, 10 * few));

        var rows = small.Select(one => (What: one.Key, Small: one.Value, Large: large[one.Key])).ToList();
        foreach (var row in rows) _output.WriteLine($"{row.What}: {row.Small}; among ten times as many {row.Large}");
        Assert.DoesNotContain(rows, static row => row.Large.Kilobytes > GrowthMax * row.Small.Kilobytes
            || row.Large.Requests > (GrowthMax * row.Small.Requests) + 0.1);
    }

    // From the creates to the deletions, with Site3 cut off during each kind of change.
    private async Task<Dictionary<string, Cost>> LiveAsync(string scope, string create, int count)
    {
        var costs = new Dictionary<string, Cost>();
        var paths = await ChangeAsync("create", Enumerable.Range(0, count).Select(at => create == "POST"
            ? new Change("POST", "/notes", $$"""{"text":"n{{at}}"}""", scope)
            : new Change("PUT", $"/items/n{count}-{at}", $$"""{"name":"n{{count}}-{{at}}","stock":30}""", scope)));
        await ChangeAsync("update", paths.Select(static path => Patch(path, 1)));
        await Sites.PassAsync(11_000);
        await CrashAsync("Site3");
        await MeasureAsync("start", async () =>
        {
            await StartAsync("Site3");
            await Sites.PassAsync(3_000);
        });
        await MeasureAsync("list", () => CallAsync(HttpMethod.Get, "replicants", ("limit", $"{PageSize}"), ("look", "0")), PageSize);
        await MeasureAsync("check", () => CallAsync(HttpMethod.Post, "replicants/check", ("wait", "1")), PageSize);
        foreach (var path in _shops["Site3"].Documents.Keys.TakeLast(Lost).ToList()) _shops["Site3"].Documents.Remove(path);
        await MeasureAsync("repair", async () =>
        {
            await CallAsync(HttpMethod.Post, "replicants/mend", ("site", "Site3"), ("wait", "1"));
            await CaughtUpAsync();
        });

        // Deletions keep their order with the changes around them.
        var (half, rest) = (paths[..(count / 2)], paths[(count / 2)..]);
        await ChangeAsync(
            "delete and update", half.Zip(rest).SelectMany(static two => (Change[])[Delete(two.First), Patch(two.Second, 2)]));
        await ChangeAsync("delete", rest.Select(Delete));
        Assert.All(_shops.Values, static shop => Assert.Single(shop.Documents));
        return costs;

        async Task<string[]> ChangeAsync(string what, IEnumerable<Change> changes)
        {
            string[] changed = [];

            // A divided resource is made only while all its sites are up.
            var isCut = !scope.Contains('%', StringComparison.Ordinal) || what != "create";
            await CutAsync(isCut);
            await MeasureAsync(what, async () => changed = await SendAsync([.. changes]));
            await MeasureAsync($"catch up with {what}", async () =>
            {
                await CutAsync(false);
                await CaughtUpAsync();
            });
            Assert.True(!isCut || costs[$"catch up with {what}"].Requests >= 1, $"Site3 was not behind: {what}");
            return changed;
        }

        // One call lists or checks one page of the replicants.
        async Task MeasureAsync(string what, Func<Task> work, int concernedMax = int.MaxValue)
        {
            var (bytes, requests) = (GC.GetAllocatedBytesForCurrentThread(), _shops.Values.Sum(static shop => shop.Requests));
            var concerned = Math.Min(count, concernedMax);
            await work();
            costs[what] = new(
                (GC.GetAllocatedBytesForCurrentThread() - bytes) / 1000.0 / concerned,
                (_shops.Values.Sum(static shop => shop.Requests) - requests) / (double)concerned);
            foreach (var name in Names) Sites[name].Log.Clear();
        }
    }

    private Task CutAsync(bool isCut)
    {
        Sites.Hears = (one, other) => !isCut || one == other || (one != "Site3" && other != "Site3");
        Sites.Groups!.Network.CutOff("Site3", isCut);
        return Sites.PassAsync(isCut ? 3_000 : 0);
    }

    private Task CaughtUpAsync() => Sites.UntilAsync("Site3 has caught up", () =>
        _shops["Site3"].Documents.Count == _shops["Site1"].Documents.Count && Names.All(site =>
            Sites[site].Replication!.Merging.All.All(static group => group.OpenCount == 0)
            && Sites[site].Replication!.Groups.All(static runner => runner.Read(static state => state.OpenCount == 0))));

    private static Change Patch(string path, int version) => new("PATCH", path, $$"""{"version":{{version}}}""");

    private static Change Delete(string path) => new("DELETE", path, "");

    // It returns the paths of the resources.
    private async Task<string[]> SendAsync(Change[] changes)
    {
        var (paths, next) = (new string[changes.Length], 0);
        await Sites.WithTimeAsync(Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
        {
            for (int at; (at = next++) < changes.Length;)
            {
                var (method, path, body, scope) = changes[at];
                var response = await Sites["Site1"].AskAsync("shop", method, path, Json + scope, body);
                Assert.True(response.FirstLine[9] == '2', $"{method} {path}: {response.FirstLine} {response.Body}");
                paths[at] = method == "POST" ? $"{path}/{JsonNode.Parse(response.Content)!["id"]}" : path;
            }

            return true;
        })));
        return paths;
    }

    private async Task CallAsync(HttpMethod method, string path, params (string Name, string Value)[] query)
    {
        var request = new ApiRequest(method, $"/_cheops/v1/{path}", query.ToImmutableDictionary(one => one.Name, one => one.Value), true);
        var response = await Sites.WithTimeAsync(Sites["Site1"].Replication!.Api.AnswerAsync(request).AsTask());
        Assert.True(response.Status == 200, Encoding.UTF8.GetString(response.Body.Span[..Math.Min(2_000, response.Body.Length)]));
    }

    private sealed record Change(string Method, string Path, string Body, string Scope = "");

    /// <summary>What all sites have used for one replicant.</summary>
    private sealed record Cost(double Kilobytes, double Requests)
    {
        public override string ToString() => FormattableString.Invariant($"{Kilobytes:0.0} KB, {Requests:0.00} requests");
    }

    /// <summary>Keeps documents, each at a cost that does not depend on the others.</summary>
    private sealed class Shop(string site)
    {
        private int _created;

        public OrderedDictionary<string, JsonObject> Documents { get; } = [];

        public int Requests { get; private set; }

        public Task<string?> AnswerAsync(Asked asked)
        {
            Requests++;
            var (status, document) = Execute(asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ', '?')[1], asked.Content);
            return Task.FromResult<string?>(SimulatedSites.Answer(status, document?.ToJsonString() ?? "{}", Json));
        }

        private (int Status, JsonObject? Document) Execute(string method, string path, string body)
        {
            var (old, sent) = (Documents.GetValueOrDefault(path), body.Length > 0 ? JsonNode.Parse(body)!.AsObject() : []);
            if (method == "POST") path += $"/{sent["id"] = $"{++_created:x8}-0000-4000-8000-00000000000{site[^1]}"}";
            if (method is "POST" or "PUT") return (old is null ? 201 : 200, Documents[path] = sent);
            if (old is null) return (404, null);

            if (method == "DELETE") Documents.Remove(path);
            foreach (var (name, value) in sent) old[name] = value?.DeepClone();
            return (200, old);
        }
    }
}
