using Cheops.Agent.Calls;
using Cheops.Agent.Hosting;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Rights;

/// <summary>A service without <c>whoami</c> responds with 403 to a session of another site. Both know the administrator.</summary>
[InSimulatedTime]
public sealed class ForbiddenSessionTests
{
    private const string Things = "/v1/things", Tea = $"{Things}/tea", Body = """{"name":"tea","price":1}""";
    private const string Admin = "Authorization: Bearer admin\r\n", Cookie = "Cookie: Site1\r\n", Header = "X-Session: Site1\r\n";
    private const string Help = "(its service responded with 403). If tokens or passwords differ between sites, Site2 needs a line";
    private const string Kind = """ "things": { "collection": "/v1/things", "id": "name", "idChosenBy": "client" } """;

    private readonly Dictionary<string, Shelf> _shelves = [];
    private bool _forbidsAllReads;

    [Theory]
    [InlineData("&", "PATCH", Header)]
    [InlineData("&", "PUT", Cookie)]
    [InlineData("&", "DELETE", Cookie)]
    [InlineData("&&", "PATCH", Cookie)]
    public async Task A_change_is_not_told_as_under_way(string replication, string method, string session)
    {
        await using var pair = await SharedAsync(replication);
        var response = await pair.AskAsync(method, Tea, PairOfSites.Json + session, method == "DELETE" ? "" : Body);
        Assert.Contains(Help, response.Head, StringComparison.Ordinal);
        Assert.DoesNotContain("in progress", response.Head, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_that_waits_for_no_site_hears_of_the_one_before_it()
    {
        await using var pair = await SharedAsync("&~");
        await pair.AskAsync("PATCH", Tea, PairOfSites.Json + Cookie, """{"price":2}""");
        await pair.Sites.PassAsync(1_000);
        var response = await pair.AskAsync("PATCH", Tea, PairOfSites.Json + Cookie, """{"price":3}""");
        Assert.Contains("whose user Site2 has not accepted", response.Head, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    public async Task A_create_is_refused_with_the_site_and_the_setting(string replication)
    {
        await using var pair = await StartAsync();
        var response = await pair.AskAsync("POST", Things, $"Scope: Site1 {replication} Site2\r\n{PairOfSites.Json}{Cookie}", Body);
        Assert.Contains(UserProblems.NotTakenKind, response.Content, StringComparison.Ordinal);
        Assert.Contains("CHEOPS_USERS", response.Content, StringComparison.Ordinal);
        Assert.Empty(_shelves["Site1"].Things);
    }

    [Fact]
    public async Task A_user_who_may_read_at_no_site_still_creates()
    {
        _forbidsAllReads = true;
        await using var pair = await StartAsync();
        var response = await pair.AskAsync("POST", Things, PairOfSites.Both + PairOfSites.Json + Admin, Body);
        Assert.Contains("Site2=applied", response.Head, StringComparison.Ordinal);
        Assert.DoesNotContain("CHEOPS_USERS", response.Head, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_request_for_another_site_and_a_list_name_the_setting()
    {
        await using var pair = await StartAsync();
        var refused = await pair.AskAsync("GET", Tea, $"Scope: Site2\r\n{Header}");
        Assert.Equal(403, PairOfSites.StatusOf(refused));
        Assert.Contains(Help, refused.Head, StringComparison.Ordinal);
        var list = await pair.AskAsync("GET", Things, $"Scope: Site1 + Site2\r\n{Header}");
        Assert.Contains("CHEOPS_USERS", list.Head, StringComparison.Ordinal);
        Assert.Null((await pair.AskAsync("GET", Tea, "Scope: Site2\r\n")).Field("Warning"));
        Assert.Null((await pair.AskAsync("GET", Tea, "Scope: Site1\r\nCookie: Site2\r\n")).Field("Warning"));
    }

    [Theory]
    [InlineData("kubernetes", "kube", false)]
    [InlineData("openstack", "nova", false)]
    [InlineData("vault", "vault", true)]
    public void An_application_that_knows_strangers_by_401_only_denies_by_403(string profile, string service, bool expected) =>
        Assert.Equal(expected, UserProblems.MayForbidStrangers(BuiltInProfiles.Find(profile)!.Services[service]));

    private Task<PairOfSites> StartAsync() => PairOfSites.StartAsync(Kind, Service("Site1"), Service("Site2"));

    private async Task<PairOfSites> SharedAsync(string replication)
    {
        var pair = await StartAsync();
        await pair.AskAsync("POST", Things, $"Scope: Site1 {replication} Site2\r\n{PairOfSites.Json}{Admin}", Body);
        await pair.Sites.UntilAsync("Site2 has it", () => !_shelves["Site2"].Things.IsEmpty);
        await pair.Sites.PassAsync(1_000);
        return pair;
    }

    private Func<Asked, string?> Service(string site)
    {
        var shelf = _shelves[site] = new(TimeProvider.System, 0) { HasTimes = false };
        return asked =>
        {
            var words = asked.FirstLine.Split(' ');
            var isKnown = asked.Field("Authorization") is not null || (asked.Field("Cookie") ?? asked.Field("X-Session")) == site;
            if (!isKnown || (_forbidsAllReads && words[0] == "GET")) return PairOfSites.Answer(403, """{"errors":["invalid session"]}""");
            var (status, body) = shelf.AnswerAsync(words[0], words[1], null, asked.Content).GetAwaiter().GetResult();
            return PairOfSites.Answer(status, body);
        };
    }
}
