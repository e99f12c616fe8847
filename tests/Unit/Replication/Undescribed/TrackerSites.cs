using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Proto.Scopes;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Guards;

namespace Cheops.Tests.Unit.Replication.Undescribed;

/// <summary>Two whole sites with a <see cref="Tracker"/> each. Its service has no profile, or one that a test chooses.</summary>
public abstract class TrackerSites : IAsyncLifetime
{
    protected const string Both = "Site1 & Site2", Strong = "Site1 && Site2", Merged = "Site1 &~ Site2", Fleet = "fleet(till, kind=shop)";

    // A fleet's author signs an edition after 2 s without a write.
    private const int FollowMs = 6_000;

    private const string Profile = """
        { "profile": "p", "services": {
          "plain": { "resources": { "resources": { "collection": "/{path+}" } } },
          "documents": { "resources": { "resources": { "collection": "/{path+}", "siteFields": "listed" } } },
          "described": { "resources": {
            "keys": { "collection": "/keys", "id": "id" },
            "users": { "collection": "/users", "id": "id" },
            "teams": { "collection": "/teams", "id": "id" },
            "managers": { "collection": "/managers", "id": "id",
                          "references": { "user_id": { "resource": "users", "dependency": "reliance" } } } } },
          "listed": { "resources": { "users": { "collection": "/users.json" }, "managers": { "collection": "/managers.json" } } },
          "suffixed": { "resources": {
            "users": { "collection": "/users.json", "item": "/users/{id}.json" },
            "managers": { "collection": "/managers.json", "item": "/managers/{id}.json",
                          "references": { "user_id": { "resource": "users", "dependency": "reliance" } } } } } } }
        """;

    private static readonly string[] Names = ["Site1", "Site2"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private CredentialSeal _seal = null!;

    public static TheoryData<string> Operators => [Both, Strong, Merged];

    public static TheoryData<string> OperatorsAndFleet => [Both, Strong, Merged, Fleet];

    private protected SimulatedSites Sites { get; } = new(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names);

    private protected Tracker One { get; } = new();

    private protected Tracker Two { get; } = new();

    protected string Service { get; set; } = "plain";

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var (site, tracker) in Names.Zip([One, Two]))
        {
            foreach (var service in (string[])["plain", "documents", "described", "listed", "suffixed"])
                Sites[site].Services[service] = tracker.AnswerAsync;
            Sites[site].Fleets = new InvitedSite(site, Names).Surroundings(Sites.Time);
        }

        await Sites.ReplicateAsync(1, _seal);
        Sites["Site1"].Fleets!.Labels.Sign(new Dictionary<string, Labels> { ["Site2"] = Labels.Parse("kind=shop")! });
    }

    public async Task DisposeAsync()
    {
        Assert.All(Names, site => Assert.Empty(Sites[site].Errors));
        await Sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private protected static JsonNode Json(Asked response) => JsonNode.Parse(response.Content)!;

    private protected static void AssertSays(Asked response, params string[] parts)
    {
        var said = response.FirstLine.Contains(" 4", StringComparison.Ordinal)
            ? Json(response)["detail"]!.ToString()
            : response.Head.Replace("\\\"", "\"", StringComparison.Ordinal);
        Assert.All(parts, part => Assert.Contains(part, said, StringComparison.Ordinal));
    }

    /// <summary>Asserts that there is no warning, but for the one that each write to a fleet gets.</summary>
    private protected static void AssertQuiet(Asked response) => Assert.DoesNotMatch("Warning: (?![^\r]*follow in waves)", response.Head);

    private protected void Set(Action<Tracker> change) => Array.ForEach([One, Two], change);

    protected void AssertTitles(string atOne, string atTwo) =>
        Assert.Equal((atOne, atTwo), (string.Join(' ', One.Titles), string.Join(' ', Two.Titles)));

    protected string[] RequestsAt(string site) => [.. Sites[site].Log.Select(entry => entry.Asked.FirstLine[..^" HTTP/1.1".Length])];

    /// <summary>Sends a request, which is its method, target and body with spaces between them, and lets all sites follow.</summary>
    private protected async Task<Asked> AskAsync(
        string request, string scope = "", int status = 200, string site = "Site1", string type = "application/json")
    {
        var parts = request.Split(' ', 3);
        var headers = (scope.Length > 0 ? $"Scope: {scope}\r\n" : "") + (parts.Length > 2 ? $"Content-Type: {type}\r\n" : "");
        var body = parts.ElementAtOrDefault(2) ?? "";
        var response = await Sites.WithTimeAsync(Sites[site].AskAsync(Service, parts[0], parts[1], headers, body));
        Assert.True(response.FirstLine.Split(' ')[1] == $"{status}", $"{request}: {response.Head}{response.Content}");
        await SimulatedTime.PassAsync(Sites.Time, FollowMs, 50);
        return response;
    }
}
