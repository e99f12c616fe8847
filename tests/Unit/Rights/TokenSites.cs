using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Rights;

/// <summary>Three sites with keys of their own, whose shops each take only their own tokens.</summary>
/// <remarks>
/// A token is <c>SITE.USER</c> or <c>SITE.USER~ROLE</c>. With <c>.ro</c> behind it, it may only read. The user <c>root</c> may use
/// <c>Sudo</c>.
/// </remarks>
[InSimulatedTime]
public abstract class TokenSites : IAsyncLifetime
{
    protected const string Things = "/v1/things";
    protected const string Tea = $"{Things}/tea";
    protected const string Both = "Site1 & Site2";
    protected const string Alice = "Authorization: Bearer Site1.alice\r\n";

    private const string Profile = """
        { "profile": "p", "services": { "shop": {
          "whoami": { "path": "/v1/me", "field": "user.name", "role": "user.role" },
          "credentials": ["/v1/tokens/*", "/v1/secrets/*"],
          "confidential": ["/v1/notes/*"],
          "resources": {
            "things": { "collection": "/v1/things", "id": "name", "idChosenBy": "client", "actions": { "/export": "never" } },
            "secrets": { "collection": "/v1/secrets", "id": "name", "idChosenBy": "client" },
            "boxes": { "collection": "/v1/boxes", "id": "name", "idChosenBy": "client", "contains": "box" },
            "slips": { "collection": "/v1/boxes/{box}/slips", "id": "name", "idChosenBy": "client" },
            "resources": { "collection": "/{path+}", "item": "/{path+}/{id}" } } } } }
        """;

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, CredentialSeal> _seals = [];

    private protected SimulatedSites Sites { get; } = new(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names);

    /// <summary>Each shop's documents, by path.</summary>
    protected Dictionary<string, Dictionary<string, JsonObject>> Shops { get; } = [];

    protected HashSet<string> Revoked { get; } = [];

    /// <summary>The status for a token that a shop does not know.</summary>
    protected int Unknown { get; set; } = 401;

    /// <summary>A response that a site gives before it looks at a request; null for none.</summary>
    private protected Func<string, Asked, Task<string?>?> Intercept { get; set; } = static (_, _) => null;

    public async Task InitializeAsync()
    {
        foreach (var name in Names)
        {
            Shops[name] = [];
            Sites[name].Services["shop"] = asked => Intercept(name, asked) ?? Task.FromResult<string?>(Serve(name, asked));
            _seals[name] = CredentialSeal.Open(Path.Combine(_directory.FullName, name));
        }

        await Sites.ReplicateAsync(1, name => _seals[name]);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(Sites[name].Errors);
        await Sites.DisposeAsync();
        foreach (var seal in _seals.Values) seal.Dispose();
        _directory.Delete(recursive: true);
    }

    /// <summary>Gives a site a file, whose lines are written without the header: <c>Site1:alice all</c> gets that site's token.</summary>
    protected void Users(string site, params string[] lines)
    {
        var text = lines.Select(line => $"{line} Authorization: Bearer {site}.{line.Split(':', ' ')[1]}");
        SetFile(site, string.Join('\n', text));
    }

    protected void SetFile(string site, string text) =>
        Sites[site].Policy = Sites[site].Policy with { StandIns = SitePolicy.Open.StandIns.Add("shop", StandInFile.Parse(text, out _)!) };

    private protected Task<Asked> SendAsync(string scope, string request, string body = "", string user = Alice, string at = "Site1") =>
        Sites.WithTimeAsync(Begin(scope, request, body, user, at));

    private protected Task<Asked> Begin(string scope, string request, string body = "", string user = Alice, string at = "Site1") =>
        Sites[at].AskAsync(
            "shop",
            request.Split(' ')[0],
            request.Split(' ')[1],
            (scope.Length > 0 ? $"Scope: {scope}\r\n" : "") + (body.Length > 0 ? PairOfSites.Json : "") + user,
            body.Replace('\'', '"'));

