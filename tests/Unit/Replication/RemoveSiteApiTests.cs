using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Identity;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What becomes of <c>cheops sites remove</c>, in groups of the site where it is said and in those of others.</summary>
[InSimulatedTime]
public sealed class RemoveSiteApiTests : IAsyncLifetime
{
    private readonly SimulatedSites _sites = new("Site1", "Site2", "Site3", "Site4");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private CredentialSeal _seal = null!;

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        await _sites.ReplicateAsync(1, _seal);
        foreach (var set in (string[][])[["Site1", "Site2", "Site3"], ["Site1", "Site3", "Site4"], ["Site2", "Site3"]])
            await _sites.WithTimeAsync(_sites[set[0]].Host!.FoundAsync([.. set], null).AsTask());
    }

    public async Task DisposeAsync()
    {
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task All_groups_are_told_also_those_of_other_sites()
    {
        Lose("Site3");
        var told = await RemoveAsync("Site3");
        Assert.True(told.GetProperty("done").GetBoolean());
        Assert.Equal(
            ["Site1 & Site2 & Site3 True ", "Site1 & Site3 & Site4 True ", "Site2 & Site3 True "], GroupsOf(told));
        var (text, isDone) = RemoveSiteCommand.Tell(new ApiReply(200, told.GetRawText()).Read<SiteRemovalResponse>());
        Assert.True(isDone);
        Assert.Equal(
            """
            GROUP                  RESULT   REASON
            Site1 & Site2 & Site3  removed  -
            Site1 & Site3 & Site4  removed  -
            Site2 & Site3          removed  -
            Site3 counts in no group any more

            """,
            text);
        foreach (var site in (string[])["Site1", "Site2", "Site4"])
            Assert.All(_sites[site].Host!.Groups, group => Assert.Equal("Site3", Assert.Single(group.Status.Removed)));

        // Also said in the log, so that nothing waits: by each group's leader.
        await _sites.UntilAsync("it is recorded", () =>
            _sites["Site2"].Replication!.Groups.All(runner => runner.Read(state => state.Removed.ContainsKey("Site3"))));

        // Twice does no harm.
        Assert.True((await RemoveAsync("Site3")).GetProperty("done").GetBoolean());
    }

    [Fact]
    public async Task What_cannot_be_decided_and_who_was_not_asked_is_told_and_the_rest_is_done()
    {
        Lose("Site3");
        Lose("Site4");
        var told = await RemoveAsync("Site3");
        Assert.False(told.GetProperty("done").GetBoolean());
        var groups = GroupsOf(told);
        Assert.Equal(("Site1 & Site2 & Site3 True ", "Site2 & Site3 True "), (groups[0], groups[2]));
        Assert.StartsWith("Site1 & Site3 & Site4 False ", groups[1], StringComparison.Ordinal);
        Assert.Contains("no quorum", groups[1], StringComparison.Ordinal);
        Assert.Equal("Site4 Site4 is down", Assert.Single(told.GetProperty("withoutAnswer").EnumerateArray().Select(one =>
            $"{one.GetProperty("site")} {one.GetProperty("reason")}")));
        var (text, isDone) = RemoveSiteCommand.Tell(new ApiReply(200, told.GetRawText()).Read<SiteRemovalResponse>());
        Assert.False(isDone);
        Assert.Contains("Site1 & Site3 & Site4  refused", text, StringComparison.Ordinal);
        Assert.Contains("others of Site4        not known  Site4 is down", text, StringComparison.Ordinal);
        Assert.Contains("still counts", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_invited_site_is_removed_for_good_at_once_and_groups_that_could_not_decide_it_do_so_by_themselves()
    {
        Lose("Site3");
        Lose("Site4");
        var isMarked = false;
        _sites.Gone = site => isMarked && !_sites.Down.Contains(site) ? ["Site3"] : [];
        var told = await RemoveAsync("Site3", _ => isMarked = true);
        var (text, isDone) = RemoveSiteCommand.Tell(new ApiReply(200, told.GetRawText()).Read<SiteRemovalResponse>());
        Assert.False(isDone);
        Assert.Contains("Site1 & Site3 & Site4  not yet", text, StringComparison.Ordinal);
        Assert.Contains("others of Site4        not yet  Site4 is down", text, StringComparison.Ordinal);
        Assert.Contains("Site3 is removed for good", text, StringComparison.Ordinal);

        _sites.Down.Remove("Site4");
        _sites.Groups!.CutOff("Site4", false);
        await _sites.UntilAsync("all groups are without it", () =>
            _sites["Site4"].Host!.Groups.Concat(_sites["Site1"].Host!.Groups).All(group => group.Status.Removed.Contains("Site3")));
    }

    [Fact]
    public async Task Who_leaves_is_let_go_by_its_own_groups_whoever_else_is_away()
    {
        Lose("Site4");
        Assert.StartsWith("Site1 & Site3 & Site4: ", await LeaveAsync("Site3"), StringComparison.Ordinal);
        Assert.Equal("", await LeaveAsync("Site2"));
        Assert.All(_sites["Site1"].Host!.Groups.Where(group => group.Founding.Sites.Contains("Site2")), group =>
            Assert.Contains("Site2", group.Status.Removed));
        Assert.Equal("", await LeaveAsync("Site2"));
    }

    private Task<string> LeaveAsync(string site) => _sites.WithTimeAsync(_sites[site].Replication!.Protocol.Administration.LeaveAsync());

    [Theory]
    [InlineData("Site33", 422, "The other sites are Site2, Site3, Site4; did you mean 'Site3'?")]
    [InlineData("site3", 422, "site3 is not a site of this mesh")]
    [InlineData("Site1", 422, "Site1 cannot remove itself")]
    [InlineData("Site3", 409, "Site3 is up")]
    public async Task Who_is_not_known_or_is_up_is_not_removed(string name, int status, string reason)
    {
        var answer = await AnswerAsync(name);
        Assert.Equal(status, answer.Status);
        using var problem = JsonDocument.Parse(answer.Body);
        Assert.Contains(reason, problem.RootElement.GetProperty("detail").GetString()!, StringComparison.Ordinal);
        Assert.All(_sites["Site1"].Host!.Groups, group => Assert.Empty(group.Status.Removed));
    }

    [Fact]
    public async Task Who_is_up_is_removed_when_that_is_meant()
    {
        var told = await RemoveAsync("Site3", ("force", "1"));
        Assert.True(told.GetProperty("done").GetBoolean());
        Assert.Equal(3, GroupsOf(told).Length);
    }

    // Its agent has ended, and the others know.
    private void Lose(string site)
    {
        _sites.Down.Add(site);
        _sites.Groups!.CutOff(site, true);
    }

    private Task<JsonElement> RemoveAsync(string name, params (string, string)[] query) => RemoveAsync(name, _ => false, query);

    private async Task<JsonElement> RemoveAsync(string name, Func<string, bool> removed, params (string, string)[] query)
    {
        var answer = await AnswerAsync(name, removed, query);
        Assert.Equal(200, answer.Status);
        using var document = JsonDocument.Parse(answer.Body);
        return document.RootElement.Clone();
    }

    private Task<ApiAnswer> AnswerAsync(string name) => AnswerAsync(name, _ => false, []);

    private Task<ApiAnswer> AnswerAsync(string name, Func<string, bool> removed, (string Name, string Value)[] query)
    {
        _sites["Site1"].RemoveFromMesh = removed;
        var api = _sites["Site1"].Replication!.Api;
        var values = query.ToImmutableDictionary(one => one.Name, one => one.Value);
        return _sites.WithTimeAsync(
            api.AnswerAsync(new ApiRequest(HttpMethod.Post, $"{ReplicationPaths.RemovedSites}/{name}", values, MayChange: true)).AsTask());
    }

    private static string[] GroupsOf(JsonElement told) =>
    [
        .. told.GetProperty("groups").EnumerateArray().Select(one =>
            $"{string.Join(" & ", one.GetProperty("sites").EnumerateArray())} {one.GetProperty("removed").GetBoolean()} "
            + $"{(one.TryGetProperty("reason", out var reason) ? reason.GetString() : "")}"),
    ];
}
