namespace Cheops.Tests.Unit.Cli;

/// <summary>The listing commands, for scripts and for people.</summary>
public sealed class ListingTests : IDisposable
{
    private readonly ScriptedAgent _agent = new();

    public ListingTests()
    {
        foreach (var (path, body) in ListingSamples.Responses) _agent.Responses[path] = body;
    }

    public void Dispose() => _agent.Dispose();

    [Theory]
    [MemberData(nameof(ListingSamples.Piped), MemberType = typeof(ListingSamples))]
    public async Task A_pipe_gets_the_text_of_earlier_releases_from_one_request(string line, string expected)
    {
        _agent.Width = null;
        Assert.Equal(expected, await OutputAsync(line));
        Assert.Single(_agent.Requests);
    }

    [Theory]
    [MemberData(nameof(ListingSamples.OnTerminal), MemberType = typeof(ListingSamples))]
    public async Task A_terminal_gets_a_table_that_says_the_same_with_and_without_color(string line, string expected)
    {
        Assert.Equal(expected, await OutputAsync(line));
        _agent.Environment.Remove("NO_COLOR");
        var colored = await OutputAsync(line);
        Assert.Contains("\e[", colored, StringComparison.Ordinal);
        foreach (var code in (string[])["0", "1", "2", "33", "1;31"])
            colored = colored.Replace($"\e[{code}m", "", StringComparison.Ordinal);
        Assert.Equal(expected, colored);
    }

    [Theory]
    [InlineData("replicants", "/replicants", "replicants", "No replicants at Site1.")]
    [InlineData("replicants at-risk", "/replicants/at-risk", "resources", "Nothing at Site1 depends on a site that is down.")]
    [InlineData("operations", "/operations", "operations", "No unfinished operations at Site1.")]
    [InlineData("groups", "/groups", "groups", "No groups at Site1: it has no replicants yet.")]
    [InlineData("conflicts", "/conflicts", "conflicts", "No conflicts at Site1.")]
    [InlineData("invites", "/invitations", "invitations", "No invitations.")]
    public async Task An_empty_result_says_so(string line, string path, string member, string expected)
    {
        _agent.Responses[path] = $$"""{"site":"Site1","more":false,"{{member}}":[]}""";
        Assert.Equal(expected + "\n", await OutputAsync(line));
    }

