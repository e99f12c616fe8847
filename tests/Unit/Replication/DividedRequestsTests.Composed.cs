using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

// Operators within each other.
public sealed partial class DividedRequestsTests
{
    private const string DaemonSets = "/apis/apps/v1/namespaces/a/daemonsets";
    private const string Seven = """{"metadata":{"name":"web"},"spec":{"replicas":7}}""";
    private const string Two = """{"spec":{"replicas":2}}""";

    public static TheoryData<string, string, string, string> Composed => new()
    {
        { "Site1 % Site2", Deployments, "4 3 -", "1 1 -" },
        { "(Site1 & Site2) % Site3", Deployments, "4 4 3", "1 1 1" },
        { "Site1 & Site2 % Site3", Deployments, "7 4 3", "2 1 1" },
        { "Site1 % (Site2 ; Site3)", Deployments, "4 3 -", "1 1 -" },
        { "Site1 & (Site2 ; Site3)", Deployments, "7 7 -", "2 2 -" },
        { "Site1 % Site2 ; Site3", Deployments, "4 3 -", "1 1 -" },
        { "Site1 & Site2 ; Site3", Deployments, "7 7 -", "2 2 -" },
        { "Site3 ; Site1 % Site2", Deployments, "- - 7", "- - 2" },
        { "(Site1 & Site2) % Site3", DaemonSets, "7 7 -", "2 2 -" },
        { "Site3 % (Site1 & Site2)", DaemonSets, "- - 7", "- - 2" },
        { "Site1 & Site2 % Site3", DaemonSets, "7 7 -", "2 2 -" },
        { "Site2 % Site1 ; Site3", DaemonSets, "- 7 -", "- 2 -" },
    };

    [Theory]
    [MemberData(nameof(Composed))]
    public async Task A_scope_means_the_same_at_every_site_for_all_of_a_resources_life(
        string scope, string kind, string made, string changed)
    {
        var scoped = $"Scope: {scope}\r\n";
        foreach (var (site, isApplied) in Names.SelectMany(name => new[] { (name, false), (name, true) }))
        {
            Assert.Equal(7, Replicas(isApplied
                ? await AskAsync(site, "PATCH", $"{kind}/web?fieldManager=me",
                    $"Content-Type: application/apply-patch+yaml\r\nAccept: application/json\r\n{scoped}", Seven)
                : await AskAsync(site, "POST", kind, Json + scoped, Seven)));
            await HaveAsync(made);
            await _sites.UntilAsync("the agents know it", () => Names.All(
                name => _sites[name].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));
            Assert.Equal(7, Replicas(await AskAsync(site, "GET", $"{kind}/web", Json + scoped)));
            Assert.Equal(7, Replicas(Assert.Single((await AskAsync(site, "GET", kind, Json + scoped))["items"]!.AsArray())!));
            Assert.Equal(2, Replicas(await AskAsync(site, "PATCH", $"{kind}/web", Patch + scoped, Two)));
            await HaveAsync(changed);
            await AskAsync(site, "DELETE", $"{kind}/web", Json + scoped);
            await HaveAsync("- - -");
            await _sites.UntilAsync("it is forgotten", () =>
                Names.All(name => _sites[name].Replication!.Index.Find(new Proto.Operations.ReplicantKey("kube", kind, "web")) is null));
        }
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site3")]
    public async Task The_next_alternative_gets_what_the_first_has_refused_and_the_client_is_told(string site)
    {
        _sites["Site3"].Services["kube"] = static _ => Task.FromResult<string?>(SimulatedSites.Answer(403, "no quota"));
        var large = Seven.Replace("}}", $",\"image\":\"{new string('x', 150_000)}\"}}}}", StringComparison.Ordinal);
        var answer = await _sites.WithTimeAsync(
            _sites[site].AskAsync("kube", "POST", Deployments, Json + "Scope: Site3 ; Site1 % Site2\r\n", large));
        Assert.Matches("failed at Site3.* Site1 % Site2", answer.Warnings);
        await HaveAsync("4 3 -");
        Assert.Equal(150_000, ImageAt("Site2")!.Length);
        await AskAsync(site, "PATCH", Web, Patch + "Scope: Site3 ; Site1 % Site2\r\n", Two);
        await HaveAsync("1 1 -");
    }

    [Fact]
    public async Task What_may_have_been_made_is_not_made_by_the_next_alternative()
    {
        _sites["Site3"].Services["kube"] = static _ => Task.FromResult<string?>(SimulatedSites.Answer(500, "perhaps"));
        var answer = await _sites.WithTimeAsync(
            _sites["Site1"].AskAsync("kube", "POST", Deployments, Json + "Scope: Site3 ; Site1 & Site2\r\n", Seven));
        Assert.Equal("perhaps", answer.Content);
        await HaveAsync("- - -");
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site3")]
    public async Task No_alternative_changes_one_replica_alone(string site)
    {
        await AskAsync("Site1", "POST", Deployments, Json + "Scope: Site1 & Site2\r\n", Seven);
        await HaveAsync("7 7 -");
        await AskAsync(site, "PATCH", Web, Patch + "Scope: Site2 ; Site1 & Site2\r\n", Two);
        await HaveAsync("2 2 -");
    }

    [Fact]
    public async Task A_site_that_is_cut_off_makes_alone_what_it_may_and_says_why_it_changes_no_replicant()
    {
        const string Scope = "Scope: Site1 & Site2 ; here\r\n";
        await AskAsync("Site1", "POST", Deployments, Json + Scope, Seven);
        await HaveAsync("7 7 -");
        CutOff("Site1", true);
        await AskAsync("Site1", "POST", Deployments, Json + Scope, Seven.Replace("web", "api", StringComparison.Ordinal));
        Assert.Equal(["7", "-", "-"], Names.Select(name => ReplicasAt(name, "api")));
        var answer = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "PATCH", Web, Patch + Scope, Two));
        Assert.Contains("quorum", answer.Content, StringComparison.Ordinal);
        await HaveAsync("7 7 -");
    }

