using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Proto.Operations;
using Cheops.Store.Bodies;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Three sites with a shop each, whose agents and shops can be stopped, emptied, and put back to a backup.</summary>
internal sealed class RestorableShops : IAsyncDisposable
{
    public const string All = "Site1 & Site2 & Site3";

    private const string Profile = """
        { "profile": "p", "services": { "shop": { "resources": {
            "names": { "collection": "/v1/names", "id": "name", "idChosenBy": "client" },
            "herds": { "collection": "/v1/herds", "id": "name", "idChosenBy": "client", "divisible": ["heads"] },
            "keyed": { "collection": "/v1/keyed", "naturalKey": ["key"] },
            "keys": { "collection": "/v1/keys", "sameness": "secret", "handedOn": "secret" },
            "serials": { "collection": "/v1/serials", "sameness": "secret" },
            "numbers": { "collection": "/v1/numbers" } } } } }
        """;

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, Shop> _shops = [];
    private readonly CredentialSeal _seal;
    private readonly Dictionary<string, CredentialSeal> _ownSeals = [];
    private int _starts;

    private RestorableShops(IBodyStore bodies)
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out var mistakes), string.Join("; ", mistakes));
        Sites = new SimulatedSites(profile!, bodies, Names);
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names) Sites[name].Services["shop"] = (_shops[name] = new Shop(100 * (_shops.Count + 1))).AnswerAsync;
    }

    public SimulatedSites Sites { get; }

    public Shop this[string site] => _shops[site];

    public static async Task<RestorableShops> StartAsync(IBodyStore? bodies = null)
    {
        var shops = new RestorableShops(bodies ?? new MemoryBodyStore());
        await shops.Sites.ReplicateAsync(1, shops._seal);
        return shops;
    }

    /// <summary>Starts sites that have a key each, and sweep their keyrings with some period.</summary>
    public static async Task<RestorableShops> StartSealedAsync(TimeSpan sweepPeriod, byte version = GroupEntry.Newest)
    {
        var shops = new RestorableShops(new MemoryBodyStore());
        (shops.Sites.KeySweepPeriod, shops.Sites.EntryVersion) = (sweepPeriod, version);
        foreach (var name in Names) shops.ReplaceKey(name);
        await shops.Sites.ReplicateAsync(1, shops.SealOf);
        return shops;
    }

    public CredentialSeal SealOf(string site) => _ownSeals.GetValueOrDefault(site, _seal);

    /// <summary>Gives a site's next start a new sealing key, which opens no keyring.</summary>
    public void ReplaceKey(string site) => (_ownSeals[site], Sites[site].StoredKeyring) = (CredentialSeal.CreateEphemeral(), null);

    public static int Status(Asked response) => int.Parse(response.FirstLine.Split(' ')[1], CultureInfo.InvariantCulture);

    public static string IdIn(Asked response) => JsonNode.Parse(response.Content)!["id"]!.ToString();

    public Task<Asked> AskAsync(string site, string method, string target, string body = "", string scope = "") =>
        Sites.WithTimeAsync(Sites[site].AskAsync(
            "shop", method, target, $"{(scope.Length > 0 ? $"Scope: {scope}\r\n" : "")}Content-Type: application/json\r\n", body));

    /// <summary>Makes a change that must succeed, and waits until the sites have done what they can.</summary>
    public async Task<Asked> ChangeAsync(string method, string target, string body = "", string scope = "", string at = "Site1")
    {
        var response = await AskAsync(at, method, target, body, scope);
        Assert.True(Status(response) < 300, response.Head + response.Body[..Math.Min(1000, response.Body.Length)]);
        await Sites.PassAsync(100);
        return response;
    }

    public async Task<string?> ReplicasAsync(string site, string path) => (await AskAsync(site, "GET", path)).Field("Cheops-Replicas");

    public async Task<(int Status, string Body)> CommandAsync(string site, string path, params (string Name, string Value)[] query)
    {
        var parameters = query.ToImmutableDictionary(one => one.Name, one => one.Value);
        var request = new ApiRequest(HttpMethod.Post, $"/_cheops/v1/{path}", parameters, MayChange: true);
        var answer = await Sites.WithTimeAsync(Sites[site].Replication!.Api.AnswerAsync(request).AsTask());
        return (answer.Status, Encoding.UTF8.GetString(answer.Body.Span));
    }

    public Task<(int Status, string Body)> RepairAsync(string site, string path) =>
        CommandAsync(site, $"replicants/{Uri.EscapeDataString(path)}/repair");

    public Task<(int Status, string Body)> AddSiteAsync(string site, string path, string added) =>
        CommandAsync(site, $"replicants/{Uri.EscapeDataString(path)}/sites", ("add", added));

    /// <summary>Lets a site's shop answer the requests of a method only when the result is called.</summary>
    /// <returns>The task completes when the first of them has come.</returns>
    public (Task Asked, Action Release) Hold(string site, string method)
    {
        var (asked, released) = (new TaskCompletionSource(), new TaskCompletionSource());
        Sites[site].Services["shop"] = async request =>
        {
            if (!request.FirstLine.StartsWith(method, StringComparison.Ordinal)) return await _shops[site].AnswerAsync(request);
            asked.TrySetResult();
            await released.Task;
            return await _shops[site].AnswerAsync(request);
        };
        return (asked.Task, released.SetResult);
    }

    /// <summary>Takes a site from a replicant's sites, and leaves it its replica.</summary>
    public async Task LeaveOutAsync(string site, string path, string left)
    {
        var command = $"replicants/{Uri.EscapeDataString(path)}/sites";
        var (status, body) = await CommandAsync(site, command, ("remove", left), ("replica", "keep"));
        Assert.True(status < 300, body);
    }

    /// <summary>Stops an agent in order.</summary>
    /// <returns>Its data, which <see cref="StartAsync(string, Data)"/> takes any number of times.</returns>
    public async Task<Data> StopAsync(string site)
    {
        var stopping = Sites[site].Replication!.DisposeAsync().AsTask();
        await Sites.UntilAsync("the agent ends", () => stopping.IsCompleted);
        Sites.Down.Add(site);
        return new Data(Sites[site].Table, Sites.Groups!.Backup(site));
    }

    /// <summary>Starts an agent with some data; with null, with none.</summary>
    public async Task StartAsync(string site, Data? data)
    {
        if (data is null) Sites.Groups!.Lose(site);
        else Sites.Groups!.Restore(site, data.Log, isNoticed: false);
        Sites[site].Table = data?.Table.Crash() ?? new MemoryReplicantTable();
        Sites.Down.Remove(site);
        await Sites[site].ReplicateAsync(Sites.Groups, SealOf(site), new Random(100 + ++_starts));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(Sites[name].Errors);
        await Sites.DisposeAsync();
        foreach (var seal in _ownSeals.Values.Append(_seal)) seal.Dispose();
        _directory.Delete(recursive: true);
    }

    internal sealed record Data(MemoryReplicantTable Table, MemoryOperationLog Log);

    /// <summary>Keeps JSON documents by their paths. Its ids count up from what it holds, so they repeat after a restore.</summary>
    internal sealed class Shop(int firstId)
    {
        public ImmutableSortedDictionary<string, string> Held { get; set; } = ImmutableSortedDictionary<string, string>.Empty;

        /// <summary>The changes that it has executed, each as its method and path.</summary>
        public List<string> Changes { get; } = [];

        /// <summary>Members that stand before all others in each resource that it shows.</summary>
        public string Bulk { get; set; } = "";

        /// <summary>Makes up the member <c>secret</c> of a new resource that lacks it; null for never.</summary>
        public Func<string>? NewSecret { get; set; }

        public bool RefusesDeletions { get; set; }

        public bool LosesNextResponse { get; set; }

        /// <summary>A method whose requests get 503; empty for none.</summary>
        public string BusyFor { get; set; } = "";

        public string ValueOf(string path, string member) => JsonNode.Parse(Held[path])![member]!.ToString();

        public Task<string?> AnswerAsync(Asked asked)
        {
            var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?')[0]);
            if (method == BusyFor) return Task.FromResult<string?>(SimulatedSites.Answer(503, "{}"));
            if (path.EndsWith(".json", StringComparison.Ordinal)) path = path[..^5];
            var (status, body) = asked.FirstLine.Contains("?tagging", StringComparison.Ordinal) ? (200, "{}")
                : asked.Content.Contains($"refused by {firstId}", StringComparison.Ordinal) ? (400, "{}")
                : Execute(method, path, asked.Content);
            if (method == "GET" || status >= 400) return Respond();
            Changes.Add($"{method} {path}");
            if (!LosesNextResponse) return Respond();
            LosesNextResponse = false;
            return Task.FromResult<string?>(null);

            Task<string?> Respond() => Task.FromResult<string?>(SimulatedSites.Answer(status, body, "Content-Type: application/json\r\n"));
        }

        private (int Status, string Body) Execute(string method, string path, string content)
        {
            if (path.Count(c => c == '/') == 2)
            {
                string[] members = [.. Held.Keys.Where(key => key.StartsWith(path + "/", StringComparison.Ordinal))];
                if (method == "GET") return (200, $"[{string.Join(',', members.Select(key => Shown(Held[key])))}]");
                if (method != "POST") return (405, "{}");
                var made = JsonNode.Parse(content)!.AsObject();
                if (made["name"] is null) made["id"] = firstId + members.Length;
                if (NewSecret is not null) made["secret"] ??= NewSecret();
                path = $"{path}/{made["name"] ?? made["id"]}";
                return Held.ContainsKey(path) ? (409, "{}") : (201, Store(path, made));
            }

            if (method == "POST") return (200, "{}");
            if (!Held.TryGetValue(path, out var held)) return (404, "{}");
            if (method == "DELETE" && RefusesDeletions) return (409, "{}");
            if (method == "DELETE") Held = Held.Remove(path);
            if (method is "GET" or "DELETE") return (200, Shown(held));

            var changed = JsonNode.Parse(held)!.AsObject();
            foreach (var (name, value) in JsonNode.Parse(content)!.AsObject()) changed[name] = value?.DeepClone();
            return (200, Store(path, changed));
        }

        private string Store(string path, JsonObject resource)
        {
            Held = Held.SetItem(path, resource.ToJsonString());
            return Shown(Held[path]);
        }

        private string Shown(string held) => Bulk.Length == 0 ? held : $"{{{Bulk},{held[1..]}";
    }
}
