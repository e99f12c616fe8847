using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>Where no read shows what a request has done, the sites' responses are compared.</summary>
public abstract class UnreadResults : CheckedShops
{
    protected const string Works = "{'results':[{'statement':0}]}";
    protected const string Fails = "{'results':[{'statement':0,'error':'database not found'}]}";

    private readonly string _path;
    private readonly Dictionary<string, int> _executed = Names.ToDictionary(name => name, _ => 0);

    protected UnreadResults(string kind, string path)
        : base(kind)
    {
        _path = path;
        foreach (var name in Names) Sites[name].Services["shop"] = asked => RespondAsync(name, asked);
    }

    protected Dictionary<string, string> Says { get; } = Names.ToDictionary(name => name, _ => Works);

    protected string Executed => string.Join(' ', Names.Select(name => _executed[name]));

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_failure_at_a_following_site_is_told_and_only_a_person_retries_it(string by)
    {
        Says["Site2"] = Fails;
        var response = await StateAsync(by);
        AssertTold(by, response, "Site1=applied; Site2=failed; Site3=applied", "database not found");
        await Sites.PassAsync(300_000);
        Assert.Equal("1 1 1", Executed);
        var failed = Assert.Single(await UnresolvedAsync())!;
        Assert.Contains("reports a failure", failed["sites"]!["Site2"]!.ToJsonString(), StringComparison.Ordinal);

        Says["Site2"] = Works;
        Assert.Equal(200, await ResolveAsync(failed, "retry", "Site2"));
        Assert.Equal("1 2 1", Executed);
        Assert.Empty(await UnresolvedAsync());
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_failure_at_the_deciding_site_is_told_and_no_other_site_executes_it_twice(string by)
    {
        Says["Site1"] = Says["Site3"] = Fails;
        var response = await StateAsync(by);
        AssertTold(by, response, "Site1=failed; Site2=differs; Site3=applied", "the response of Site1 reports a failure");
        await Sites.PassAsync(300_000);
        var failed = Assert.Single(await UnresolvedAsync())!;
        Assert.Equal(409, await ResolveAsync(failed, "retry", "Site2"));
        Assert.Equal(200, await ResolveAsync(failed, "skip", "Site2"));
        Assert.Equal("1 1 1", Executed);
        Assert.Empty(await UnresolvedAsync());
    }

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&&", "Site2")]
    [InlineData("&~", "Site1")]
    [InlineData("&~", "Site2")]
    public async Task A_site_that_executes_later_compares_too(string by, string failing)
    {
        await StateAsync(by);
        await CrashAsync("Site2");
        await Sites.PassAsync(10_000);
        Says["Site3"] = failing == "Site1" ? Fails : Works;
        Says[failing] = Fails;
        Assert.Equal(200, PairOfSites.StatusOf(await StateAsync(by)));
        Assert.Empty(await UnresolvedAsync());

        await StartAsync("Site2");
        await Sites.PassAsync(60_000);
        Assert.Equal(200, await ResolveAsync(Assert.Single(await UnresolvedAsync())!, "skip", "Site2"));
        Assert.Equal("2 2 2", Executed);
        Assert.Empty(await UnresolvedAsync());
    }

    [Theory]
    [InlineData("&", Fails, "{'results':[{'statement':0,'error':'no database'}]}")]
    [InlineData("&~", Fails, Fails)]
    [InlineData("&", "{'took':3,'rows':[]}", "{'took':41,'rows':[{'a':'b'},{'a':'c'}]}")]
    [InlineData("&~", "{'took':3,'rows':[]}", "{'took':41,'rows':[{'a':'b'},{'a':'c'}]}")]
    public async Task Responses_of_one_shape_are_applied(string by, string first, string others)
    {
        (Says["Site1"], Says["Site2"], Says["Site3"]) = (first, others, others);
        var response = await StateAsync(by);
        Assert.DoesNotContain("differ", response.Warnings, StringComparison.Ordinal);
        if (by == "&") Assert.Equal("Site1=applied; Site2=applied; Site3=applied", response.Field("Cheops-Replicas"));
        await Sites.PassAsync(RoundMs);
        Assert.Equal("1 1 1", Executed);
        Assert.Empty(await UnresolvedAsync());
    }

    private protected virtual Task<Asked> StateAsync(string by) =>
        SendAsync("POST", _path, "{'q':'create policy'}", $"Scope: Site1 {by} Site2 {by} Site3\r\n");

    protected async Task<JsonArray> UnresolvedAsync()
    {
        await Sites.PassAsync(2_000);
        return (await AskAsync(HttpMethod.Get, "", "unresolved", "1")).Told["operations"]!.AsArray();
    }

    private static void AssertTold(string by, Asked response, string replicas, string warning)
    {
        Assert.Equal(200, PairOfSites.StatusOf(response));
        if (by == "&~") return;
        Assert.Equal(replicas, response.Field("Cheops-Replicas"));
        Assert.Contains(warning, response.Warnings, StringComparison.Ordinal);
    }

    private async Task<int> ResolveAsync(JsonNode operation, string how, string site)
    {
        var (status, _) = await AskAsync(HttpMethod.Post, $"/{operation["id"]}/{how}", "site", site);
        await Sites.PassAsync(5_000);
        return status;
    }

    private async Task<(int Status, JsonNode Told)> AskAsync(HttpMethod method, string path, string parameter, string value)
    {
        var query = ImmutableDictionary<string, string>.Empty.Add(parameter, value);
        var request = new ApiRequest(method, ReplicationPaths.Operations + path, query, MayChange: true);
        var answer = await Sites.WithTimeAsync(Sites["Site1"].Replication!.Api.AnswerAsync(request).AsTask());
        return (answer.Status, JsonNode.Parse(answer.Body.Span)!);
    }

    private Task<string?> RespondAsync(string site, Asked asked)
    {
        if (!asked.FirstLine.StartsWith($"POST {_path} ", StringComparison.Ordinal)) return At(site).RespondAsync(asked);
        lock (_executed) _executed[site]++;
        return Task.FromResult<string?>(PairOfSites.Answer(200, Says[site].Replace('\'', '"')));
    }
}

/// <summary>A path of statements that the profile describes.</summary>
public sealed class StatementTests() : UnreadResults("""{ "collection": "/query", "items": "none" }""", "/query")
{
    [Theory]
    [InlineData("{'rows':[{'a':'b'},{'a':'c'}]}", true)]
    [InlineData("{'rows':[{'a':'c'}]}", false)]
    public async Task A_query_that_finds_more_at_another_site_is_applied_with_a_warning(string second, bool isWarned)
    {
        (Says["Site1"], Says["Site2"], Says["Site3"]) = ("{'rows':[{'a':'b'}]}", second, "{'rows':[{'a':'b'}]}");
        var response = await StateAsync("&");
        Assert.Equal("Site1=applied; Site2=applied; Site3=applied", response.Field("Cheops-Replicas"));
        Assert.Equal(isWarned, response.Warnings.Contains("at Site2: its response lists other results", StringComparison.Ordinal));
        Assert.Empty(await UnresolvedAsync());
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_member_of_any_name_is_a_difference(string by)
    {
        Says["Site3"] = "{'results':[{'statement':0,'meldung':'keine Datenbank'}]}";
        await StateAsync(by);
        Assert.Contains("another shape", Assert.Single(await UnresolvedAsync())!.ToJsonString(), StringComparison.Ordinal);
    }
}

/// <summary>A path of statements without a profile.</summary>
public sealed class UndescribedStatementTests() : UnreadResults("""{ "collection": "/{path+}", "item": "/{path+}/{id}" }""", "/query")
{
    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_member_of_any_name_is_a_difference(string by)
    {
        Says["Site3"] = "{'results':[{'statement':0,'meldung':'keine Datenbank'}]}";
        await StateAsync(by);
        Assert.Contains("another shape", Assert.Single(await UnresolvedAsync())!.ToJsonString(), StringComparison.Ordinal);
    }
}

/// <summary>An action below a replicant, whose result the replica does not show.</summary>
public sealed class UnshownActionTests() : UnreadResults("""{ "collection": "/items" }""", "/items/tea/query")
{
    private bool _isCreated;

    [Fact]
    public async Task Other_members_are_no_difference_since_the_response_may_be_the_resource()
    {
        Says["Site3"] = "{'results':[{'statement':0}],'address':'10.0.0.3'}";
        Assert.Equal("", (await StateAsync("&")).Warnings);
    }

    private protected override async Task<Asked> StateAsync(string by)
    {
        if (!_isCreated) await CreateAsync(by);
        _isCreated = true;
        return await base.StateAsync(by);
    }
}

/// <summary>A profile that says what a failure is ends the comparison.</summary>
public sealed class DeclaredStatementTests() : CheckedShops("""{ "collection": "/query", "items": "none", "refusedIf": ["error"] }""")
{
    [Fact]
    public async Task Other_members_are_no_difference()
    {
        foreach (var name in Names)
            Sites[name].Services["shop"] = _ => Task.FromResult<string?>(PairOfSites.Answer(200, name == "Site2" ? """{"a":"b"}""" : "{}"));
        var response = await SendAsync("POST", "/query", "{}", Both);
        Assert.Equal(("Site1=applied; Site2=applied", ""), (response.Field("Cheops-Replicas"), response.Warnings));
    }
}
