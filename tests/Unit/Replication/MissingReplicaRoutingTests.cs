using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Unit.Replication;

/// <summary>
/// Somebody has deleted a replica past the agent: requests that name both sites do what their user means, wherever they come in.
/// </summary>
public sealed class MissingReplicaRoutingTests : TwoClusters
{
    private const string Apply = "Kubectl-Command: kubectl apply\r\n";
    private const string Dev = "Authorization: Bearer dev\r\n";
    private const string Merged = "Scope: Site1 &~ Site2\r\n" + Dev;

    private async Task IsLostUnnoticedAsync(string scope, params string[] sites)
    {
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, scope + Json, ConfigMaps.Object("web", "both")));
        await Sites.UntilAsync("both have it", () => Seen == ("both", "both"));
        await QuietAsync();
        foreach (var site in sites) Clusters[site].Remove(Web);
    }

    // Whoever deletes past the agent tells nobody: the first request that names it does.
    private async Task IsLostAsync(params string[] sites)
    {
        await IsLostUnnoticedAsync(Both, sites);
        foreach (var site in sites) Assert.Equal("404", await StatusAsync(site, "PATCH", Web, Merge, """{"data":{"of":"nothing"}}"""));
        await QuietAsync();
    }

    [Theory]
    [InlineData("GET", "", "200", "both", null)]
    [InlineData("PATCH", """{"data":{"of":"now"}}""", "200", "now", "now")]
    [InlineData("PUT", """{"metadata":{"name":"web"},"data":{"of":"now"}}""", "200", "now", "now")]
    [InlineData("DELETE", "", "200", null, null)]
    public async Task Where_the_replica_is_gone_a_site_that_has_one_answers(
        string method, string body, string status, string? there, string? here)
    {
        await IsLostAsync("Site1");
        Assert.Equal(status, await StatusAsync("Site1", method, Web, Both + (method == "PATCH" ? Merge : Json), body));
        await QuietAsync();
        Assert.Equal((here, there), Seen);
    }

    [Fact]
    public async Task Who_applies_a_manifest_there_brings_the_replica_back()
    {
        await IsLostAsync("Site1");
        var read = await AskAsync("Site1", "GET", Web, Both + Apply);
        Assert.Contains(" 200 ", read.FirstLine, StringComparison.Ordinal);
        Assert.DoesNotContain("both", read.Content, StringComparison.Ordinal);
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Both + Apply + Merge, ConfigMaps.Object("web", "both")));
        await QuietAsync();
        Assert.Equal(("both", "both"), Seen);
    }

    [Theory]
    [InlineData("both", "201")]
    [InlineData("another", "409")]
    public async Task A_create_there_makes_the_replica_again_if_it_says_what_the_other_site_has(string says, string status)
    {
        await IsLostAsync("Site1");
        var answer = await AskAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", says));
        Assert.Equal(status, answer.FirstLine.Split(' ')[1]);
        if (status == "409")
            Assert.Contains($"'cheops replicants add-site {Web} Site1' at Site2", answer.Content, StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal((status == "201" ? "both" : null, "both"), Seen);
        if (status == "409") return;
        Assert.Equal("200", await StatusAsync("Site2", "PATCH", Web, Merge, """{"data":{"of":"later"}}"""));
        await QuietAsync();
        Assert.Equal(("later", "later"), Seen);
    }

    [Fact]
    public async Task A_create_that_differs_from_the_other_replica_gets_the_reason_and_not_the_404_of_the_lost_one()
    {
        foreach (var cluster in Clusters.Values) cluster.DryRunMethods = ["POST"];
        await IsLostUnnoticedAsync(Both + Dev, "Site1");
        var refused = await AskAsync("Site1", "POST", Maps, Both + Json + Dev, ConfigMaps.Object("web", "another"));
        Assert.Contains(" 409 ", refused.FirstLine, StringComparison.Ordinal);
        Assert.Contains($"'cheops replicants add-site {Web} Site1' at Site2", refused.Content, StringComparison.Ordinal);
        Assert.Equal((null, "both"), Seen);
    }

    [Fact]
    public async Task An_apply_with_merging_does_not_find_the_lost_replica_and_creates_it_again()
    {
        await IsLostUnnoticedAsync(Merged, "Site1");
        Assert.Equal("200", await StatusAsync("Site1", "GET", Web, Merged));
        Assert.Equal("404", await StatusAsync("Site1", "GET", Web, Merged + Apply));
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Merged + Apply + Json, ConfigMaps.Object("web", "now")));
        await Sites.PassAsync(5_000);
        Assert.Equal(("now", "now"), Seen);
    }

    [Theory]
    [InlineData("GET", Apply, "")]
    [InlineData("PATCH", Merge, """{"data":{"of":"now"}}""")]
    public async Task A_request_with_merging_that_leaves_the_replica_missing_warns_of_it(string method, string headers, string body)
    {
        await IsLostUnnoticedAsync(Merged, "Site1");
        Assert.Equal("503", await StatusAsync("Site1", "PATCH", Web, Merged + Merge, """{"data":{"of":"nothing"}}"""));
        await Sites.PassAsync(5_000);
        var response = await AskAsync("Site1", method, Web, Merged + headers, body);
        Assert.Contains(" 200 ", response.FirstLine, StringComparison.Ordinal);
        Assert.Contains($"run 'cheops replicants repair {Web}' at Site2", response.Field("Warning"), StringComparison.Ordinal);
        await Sites.PassAsync(5_000);
        Assert.Null(Seen.First);
    }

    [Theory]
    [InlineData("PATCH", """{"data":{"of":"now"}}""", "now")]
    [InlineData("DELETE", "", null)]
    public async Task Who_is_the_first_to_find_it_gone_is_told_to_repeat_and_that_does_it(string method, string body, string? after)
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Clusters["Site1"].Remove(Web);
        var told = await AskAsync("Site1", method, Web, Both + Merge, body);
        Assert.Contains(" 503 ", told.FirstLine, StringComparison.Ordinal);
        Assert.Equal("1", told.Field("Retry-After"));
        Assert.Equal("200", await StatusAsync("Site1", method, Web, Both + Merge, body));
        await QuietAsync();
        Assert.Equal((after, after), Seen);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_no_site_has_any_more_leaves_its_name_free(bool isAdopted)
    {
        await IsLostAsync("Site1", "Site2");
        Assert.All(Clusters.Keys, site => Assert.Null(Sites[site].Replication!.Index.Find(new("kube", Maps, "web"))));
        if (isAdopted)
        {
            Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "own")));
            Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Both + Merge, """{"data":{"of":"new"}}"""));
        }
        else
        {
            Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "new")));
        }

        await QuietAsync();
        Assert.Equal(("new", "new"), Seen);
    }

    [Fact]
    public async Task What_a_site_has_made_of_its_own_since_is_left_alone_and_the_message_says_how_to_go_on()
    {
        await IsLostAsync("Site1");
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Json, ConfigMaps.Object("web", "own")));
        foreach (var (method, path) in new[] { ("PATCH", Web), ("DELETE", Web), ("POST", Maps) })
        {
            var refused = await AskAsync("Site1", method, path, Both + (method == "PATCH" ? Merge : Json),
                method == "DELETE" ? "" : ConfigMaps.Object("web", "now"));
            Assert.Contains(" 409 ", refused.FirstLine, StringComparison.Ordinal);
            Assert.Contains($"'cheops replicants add-site {Web} Site1' at Site2", refused.Content, StringComparison.Ordinal);
        }

        Assert.Equal(("own", "both"), Seen);
    }

    // As a quota's, which others change at the same time.
    [Fact]
    public async Task What_a_following_site_refuses_for_the_moment_it_gets_a_moment_later()
    {
        Clusters["Site2"].Fault = Fault.OnCreates(
            409, "Operation cannot be fulfilled on resourcequotas \"small\": the object has been modified");
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both")));
        Clusters["Site2"].Fault = null;
        await QuietAsync();
        Assert.Equal(("both", "both"), Seen);
    }

    [Fact]
    public async Task What_is_being_deleted_for_long_there_gives_way_to_the_replica_in_the_end()
    {
        Clusters["Site2"].Fault = Fault.OnCreates(409, "object is being deleted: configmaps \"web\" already exists");
        Assert.Equal("201",
            await StatusAsync("Site1", "POST", Maps, Both + Json + "Authorization: Bearer dev\r\n", ConfigMaps.Object("web", "both")));
        await Sites.PassAsync(40_000);
        await Sites.UntilAsync("it is refused", () =>
            Sites["Site1"].Replication!.Groups.Any(runner => runner.Read(state => state.Open.Any(one => one.IsDiverged))));
        Clusters["Site2"].Fault = null;
        await QuietAsync();
        Assert.Equal(("both", "both"), Seen);
    }

    // The API server reads no query of a DELETE that has a body.
    [Theory]
    [InlineData(Web, "")]
    [InlineData(Web, Both)]
    [InlineData(Maps, "")]
    public async Task A_deletion_that_is_only_to_be_tried_deletes_nothing_though_it_has_a_body(string path, string scope)
    {
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both")));
        await QuietAsync();
        Assert.Equal(
            "200", await StatusAsync("Site1", "DELETE", $"{path}?dryRun=All", scope + Json, """{"propagationPolicy":"Foreground"}"""));
        await QuietAsync();
        Assert.Equal(("both", "both"), Seen);

        // So it is at a site that a scope names.
        Assert.Equal("201", await StatusAsync("Site2", "POST", Maps, Json, ConfigMaps.Object("own", "Site2")));
        Assert.Equal("200", await StatusAsync("Site1", "DELETE", $"{Maps}/own?dryRun=All", "Scope: Site2\r\n" + Json, "{}"));
        Assert.Equal("Site2", Clusters["Site2"].Of("own"));
    }
}