    [Theory]
    [InlineData("sites")]
    [InlineData("replicants")]
    [InlineData("groups")]
    public async Task A_silent_site_is_down_on_a_terminal_only(string line)
    {
        var expected = await OutputAsync(line);
        Edit("/sites", "\"down\"", "\"silent\"");
        Assert.Equal(expected, await OutputAsync(line));
        _agent.Width = null;
        Assert.Contains("Site10  silent", await OutputAsync("sites"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("failedOperations")]
    [InlineData("inDoubtOperations")]
    public async Task A_replica_that_lacks_a_change_is_not_offered_to_the_other_sites(string count)
    {
        Edit("/replicants/96dfdcd2", "\"ownFields\"", $"\"{count}\": 1, \"ownFields\"");
        Assert.DoesNotContain("replicants repair", await OutputAsync("replicants 96dfdcd2"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "")]
    [InlineData(2, "shop-1, apart from its fleets: 2 checked, 0 repaired\n")]
    public async Task A_repair_does_not_count_a_repaired_fleet_as_nothing(int replicants, string summary)
    {
        _agent.Responses["/replicants/mend"] = $$$"""
            {"site":"shop-1","checked":{{{replicants}}},"repaired":0,"left":0,"replicants":[],
            "fleets":[{"name":"till","state":"stable","here":{"site":"shop-1","edition":3,"state":"ready"}}]}
            """;
        var output = await OutputAsync("replicants repair --site shop-1");
        Assert.Equal("fleet till: in sync with edition 3 after the repair\n" + summary, output);
    }

    [Fact]
    public async Task A_removal_gives_no_advice_for_a_site_that_follows_by_itself()
    {
        _agent.Responses["/removed-sites/Site3"] = """
            {"site":"Site3","done":false,"forGood":true,"groups":[],
            "withoutAnswer":[{"site":"Site2","reason":"would need Site2=write"},{"site":"Site10","reason":"Site10 is down"}]}
            """;
        Assert.Matches("Site2 is up, and follows by itself\n.*Site10 is down\n", await OutputAsync("sites remove Site3"));
    }

    [Fact]
    public async Task Json_is_the_response_on_a_terminal_too() =>
        Assert.Equal(_agent.Responses["/replicants/96dfdcd2"], await OutputAsync("replicants 96dfdcd2 -o json"));

    [Fact]
    public async Task Ids_are_whole_when_wide_and_when_two_would_look_alike()
    {
        const string Failed = "c2c6cc6055a14a539d0f0f6f3c1bd45d", Twin = "c2c6cc6000000000000000000000d45d";
        Assert.Contains($"retry {Failed} ", await OutputAsync("operations -o wide"), StringComparison.Ordinal);
        Edit("/operations", "3c60906a55a14a539d0f0f6f3c1bdbbb", Twin);
        Assert.Contains($"retry {Failed} ", await OutputAsync("operations"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_narrow_terminal_loses_the_sites_and_keeps_the_paths()
    {
        _agent.Width = 70;
        Assert.Matches(@"OPERATOR(.|\n)* /v1/orders/96dfdcd2\.\.6b97 ", await OutputAsync("replicants"));
    }

    [Fact]
    public async Task An_advised_command_reaches_the_same_agent() => Assert.Contains(
        $"  cheops ping Site10 --api {_agent.Address}\n", await OutputAsync($"sites --api {_agent.Address}"), StringComparison.Ordinal);

    [Fact]
    public async Task The_groups_of_an_older_agent_have_no_progress()
    {
        Edit("/groups", "\"members\"", "\"other\"");
        var output = await OutputAsync("groups");
        Assert.DoesNotContain("up to date", output, StringComparison.Ordinal);
        Assert.Contains("4 open operations, 0 diverged", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("38499e", 0)]
    [InlineData("Site2&Site1", 0)]
    [InlineData("3849", 2)]
    [InlineData("", 2)]
    public async Task A_group_is_named_by_its_sites_or_a_unique_prefix(string name, int exitCode)
    {
        const string Lead = "/groups/38499eb26724905523a09300c841c01d/lead/Site2";
        _agent.Responses[Lead] = "{}";
        Assert.Equal(exitCode, (await _agent.RunAsync("replicants", "lead", name, "Site2")).ExitCode);
        Assert.Equal(exitCode == 0 ? [$"POST {Lead}"] : (string[])[], _agent.Requests.Skip(1));
    }

    [Theory]
    [InlineData("replicants chek", 2, "did you mean 'replicants check'?")]
    [InlineData("replicants repiar /v1/items/tea", 2, "did you mean 'replicants repair'?")]
    [InlineData("replicants ", 2, "REPLICANT is empty")]
    [InlineData("replicants /v1/items/none", 1, "no such thing")]
    [InlineData("replicants old", 1, "the agent is older")]
    public async Task A_name_that_means_nothing_is_an_error(string line, int exitCode, string expected)
    {
        _agent.Responses["/replicants/old"] = """{"status":404,"type":"urn:cheops:problem:not-found"}""";
        var ran = await _agent.RunAsync(line.Split(' '));
        Assert.Equal((exitCode, ""), (ran.ExitCode, ran.Output));
        Assert.Contains(expected, ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_has_headings_and_begins_with_status() =>
        Assert.Matches("\n\nInspect:\n  status (.|\n)*\n\nLink sites:\n  invite ", await OutputAsync("--help"));

    private void Edit(string path, string from, string to) =>
        _agent.Responses[path] = _agent.Responses[path].Replace(from, to, StringComparison.Ordinal);

    private async Task<string> OutputAsync(string line) => (await _agent.RunAsync(line.Split(' '))).Output;
}