    private protected Task<Asked> CreateAsync(string scope = Both, string user = Alice) =>
        SendAsync(scope, $"POST {Things}", "{'name':'tea','price':1}", user);

    private protected Asked[] Got(string site)
    {
        lock (Sites[site].Log) return [.. Sites[site].Log.Select(static one => one.Asked)];
    }

    /// <summary>The tokens that a site's shop has got.</summary>
    protected string[] TokensAt(string site) => [.. Got(site).Select(TokenOf).Distinct()];

    protected int? PriceAt(string site, string path = Tea) => (int?)Shops[site].GetValueOrDefault(path)?["price"];

    protected Task ArrivesAsync(string site, int? price, string path = Tea) =>
        Sites.UntilAsync($"{site} has the price {price}", () => PriceAt(site, path) == price);

    private protected static void Has(Asked response, int status, params string[] texts) => Assert.True(
        PairOfSites.StatusOf(response) == status
        && texts.All(text => (response.Head + Unescaped(response.Content)).Contains(text, StringComparison.Ordinal)),
        $"expected {status} with {string.Join(", ", texts)}:\n{response.Head}\n{response.Content}");

    protected async Task CrashAsync(string site)
    {
        Sites.Down.Add(site);
        Sites[site].Table = Sites[site].Table.Crash();
        var ending = Sites[site].Replication!.DisposeAsync().AsTask();
        await Sites.UntilAsync("it has ended", () => ending.IsCompleted);
    }

    protected async Task StartAsync(string site)
    {
        await Sites[site].ReplicateAsync(Sites.Groups!, _seals[site], new Random(100));
        Sites.Down.Remove(site);
    }

    private static string Unescaped(string json) => json.Replace("\\u0027", "'", StringComparison.Ordinal);

    private static string TokenOf(Asked asked) => asked.Field("Authorization")?.Split(' ')[^1]
        ?? asked.FirstLine.Split(' ')[1].Split('?', '&')
            .FirstOrDefault(static one => one.StartsWith("token=", StringComparison.Ordinal))?[6..]
        ?? "";

    private string Serve(string site, Asked asked)
    {
        var (method, path, token) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?')[0], TokenOf(asked));
        if (token.Split('.') is not [var issuer, var user, .. var limits] || issuer != site || Revoked.Contains(token))
            return PairOfSites.Answer(Unknown, """{"message":"who are you?"}""");
        if ((asked.Field("Sudo") is not null && user != "root") || (limits is ["ro"] && method != "GET"))
            return PairOfSites.Answer(403, """{"message":"not for you"}""");

        var (name, role) = user.Split('~') is [var shared, var own] ? (shared, own) : (user, "");
        var (status, body) = path == "/v1/me"
            ? (200, JsonSerializer.Serialize(new { user = new { name = asked.Field("Sudo") ?? name, role } }))
            : Store(Shops[site], method, path, asked.Content);
        return PairOfSites.Answer(status, body, $"Set-Cookie: session={token}\r\n");
    }

    private static (int, string) Store(Dictionary<string, JsonObject> shop, string method, string path, string body)
    {
        if (path.Count(static c => c == '/') % 2 == 0)
        {
            if (method == "GET")
                return (200, JsonSerializer.Serialize(
                    shop.Where(one => one.Key.StartsWith(path, StringComparison.Ordinal)).Select(one => one.Value)));
            if (path.Split("/slips") is [var box, _] && !shop.ContainsKey(box)) return (404, "{}");
            var made = JsonNode.Parse(body)!.AsObject();
            return shop.TryAdd($"{path}/{made["name"]}", made) ? (201, body) : (409, "{}");
        }

        if (!shop.TryGetValue(path, out var document)) return (404, "{}");
        foreach (var gone in shop.Keys.Where(one => method == "DELETE" && $"{one}/".StartsWith($"{path}/", StringComparison.Ordinal))
            .ToList())
            shop.Remove(gone);
        foreach (var (name, value) in method is "PATCH" or "PUT" ? JsonNode.Parse(body)!.AsObject() : [])
            document[name] = value?.DeepClone();
        return (200, document.ToJsonString());
    }
}
