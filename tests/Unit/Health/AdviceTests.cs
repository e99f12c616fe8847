using System.Text.RegularExpressions;
using Cheops.Agent.Health;
using Cheops.Tests.Unit.Replication;
using static Cheops.Tests.Unit.Health.AdvisedSites;

namespace Cheops.Tests.Unit.Health;

/// <summary>Each alert in its situation: the commands that it advises are run as they are printed, and the alert ends.</summary>
[InSimulatedTime]
public sealed partial class AdviceTests
{
    private static readonly Dictionary<string, Situation> Situations = new()
    {
        ["a refused change"] = new("CheopsOperationFailed", async sites =>
        {
            await ChangeWhileAsync(sites, "PATCH", 422);
            await sites.UntilAsync("Site1", "CheopsOperationFailed");
            Recover(sites);
        }),
        ["an action that was executed"] = new("CheopsOperationInDoubt", LoseResponseAsync) { Passed = " retry " },
        ["an action that was not executed"] = new("CheopsOperationInDoubt", LoseResponseAsync) { Passed = " done " },
        ["an expired token"] = new("CheopsOperationUnauthorized", async sites =>
        {
            var (agent, shop) = (sites.Shops.Sites["Site3"], sites.Shops["Site3"]);
            agent.Credentials = new ReplicatedRequestsTests.OwnCredential { Credential = "Bearer own" };
            await sites.Shops.StartAsync("Site3", await sites.Shops.StopAsync("Site3"));
            agent.Services["shop"] = asked => asked.Field("Authorization") == "Bearer expired" ? Respond(401) : shop.AnswerAsync(asked);
            await sites.Shops.Sites.WithTimeAsync(sites.Shops.Sites["Site1"].AskAsync(
                "shop", "PATCH", X, "Authorization: Bearer expired\r\nContent-Type: application/json\r\n", """{"n":1}"""));
        })
        { At = "Site3" },
        ["a change that was given up"] = new("CheopsReplicaUnverified", async sites =>
        {
            sites.Shops["Site3"].LosesNextResponse = true;
            await sites.Shops.AskAsync("Site3", "PATCH", X, """{"given":"up"}""");
            await sites.Shops.ChangeAsync("PATCH", X, """{"n":1}""");
        })
        { Finding = " check " },
        ["a change past the agent"] = new("CheopsReplicaDiffers", sites => DriftAsync(sites, "Site3")),
        ["changes past all agents"] = new("CheopsReplicaDiffers", sites => DriftAsync(sites, [.. Names])),
        ["an incident"] = new("CheopsIncident", static sites => Do(() => sites.Shops.Sites["Site1"].Incidents.Raise("log", "damage"))),
        ["a removed site"] = new("CheopsSiteLeftOut", static sites => RemoveAsync(sites, keepsData: true)),
        ["no quorum"] = new("CheopsGroupUnavailable", static sites => Do(() => sites.CutOff("Site1")))
        {
            Remedy = static sites => Do(() => sites.CutOff("Site1", isCut: false)),
        },
        ["a busy service"] = new("CheopsMemberLagging", static sites => ChangeWhileAsync(sites, "PATCH", 503))
        {
            Remedy = static sites => Do(() => Recover(sites)),
        },
        ["a failing service"] = new("CheopsWritesFailing", static sites => Do(() => sites.Shops.Sites["Site3"].AnnounceFailing("shop")))
        {
            Remedy = static sites => Do(() => sites.Shops.Sites["Site3"].AnnounceFailing("")),
        },
        ["a stopped service"] = new("CheopsServiceDown", static sites => TellAsync(sites, "refused"))
        {
            Remedy = static sites => TellAsync(sites, null),
        },
        ["another site's incident"] = new("CheopsMemberAlerting", static sites => ShareAsync(sites, new SharedAlert("CheopsIncident", "!")))
        {
            Remedy = static sites => ShareAsync(sites),
        },
        ["concurrent changes"] = new("CheopsConflicts", async sites =>
        {
            sites.CutOff("Site3");
            await sites.Shops.ChangeAsync("PATCH", X, """{"n":1}""");
            await sites.Shops.ChangeAsync("PATCH", X, """{"n":3}""", at: "Site3");
            sites.CutOff("Site3", isCut: false);
        })
        { By = "&~", Remedy = static sites => sites.FollowAsync("Site1", "cheops conflicts dismiss --all") },
    };