    [Fact]
    public async Task Whoever_changes_one_replica_from_a_third_site_is_warned()
    {
        await AskAsync("Site1", "POST", Deployments, Json + "Scope: Site1 & Site2\r\n", Seven);
        await _sites.UntilAsync("Site2 knows its replica", () => ReplicasAt("Site2", "web") == "7"
            && _sites["Site2"].Replication!.Index.Find(new Proto.Operations.ReplicantKey("kube", Deployments, "web")) is not null);
        var answer = await _sites.WithTimeAsync(_sites["Site3"].AskAsync("kube", "PATCH", Web, Patch + "Scope: Site2\r\n", Two));
        Wording.AssertNames(answer.Warnings, "web", "Site1 & Site2", "only Site2");
    }

    [Fact]
    public async Task A_deletion_from_a_third_site_leaves_what_is_no_replica()
    {
        foreach (var site in Names[..2]) await AskAsync(site, "POST", Deployments, Json, Seven);
        var answer = await _sites.WithTimeAsync(_sites["Site3"].AskAsync("kube", "DELETE", Web, Json + "Scope: Site1 & Site2\r\n"));
        answer.AssertProblem("no-replica-here", "its own");
        await HaveAsync("7 7 -");
    }

    [Fact]
    public async Task Of_a_number_that_is_said_twice_the_last_is_divided()
    {
        await AskAsync("Site1", "POST", Deployments, Json + Both,
            """{"metadata":{"name":"web"},"spec":{"replicas":2,"args":[1,null,{"a":"b"}],"replicas":6}}""");
        await HaveAsync("3 3 -");
    }

    [Fact]
    public async Task No_site_gets_two_shares()
    {
        var answer = await _sites.WithTimeAsync(
            _sites["Site1"].AskAsync("kube", "POST", Deployments, Json + "Scope: (Site1 & Site2) % (Site1 & Site3)\r\n", Seven));
        Assert.Contains(" 422 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Contains("gives Site1 two shares", answer.Content, StringComparison.Ordinal);
        await HaveAsync("- - -");
    }
}
