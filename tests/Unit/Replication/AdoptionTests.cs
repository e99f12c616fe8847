using System.Text.Json.Nodes;
using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Unit.Replication;

/// <summary>
/// A request names several sites for something that one of them has had for long, or has lost: all of them come to what it says.
/// </summary>
public sealed class AdoptionTests : TwoClusters
{
    private const string Apply = "Kubectl-Command: kubectl apply\r\n";
    private const string Developer = "Authorization: Bearer dev\r\n";

    private async Task IsReplicatedAsync()
    {
        Assert.Equal("200", await StatusAsync("Site2", "PATCH", Web, Merge, """{"data":{"of":"later"}}"""));
        await QuietAsync();
        Assert.Equal(("later", "later"), Seen);
    }

    [Theory]
    [InlineData("PATCH", Merge)]
    [InlineData("PUT", Json)]
    public async Task What_one_site_has_comes_to_the_others_with_a_change_that_names_them(string method, string type)
    {
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "before")));
        Assert.Equal("200", await StatusAsync("Site1", method, Web, Both + type, ConfigMaps.Object("web", "now")));
        await QuietAsync();
        Assert.Equal(("now", "now"), Seen);
        await IsReplicatedAsync();
    }

    [Fact]
    public async Task What_is_equal_at_both_sites_becomes_one_and_what_is_different_stays_until_a_person_says_so()
    {
        await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        await StatusAsync("Site2", "POST", Maps, Json, ConfigMaps.Object("web", "another"));
        var refused = await AskAsync("Site1", "PATCH", Web, Both + Merge, """{"data":{"of":"now"}}""");
        Assert.Contains(" 409 ", refused.FirstLine, StringComparison.Ordinal);
        refused.AssertProblem("other-thing-there", "data.of", $"'cheops replicants add-site {Web} Site2 --replace' at Site1");
        Assert.Equal(("one", "another"), Seen);
        Assert.Equal(409, (await TellAsync("sites", ("add", "Site2"))).Status);

        Assert.Equal("200", await StatusAsync("Site2", "PATCH", Web, Merge, """{"data":{"of":"one"}}"""));
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Both + Merge, """{"data":{"of":"now"}}"""));
        await QuietAsync();
        Assert.Equal(("now", "now"), Seen);
        await IsReplicatedAsync();
    }

    [Theory]
    [InlineData("", "one")]
    [InlineData("another", "one")]
    public async Task A_person_gives_a_resource_to_another_site_and_replaces_what_that_has(string there, string after)
    {
        await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        if (there.Length > 0) await StatusAsync("Site2", "POST", Maps, Json, ConfigMaps.Object("web", there));
        var (status, told) = await TellAsync("sites", ("add", "Site2"), ("taken", there.Length > 0 ? "replace" : ""));
        Assert.True(status == 200, told);
        await QuietAsync();
        Assert.Equal((after, after), Seen);
        await IsReplicatedAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_is_changed_while_it_becomes_a_replicant_comes_to_the_others_too(bool takesNoChangeHere)
    {
        if (takesNoChangeHere) Clusters["Site1"].Fault = Fault.OnUpdates(422);
        await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        WhenSite2Compares(() => Clusters["Site1"].Change("web", "meanwhile"));
        var (status, told) = await TellAsync("sites", ("add", "Site2"));
        Assert.True(status == 200, told);
        await QuietAsync();
        Assert.Equal(("meanwhile", "meanwhile"), Seen);
        Clusters["Site1"].Fault = null;
        await IsReplicatedAsync();
    }

    // The service here is away for one reading, or that of the other site refuses the change.
    [Theory]
    [InlineData("away")]
    [InlineData("Site2")]
    public async Task Who_lacks_what_was_changed_meanwhile_is_told_with_what_to_do(string refusing)
    {
        await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        var here = Clusters["Site1"];
        WhenSite2Compares(() =>
        {
            here.Change("web", "meanwhile");
            var reads = 0;
            if (refusing != "away") Clusters[refusing].Fault = Fault.OnUpdates(422);
            else here.Fault = new(503, request => request.IsRead && reads++ == 0);
        });
        var (status, told) = await TellAsync("sites", ("add", "Site2"));
        Assert.True(status == 200, told);
        Assert.Matches($"Site2 may lack .*'cheops replicants repair {Web}' at Site1",
            JsonNode.Parse(told)!["problem"]?.ToString());
        await Sites.UntilAsync("nothing is under way", () => Clusters.Keys.All(site =>
            Sites[site].Replication!.Groups.All(runner => runner.Read(state => state.Open.All(one => !one.Sites.Any(one.IsOpenAt))))));
        Assert.Equal(("meanwhile", "one"), Seen);

        Clusters["Site2"].Fault = null;
        (status, told) = await TellAsync("repair");
        Assert.True(status == 200, told);
        await QuietAsync();
        Assert.Equal(("meanwhile", "meanwhile"), Seen);
    }

    [Fact]
    public async Task What_is_changed_while_a_clients_change_makes_a_replicant_comes_to_the_others_too()
    {
        await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        WhenSite2Compares(() => Clusters["Site1"].Change("web", "meanwhile"));
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Both + Merge, """{"data":{"more":"now"}}"""));
        await QuietAsync();
        Assert.Equal(("meanwhile", "now"), (Clusters["Site2"].Of("web"), Clusters["Site2"].Of("web", "more")));
    }

    [Fact]
    public async Task A_client_whose_change_makes_a_replicant_is_warned_of_who_lacks_an_earlier_one()
    {
        await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        var here = Clusters["Site1"];
        WhenSite2Compares(() =>
        {
            here.Change("web", "meanwhile");
            here.Fault = Fault.OnReads(503);
        });
        var answer = await AskAsync("Site1", "PATCH", Web, Both + Merge, """{"data":{"more":"now"}}""");
        Assert.Contains(" 200 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Matches($"Warning: 299 - \"Site2 may lack .*'cheops replicants repair {Web}' at Site1", answer.Head);
        await QuietAsync();
        Assert.Equal(("now", "now"), (here.Of("web", "more"), Clusters["Site2"].Of("web", "more")));
    }

    [Fact]
    public async Task What_a_controller_is_to_own_is_made_at_one_site_and_its_client_is_told()
    {
        var answer = await AskAsync(
            "Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "one", ""","ownerReferences":[{"uid":"u","controller":true}]"""));
        Assert.Contains(" 201 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Contains("web is created at Site1 alone", answer.Field("Warning"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_a_controller_of_its_site_owns_is_changed_there_and_becomes_no_replicant()
    {
        await StatusAsync(
            "Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one", ""","ownerReferences":[{"uid":"u","controller":true}]"""));
        var answer = await AskAsync("Site1", "PATCH", Web, Both + Merge, """{"data":{"of":"now"}}""");
        Assert.Contains(" 200 ", answer.FirstLine, StringComparison.Ordinal);
        Wording.AssertNames(answer.Warnings, "web", "Site1 alone", "metadata.ownerReferences[].controller=true");
        var (status, told) = await TellAsync("sites", ("add", "Site2"));
        Assert.Equal(409, status);
        Assert.Contains("web belongs to Site1 alone", told, StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal(("now", null), Seen);
    }

    // Names that it leaves to be made are no reason to refuse it.
    [Theory]
    [InlineData("\"name\":\"web\"")]
    [InlineData("\"generateName\":\"web-\"")]
    public async Task What_a_controller_of_its_site_owns_is_made_there_alone_however_large_it_is(string name)
    {
        var body = $$$"""{"data":{"of":"{{{new string('x', 300_000)}}}"},"metadata":{{{{name}}}"""
            + $$$""","ownerReferences":[{"uid":"u","controller":true}]}}""";
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, body));
        await QuietAsync();
        Assert.Equal((1, 0), (Clusters["Site1"].TakeWrites().Length, Clusters["Site2"].TakeWrites().Length));
        Assert.DoesNotContain(Sites["Site1"].Replication!.Groups, runner => runner.Read(state => state.OpenCount > 0));
    }

    [Fact]
    public async Task A_create_takes_what_another_site_has_if_that_is_what_it_says()
    {
        await StatusAsync("Site2", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "one")));
        await QuietAsync();
        await IsReplicatedAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_site_that_has_lost_its_replica_gets_it_anew(bool byRepair)
    {
        Clusters["Site1"].DryRunMethods = Clusters["Site2"].DryRunMethods = ["PATCH"];
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both")));
        await QuietAsync();
        Clusters["Site2"].Remove(Web);
        if (byRepair) Assert.Contains("\"Site2\":{\"was\":\"missing\"}", (await TellAsync("repair")).Told, StringComparison.Ordinal);
        else Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Both + Apply + Merge, ConfigMaps.Object("web", "both")));
        await QuietAsync();
        Assert.Equal(("both", "both"), Seen);
        await IsReplicatedAsync();
    }

    [Fact]
    public async Task A_site_that_has_refused_it_gets_it_with_the_next_change_that_says_all()
    {
        Clusters["Site2"].Fault = Fault.OnCreates(422);
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "first")));
        await RefusedAsync();
        Clusters["Site2"].Fault = null;
        Assert.Equal("200", await StatusAsync("Site1", "PUT", Web, Both + Json, ConfigMaps.Object("web", "second")));
        await QuietAsync();
        Assert.Equal(("second", "second"), Seen);
        await IsReplicatedAsync();
    }

    private Task RefusedAsync() => Sites.UntilAsync("it is refused", () =>
        Sites["Site1"].Replication!.Groups.Any(runner => runner.Read(state => state.Open.Any(one => one.IsDiverged))));

    [Fact]
    public async Task Commands_that_read_from_slow_services_wait_for_them()
    {
        await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        Clusters["Site1"].BeforeRequest = _ => Task.Delay(TimeSpan.FromSeconds(6), Sites.Time);

        var (status, told) = await TellAsync("sites", ("add", "Site2"));
        Assert.True(status == 200, told);
        await QuietAsync();
        Assert.Equal(("one", "one"), Seen);

        Clusters["Site2"].Change("web", "drifted");
        (status, told) = await TellAsync("repair");
        Assert.True(status == 200, told);
        await QuietAsync();
        Assert.Equal(("one", "one"), Seen);

        (status, told) = await TellAsync("confirm");
        Assert.True(status == 200, told);
    }

    // That read comes after the one of the original at Site1, and before the adoption.
    private void WhenSite2Compares(Action act) => Clusters["Site2"].BeforeRequest = request =>
    {
        if (request is { IsRead: true, Path: Web })
        {
            Clusters["Site2"].BeforeRequest = null;
            act();
        }

        return Task.CompletedTask;
    };

    [Fact]
    public async Task Repair_says_that_it_does_nothing_while_a_change_is_under_way()
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Clusters["Site2"].Fault = Fault.OnWrites(500);
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge, """{"data":{"of":"now"}}"""));
        var (status, told) = await TellAsync("repair");
        Assert.Equal(409, status);
        Assert.Contains("'cheops operations'", JsonNode.Parse(told)!["detail"]!.ToString(), StringComparison.Ordinal);
        Clusters["Site2"].Fault = null;
        await QuietAsync();
        Assert.Equal(("now", "now"), Seen);
    }

    [Fact]
    public async Task Repair_changes_back_what_was_changed_at_one_site_alone()
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Clusters["Site2"].Change("web", "drifted");
        Assert.Equal(("both", "drifted"), Seen);
        Assert.Contains(
            "\"Site2\":{\"was\":\"different\",\"detail\":\"data.of\"}", (await TellAsync("repair")).Told, StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal(("both", "both"), Seen);
    }

    // kubectl changes in what the manifest differs from what it reads, and nothing where that is the same.
    [Fact]
    public async Task Who_reads_to_apply_sees_all_only_while_the_sites_are_the_same()
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Assert.Contains("\"of\":\"both\"", (await AskAsync("Site1", "GET", Web, Both + Apply)).Content, StringComparison.Ordinal);
        Clusters["Site2"].Change("web", "drifted");
        var seen = await AskAsync("Site1", "GET", Web, Both + Apply);
        Assert.Contains("\"name\":\"web\"", seen.Content, StringComparison.Ordinal);
        Assert.DoesNotContain("both", seen.Content, StringComparison.Ordinal);
        Assert.Contains("\"of\":\"both\"", (await AskAsync("Site1", "GET", Web, Apply)).Content, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_a_site_has_refused_it_gets_once_it_takes_it_as_the_others_have_it_then()
    {
        Clusters["Site2"].Fault = Fault.OnCreates(422);
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json + Developer, ConfigMaps.Object("web", "first")));
        await RefusedAsync();
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge + Developer, """{"data":{"of":"second"}}"""));
        Clusters["Site2"].Fault = null;
        await QuietAsync();
        Assert.Equal(("second", "second"), Seen);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_change_that_a_site_has_refused_it_gets_once_it_takes_it_and_never_past_a_later_one(bool isChangedSince)
    {
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json + Developer, ConfigMaps.Object("web", "first")));
        await QuietAsync();
        Clusters["Site2"].Fault = Fault.OnUpdates(422);
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge + Developer, """{"data":{"of":"second","more":"too"}}"""));
        await RefusedAsync();
        Clusters["Site2"].Fault = null;
        if (isChangedSince) Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge + Developer, """{"data":{"of":"third"}}"""));
        await QuietAsync();
        var now = isChangedSince ? "third" : "second";
        Assert.Equal((now, now), Seen);
        Assert.Equal("too", Clusters["Site2"].Of("web", "more"));
    }

    // It would not understand the entry, and its state would be another.
    [Fact]
    public async Task Where_an_agent_of_the_first_release_has_a_say_nothing_is_adopted()
    {
        Sites.Old.Add("Site2");
        await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "one"));
        var refused = await AskAsync("Site1", "PATCH", Web, Both + Merge, """{"data":{"of":"now"}}""");
        Assert.Contains(" 503 ", refused.FirstLine, StringComparison.Ordinal);
        Assert.Contains("newer version of Cheops: upgrade Site2 first", refused.Content, StringComparison.Ordinal);
        Assert.Equal(("one", null), Seen);
    }
}