    public static TheoryData<string> Titles => [.. Situations.Keys];

    public static TheoryData<string, string> OperatorsAndSites =>
        new() { { "&", "Site3" }, { "&", "Site1" }, { "&&", "Site3" }, { "&~", "Site3" }, { "&~", "Site1" } };

    // Most of those tests need real agents, and are in tests/System.
    [Fact]
    public void Each_alert_has_a_situation_here_or_another_test_that_follows_its_advice()
    {
        var followed = from project in (string[])["Unit", "System"]
                       let folder = Path.Combine(Releases.Repository, "tests", project)
                       from file in Directory.EnumerateFiles(folder, "*Tests.cs", SearchOption.AllDirectories)
                       from call in Following().Matches(File.ReadAllText(file))
                       select call.Groups[1].Value;
        Assert.Equal(
            AlertRules.All.Select(rule => rule.Name).Order(), Situations.Values.Select(one => one.Alert).Union(followed).Order());
    }

    [Theory]
    [MemberData(nameof(Titles))]
    public async Task The_advised_commands_end_the_alert(string title)
    {
        var situation = Situations[title];
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync(situation.By, more: 0);
        await situation.Cause(sites);
        await sites.UntilAsync(situation.At, situation.Alert);

        var alert = (await sites.StatusAsync(situation.At)).Alerts.First(one => one.Name == situation.Alert);
        foreach (var line in alert.Commands.Where(line => !line.Contains(situation.Passed, StringComparison.Ordinal)))
        {
            var (exitCode, output) = await sites.RunAsync(situation.At, line);
            var mayFind = line.Contains(situation.Finding, StringComparison.Ordinal);
            Assert.True(exitCode == 0 || (exitCode == 1 && mayFind), $"'{line}' exits with {exitCode}: {output}");
        }

        await situation.Remedy(sites);
        await sites.UntilWellAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Writers_compete_no_more_after_a_different_change_or_six_hours(bool changes)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&", more: 0);
        foreach (var site in (string[])["Site1", "Site2", "Site1", "Site2"]) await WriteAsync(site, site);
        var shown = await sites.FollowAdviceAsync("CheopsWritersCompete", "Site2");
        Assert.Contains("a client at Site1 and a client at Site2", shown, StringComparison.Ordinal);

        // The writer at Site2 is stopped. Nothing tells that from a pause.
        for (var turn = 0; turn < 3; turn++) await WriteAsync("Site1", "Site1");
        await sites.PassAsync(60);
        Assert.Equal("CheopsWritersCompete", Assert.Single((await sites.StatusAsync("Site2")).Alerts).Name);
        if (changes) await WriteAsync("Site1", "next");
        else shops.Sites.Time.Advance(TimeSpan.FromHours(6));
        await sites.UntilWellAsync();

        Task WriteAsync(string site, string value) => shops.ChangeAsync("PUT", X, $$"""{"name":"x","n":"{{value}}"}""", at: site);
    }

    [Theory]
    [InlineData("&", "Site3", "Site3")]
    [InlineData("&", "Site3", "Site1")]
    [InlineData("&", "Site1", "Site2")]
    [InlineData("&&", "Site1", "Site1")]
    [InlineData("&~", "Site3", "Site3")]
    public async Task One_repair_ends_a_snapshot(string by, string restored, string at)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync(by, more: 4);
        await RestoreAroundAsync(sites, restored, async () =>
        {
            foreach (var path in shops["Site2"].Held.Keys.Skip(1)) await shops.ChangeAsync("PATCH", path, """{"n":1}""", at: "Site2");
            await shops.ChangeAsync("POST", "/v1/names", """{"name":"new"}""", string.Join($" {by} ", Names), at: "Site2");
        });

