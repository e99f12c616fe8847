using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary><c>cheops operations retry --all</c> for Site2, whose service no longer takes the user's token.</summary>
public sealed class RetryAllTests : CommandedSites
{
    private const string Expired = "Authorization: Bearer expired\r\n";
    private const string Valid = "Authorization: Bearer valid\r\n";

    private readonly Shop _second = new("Bearer expired");

    public RetryAllTests()
        : base(new SimulatedSites(ShopProfile(), new MemoryBodyStore(), Names))
    {
        Sites["Site1"].Services["shop"] = new Shop("").AnswerAsync;
        Sites["Site2"].Services["shop"] = _second.AnswerAsync;
        Sites["Site2"].Credentials = new ReplicatedRequestsTests.OwnCredential { Credential = "Bearer own" };
    }

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&~", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&~", "Site2")]
    public async Task All_that_wait_go_on_also_behind_others_but_not_what_is_a_users(string with, string at)
    {
        await ChangeAsync("POST", "/keys", Expired + Scope(with), """{"name":"mine"}""");
        for (var item = 0; item < 45; item++)
        {
            await ChangeAsync("POST", "/items", Expired + Scope(with), $$"""{"name":"i{{item}}","price":1}""");
            await ChangeAsync("PUT", $"/items/i{item}", Expired, $$"""{"name":"i{{item}}","price":2}""");
            await ChangeAsync("POST", $"/items/i{item}/sell", Expired, "{}");
        }

        await Sites.PassAsync(2_000);
        Assert.Empty(_second.Documents);

        var told = await RetryAllAsync(at);
        Assert.Empty(told["problems"]!.AsArray());
        Assert.Matches("POST /keys.*belongs to a user", Assert.Single(told["leftOut"]!.AsArray())!.ToJsonString());
        await Sites.UntilAsync("all are sold", () => _second.Sales.Count == 45);
        await Sites.PassAsync(40_000);
        Assert.Equal(Enumerable.Repeat("Bearer own", 45), _second.Sales);
        Assert.Equal(Enumerable.Repeat("2", 45), _second.Documents.Values.Select(item => $"{JsonNode.Parse(item)!["price"]}"));

        // The permission was for those that waited then.
        await ChangeAsync("POST", "/items/i0/sell", Expired, "{}");
        await Sites.PassAsync(40_000);
        Assert.Equal(45, _second.Sales.Count);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task What_is_in_doubt_or_has_failed_is_not_sent_again(string with)
    {
        await ChangeAsync("POST", "/items", Valid + Scope(with), """{"name":"a"}""");
        await ChangeAsync("POST", "/items", Valid + Scope(with), """{"name":"b"}""");
        await Sites.PassAsync(2_000);
        (_second.LosesSales, _second.RefusesPuts) = (true, true);
        await ChangeAsync("POST", "/items/a/sell", Valid, "{}");
        await ChangeAsync("PUT", "/items/b", Valid, """{"name":"b","price":2}""");
        await Sites.PassAsync(60_000);
        _second.LosesSales = false;

        var told = await RetryAllAsync("Site2");
        Assert.Equal(0, (int)told["retried"]!);
        Assert.Matches("/items/a/sell[^}]*in doubt", told.ToJsonString());
        Assert.Matches("/items/b[^}]*has refused", told.ToJsonString());
        await Sites.PassAsync(40_000);
        Assert.Single(_second.Sales);
    }

    [Fact]
    public async Task What_comes_into_doubt_while_the_command_runs_is_not_sent_again()
    {
        await ChangeAsync("POST", "/items", Valid + Both, """{"name":"a"}""");
        _second.LosesSales = true;
        await ChangeAsync("POST", "/items/a/sell", Valid, "{}");
        await Sites.PassAsync(60_000);

        var runner = Sites["Site1"].Replication!.Groups.Single();
        var late = new ResolvedEntry(runner.Read(state => state.Open.Single().Id), "Site2", Resolve.Permit);
        var recording = runner.Proposer.ProposeAsync(late, CancellationToken.None);
        await Sites.PassAsync(40_000);
        await recording;
        Assert.Single(_second.Sales);
        Assert.Equal("Site1=applied; Site2=in-doubt", runner.Read(state => state.Open.Single().View.Describe()));
    }

    [Fact]
    public async Task A_group_without_a_majority_and_an_unknown_site_are_told()
    {
        await ChangeAsync("POST", "/items", Expired + Both, """{"name":"a"}""");
        Sites.Groups!.CutOff("Site2", true);
        Assert.StartsWith("Site1 & Site2: ", $"{(await RetryAllAsync("Site2"))["problems"]![0]}", StringComparison.Ordinal);
        Assert.Equal(422, (int)(await RetryAllAsync("Site1", "Site9"))["status"]!);
    }

    [Fact]
    public async Task A_group_with_an_older_agent_is_left_alone()
    {
        Sites.EntryVersion = GroupEntry.WideUsers;
        await ChangeAsync("POST", "/items", Expired + Both, """{"name":"a"}""");
        Assert.Matches("\"retried\":0.*upgrade Site2", (await RetryAllAsync("Site1")).ToJsonString());
    }

    private static string Scope(string with) => $"Scope: Site1 {with} Site2\r\n";

    private static Profile ShopProfile()
    {
        const string Text = """
            { "profile": "p", "services": { "shop": { "resources": {
              "items": { "collection": "/items", "id": "name", "idChosenBy": "client", "actions": { "/sell": "operation" } },
              "keys": { "collection": "/keys", "id": "name", "idChosenBy": "client", "belongsTo": "user" } } } } }
            """;
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Text), out var profile, out _));
        return profile!;
    }

    private async Task ChangeAsync(string method, string path, string headers, string body)
    {
        var answer = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", method, path, headers + Json, body));
        Assert.True(answer.FirstLine.StartsWith("HTTP/1.1 20", StringComparison.Ordinal), answer.Head + answer.Body);
    }

    private async Task<JsonNode> RetryAllAsync(string at, string site = "Site2")
    {
        var query = ImmutableDictionary<string, string>.Empty.Add("all", "1").Add("site", site);
        var request = new ApiRequest(HttpMethod.Post, $"{ReplicationPaths.Operations}/retry", query, MayChange: true);
        return JsonNode.Parse((await Sites.WithTimeAsync(Sites[at].Replication!.Api.AnswerAsync(request).AsTask())).Body.Span)!;
    }

    private sealed class Shop(string refusedToken)
    {
        public Dictionary<string, string> Documents { get; } = [];

        /// <summary>The credential of each sale that was executed.</summary>
        public List<string?> Sales { get; } = [];

        public bool LosesSales { get; set; }

        public bool RefusesPuts { get; set; }

        public Task<string?> AnswerAsync(Asked asked)
        {
            lock (Documents) return Task.FromResult(Answer(asked, asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1]));
        }

        private string? Answer(Asked asked, string method, string path)
        {
            // A free name is told to anybody, so the preflight does not notice the token and lets a create pass.
            if (method == "GET" && !Documents.ContainsKey(path)) return Reply(404);
            if (asked.Field("Authorization") == refusedToken) return Reply(401);
            if (method == "GET") return Reply(200, Documents[path]);
            if (method == "PUT") return RefusesPuts ? Reply(403) : Reply(200, Documents[path] = asked.Content);
            if (path is "/items" or "/keys") return Reply(201, Documents[$"{path}/{Parse(asked.Content)["name"]}"] = asked.Content);
            Sales.Add(asked.Field("Authorization"));
            return LosesSales ? null : Reply(200);
        }

        private static string Reply(int status, string body = "{}") => SimulatedSites.Answer(status, body, Json);
    }
}