        await sites.UntilAsync(at, "CheopsReplicaDiffers");
        await RecoverAsync(sites, at, SiteEvent.Snapshot, restored);
    }

    [Theory]
    [InlineData("PATCH", X, 0)]
    [InlineData("POST", X + "/start", 1)]
    public async Task The_repair_ends_a_lapse_of_a_replica_that_is_equal(string method, string target, int exitCode)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&");
        await RestoreAroundAsync(sites, "Site3", () => shops.ChangeAsync(method, target, """{"n":1}"""));
        await sites.UntilAsync("Site1", "CheopsOperationFailed");
        await shops.ChangeAsync("PATCH", X, """{"n":2}""");

        var line = Assert.Single(Assert.Single((await sites.StatusAsync("Site1")).Events!).Commands);
        var (actual, output) = await sites.RunAsync("Site1", line);
        Assert.True(actual == exitCode && output.Contains("no read shows", StringComparison.Ordinal) == (exitCode == 1), output);
        await sites.UntilWellAsync();
    }

    // From seed 888452 with --changes 1 and --herds 1.
    [Fact]
    public async Task The_repair_of_one_replicant_ends_its_lapse_also_at_the_site_that_is_behind()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&");
        await RestoreAroundAsync(sites, "Site3", () => shops.ChangeAsync("PATCH", X, """{"n":1}"""));
        await sites.UntilAsync("Site1", "CheopsOperationFailed");
        await shops.ChangeAsync("PATCH", X, """{"n":2}""");

        await sites.FollowAsync("Site3", $"cheops replicants repair {X} --site Site3");
        await sites.UntilWellAsync();
    }

    [Fact]
    public async Task A_deleted_resource_that_a_snapshot_has_brought_back_is_left_to_the_person()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&");
        await RestoreAroundAsync(sites, "Site3", () => shops.ChangeAsync("DELETE", X));
        await sites.UntilAsync("Site1", "CheopsOperationFailed");

        Assert.Contains(X, Assert.Single((await sites.StatusAsync("Site1")).Events!).Summary, StringComparison.Ordinal);
        Assert.Contains(X, shops["Site3"].Held.Keys);
        shops["Site3"].Held = shops["Site3"].Held.Remove(X);
        await RecoverAsync(sites, "Site1", SiteEvent.Snapshot, "Site3");
    }

    [Fact]
    public async Task A_refused_change_is_not_hidden_behind_a_snapshot()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&");
        await RestoreAroundAsync(sites, "Site3", () => shops.ChangeAsync("PATCH", X, """{"n":1}"""));
        await sites.UntilAsync("Site1", "CheopsOperationFailed");
        var id = (await shops.ChangeAsync("PATCH", "/v1/names/m0", """{"n":"refused by 300"}""")).Field("Cheops-Operation");
        await sites.PassAsync(1);

        var alert = (await sites.StatusAsync("Site1")).Alerts.Single(one => one.Name == "CheopsOperationFailed");
        Assert.Equal((null, $"cheops operations retry {id} --site Site3"), (alert.Event, alert.Commands[^1]));
    }

    [Theory]
    [MemberData(nameof(OperatorsAndSites))]
    public async Task One_repair_takes_a_removed_site_back_although_its_replicas_are_equal(string by, string at)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync(by);
        await RemoveAsync(sites, keepsData: true);
        await sites.UntilAsync(at, "CheopsSiteLeftOut");
        await RecoverAsync(sites, at, SiteEvent.Removed, "Site3");
    }

    [Theory]
    [InlineData("&", true)]
    [InlineData("&&", true)]
    [InlineData("&~", true)]
    [InlineData("&", false)]
    public async Task A_site_that_is_back_names_the_deleted_resources_that_it_still_has(string by, bool isRemoved)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync(by);
        var data = isRemoved ? await shops.StopAsync("Site3") : null;
        if (!isRemoved) sites.Restrict("Site3", "Site1", "Site2");
        await sites.PassAsync(10);
        if (isRemoved) await sites.FollowAsync("Site1", "cheops sites remove Site3");
        await shops.ChangeAsync("DELETE", X);
        await shops.ChangeAsync("DELETE", "/v1/names/m1");
        shops["Site3"].Held = shops["Site3"].Held.Remove("/v1/names/m1");
        await sites.PassAsync(10);

        if (isRemoved) await shops.StartAsync("Site3", data);
        else sites.Restrict(null, "Site1", "Site2");
        await sites.PassAsync(10);
        await sites.FollowAsync("Site1", AlertRules.RepairOf("Site3"));
        await sites.UntilAsync("Site3", "CheopsIncident");

        var incident = Assert.Single(shops.Sites["Site3"].Incidents.All);
        Assert.Contains($"while it was removed or restricted: shop {X}. ", incident.Summary, StringComparison.Ordinal);
        Assert.Contains(X, shops["Site3"].Held.Keys);
    }

    [Fact]
    public async Task A_change_that_a_removed_site_has_accepted_is_merged_by_the_repair()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&~");
        sites.CutOff("Site3");
        await sites.FollowAsync("Site1", "cheops sites remove Site3");
        await shops.ChangeAsync("PATCH", X, """{"n":1}""");
        await shops.ChangeAsync("PATCH", X, """{"note":"own"}""", at: "Site3");
        sites.CutOff("Site3", isCut: false);

        await sites.UntilAsync("Site1", "CheopsSiteLeftOut");
        await RecoverAsync(sites, "Site1", SiteEvent.Removed, "Site3");
        Assert.Equal("own", shops["Site1"].ValueOf(X, "note"));
    }

    [Theory]
    [MemberData(nameof(OperatorsAndSites))]
    public async Task One_repair_refills_a_machine_that_has_joined_under_a_removed_name(string by, string at)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync(by, more: 4);
        await RemoveAsync(sites, keepsData: false);
        await sites.UntilAsync(at, "CheopsSiteLeftOut");
        await RecoverAsync(sites, at, SiteEvent.Replaced, "Site3");
    }

    [Theory]
    [InlineData("&", "Site1", 0)]
    [InlineData("&", "Site1", 3)]
    [InlineData("&&", "Site3", 3)]
    [InlineData("&~", "Site3", 3)]
    public async Task One_repair_refills_a_new_disk_although_changes_have_waited_for_it(string by, string at, int waiting)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync(by);
        await shops.StopAsync("Site3");
        for (var number = 1; number <= waiting; number++) await shops.ChangeAsync("PATCH", X, $$"""{"n":{{number}}}""");
        await StartEmptyAsync(sites);
        await sites.UntilAsync(at, "CheopsReplicaDiffers");
        await RecoverAsync(sites, at, SiteEvent.Replaced, "Site3");
    }

    [Fact]
    public async Task An_operation_in_doubt_stays_where_the_service_has_kept_the_resource()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync("&");
        await shops.StopAsync("Site3");
        var id = (await shops.ChangeAsync("PATCH", X, """{"n":1}""")).Field("Cheops-Operation");
        await shops.StartAsync("Site3", null);
        await sites.UntilAsync("Site1", "CheopsOperationInDoubt");

        var (exitCode, output) = await sites.RunAsync("Site1", AlertRules.RepairOf("Site3"));
        Assert.True(exitCode == 1 && output.Contains($"operation {id} is in doubt", StringComparison.Ordinal), output);
        Assert.Contains((await sites.StatusAsync("Site1")).Alerts, alert => alert.Name == "CheopsOperationInDoubt");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_restricted_site_says_so_until_it_is_allowed_and_the_others_are_well(string by)
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await sites.StockAsync(by);
        sites.Restrict("Site3", "Site1", "Site2");
        await sites.PassAsync(10);
        await shops.ChangeAsync("PATCH", X, """{"n":1}""");

        var restricted = Assert.Single((await sites.StatusAsync("Site3")).Events!);
        Assert.Equal(SiteEvent.Restricted, restricted.Name);
        Assert.Contains("CHEOPS_ALLOW at Site1", restricted.Summary, StringComparison.Ordinal);
        await sites.FollowAsync("Site3", Assert.Single(restricted.Commands));
        Assert.True((await sites.StatusAsync("Site1")).Ok);
        foreach (var site in (string[])["Site1", "Site3"])
        {
            var (exitCode, output) = await sites.RunAsync(site, AlertRules.RepairOf("Site3"));
            Assert.True(exitCode == 1 && output.Contains("CHEOPS_ALLOW", StringComparison.Ordinal), output);
        }

        sites.Restrict(null, "Site1", "Site2");
        await sites.FollowAsync("Site3", AlertRules.RepairOf("Site3"));
        await AllFollowAsync(sites);
    }

    [Fact]
    public async Task Changes_that_a_restricting_site_has_made_alone_are_spread_from_there()
    {
        await using var shops = await RestorableShops.StartAsync();
        var sites = new AdvisedSites(shops);
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"x","n":0}""", "Site1 & Site2");
        sites.Restrict("Site2", "Site1");
        await sites.PassAsync(5);
        await shops.ChangeAsync("PATCH", X, """{"n":1}""");
        Assert.EndsWith("1 group stopped by CHEOPS_ALLOW here.", (await sites.StatusAsync("Site1")).Summary, StringComparison.Ordinal);
        Assert.Equal(SiteEvent.Restricted, Assert.Single((await sites.StatusAsync("Site2")).Events!).Name);

        sites.Restrict(null, "Site1");
        await sites.UntilAsync("Site2", "CheopsOperationFailed");
        await sites.FollowAsync("Site2", Assert.Single(Assert.Single((await sites.StatusAsync("Site2")).Events!).Commands));
        await sites.UntilWellAsync();
        Assert.Equal("1", shops["Site2"].ValueOf(X, "n"));
    }

    [GeneratedRegex("""^(?! *//).*\.FollowAdviceAsync\(\s*"(\w+)"[,)]""", RegexOptions.Multiline)]
    private static partial Regex Following();

    // The status shows the event alone, and its commands are all that it takes.
    private static async Task RecoverAsync(AdvisedSites sites, string at, string name, string site)
    {
        var (status, (exitCode, screen)) = (await sites.StatusAsync(at), await sites.RunAsync(at, "cheops status"));
        Assert.True(status.Events is [var only] && (only.Name, only.Peer, exitCode) == (name, site, 1), screen);
        Assert.True(status.Alerts.All(alert => alert.Event == name && alert.Commands.SequenceEqual(status.Events[0].Commands)), screen);
        Assert.StartsWith($"Attention is needed at {at}: {site} ", screen, StringComparison.Ordinal);
        Assert.All(status.Alerts, alert => Assert.DoesNotContain($": {alert.Summary}\n", screen, StringComparison.Ordinal));
        Assert.InRange(status.Events[0].Commands.Length, 1, 2);
        foreach (var line in status.Events[0].Commands) await sites.FollowAsync(at, line);
        await AllFollowAsync(sites);
    }

    private static async Task AllFollowAsync(AdvisedSites sites)
    {
        await sites.Shops.ChangeAsync("PATCH", "/v1/names/m0", """{"later":true}""", at: "Site2");
        await sites.PassAsync(5);
        foreach (var site in Names)
        {
            var (exitCode, screen) = await sites.RunAsync(site, "cheops status");
            Assert.True(exitCode == 0, screen);
            Assert.Equal(ValuesAt("Site2"), ValuesAt(site));
        }

        IEnumerable<string> ValuesAt(string site) =>
            sites.Shops[site].Held.Select(one => $"{one.Key} {string.Join(',', one.Value.Trim('{', '}').Split(',').Order())}");
    }

    private static async Task RestoreAroundAsync(AdvisedSites sites, string site, Func<Task> change)
    {
        var (shops, agent) = (sites.Shops, sites.Shops.Sites[site]);
        var data = await shops.StopAsync(site);
        var (held, merged) = (shops[site].Held, agent.MergeLog?.Copy(new Random(1)));
        await shops.StartAsync(site, data);
        await sites.PassAsync(2);
        await change();
        await sites.PassAsync(2);
        await shops.StopAsync(site);
        (shops[site].Held, agent.MergeLog) = (held, merged);
        await shops.StartAsync(site, data);
    }

    private static async Task RemoveAsync(AdvisedSites sites, bool keepsData)
    {
        var data = await sites.Shops.StopAsync("Site3");
        await sites.PassAsync(10);
        await sites.FollowAsync("Site1", "cheops sites remove Site3");
        await (keepsData ? sites.Shops.StartAsync("Site3", data) : StartEmptyAsync(sites));
    }

    private static Task StartEmptyAsync(AdvisedSites sites)
    {
        sites.Shops["Site3"].Held = sites.Shops["Site3"].Held.Clear();
        sites.Shops.Sites["Site3"].MergeLog = null;
        sites.Shops.Sites["Site3"].Incarnation = "new";
        return sites.Shops.StartAsync("Site3", null);
    }

    private static async Task ChangeWhileAsync(AdvisedSites sites, string method, int status)
    {
        sites.Shops.Sites["Site3"].Services["shop"] = asked =>
            asked.FirstLine.StartsWith(method, StringComparison.Ordinal) ? Respond(status) : sites.Shops["Site3"].AnswerAsync(asked);
        await sites.Shops.ChangeAsync(method, X, """{"n":1}""");
    }

    private static void Recover(AdvisedSites sites) => sites.Shops.Sites["Site3"].Services["shop"] = sites.Shops["Site3"].AnswerAsync;

    private static async Task LoseResponseAsync(AdvisedSites sites)
    {
        sites.Shops["Site3"].LosesNextResponse = true;
        await sites.Shops.ChangeAsync("POST", X + "/start", "{}");
    }

    private static async Task DriftAsync(AdvisedSites sites, params string[] at)
    {
        foreach (var site in at) sites.Shops[site].Held = sites.Shops[site].Held.SetItem(X, $$"""{"name":"x","n":"{{site}}"}""");
        await sites.RunAsync("Site1", "cheops replicants check");
    }

    private static Task TellAsync(AdvisedSites sites, string? trouble)
    {
        var agent = sites.Shops.Sites["Site3"];
        agent.Troubles = trouble is null ? agent.Troubles.Clear() : agent.Troubles.Add("shop", trouble);
        return Task.CompletedTask;
    }

    private static Task ShareAsync(AdvisedSites sites, params SharedAlert[] alerts) =>
        Do(() => sites.Shops.Sites["Site3"].Replication!.Checking.Reports.Tell([.. alerts], []));

    private static Task<string?> Respond(int status) => Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(status, "{}"));

    private static Task Do(Action action)
    {
        action();
        return Task.CompletedTask;
    }

    /// <param name="Alert">The alert that it raises.</param>
    /// <param name="Cause">Brings it about, at three sites that have one replicant.</param>
    private sealed record Situation(string Alert, Func<AdvisedSites, Task> Cause)
    {
        public string By { get; init; } = "&";

        /// <summary>Where the person reads the status, and types.</summary>
        public string At { get; init; } = "Site1";

        /// <summary>A part of the command that the advice offers for another situation.</summary>
        public string Passed { get; init; } = "\n";

        /// <summary>A part of the command that exits with 1 when it finds a difference.</summary>
        public string Finding { get; init; } = "\n";

        /// <summary>What the advice asks for in words, after its commands have shown what is wrong.</summary>
        public Func<AdvisedSites, Task> Remedy { get; init; } = static _ => Task.CompletedTask;
    }
}
