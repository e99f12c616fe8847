using System.Text.Json.Nodes;
using Cheops.Tests.Twins.Kubernetes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Runs;

/// <summary>A site that catches up waits for the jobs that had finished before a change was made.</summary>
public sealed class RunWaitTests : JobSites
{
    private const string Jobs = "/apis/batch/v1/namespaces/a/jobs";
    private const string Migrate = $"{Jobs}/migrate";
    private const string Accounts = $"{Namespaces}/a/serviceaccounts";
    private const string Roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles";
    private const string OfShop = ",'labels':{'app.kubernetes.io/instance':'shop'}";
    private const string Hook = ",'annotations':{'helm.sh/hook':'pre-upgrade'}";

    public RunWaitTests()
    {
        foreach (var cluster in (FakeKubernetes[])[First, Second]) cluster.Add($"{Namespaces}/a");
    }

    private static void EndJob(FakeKubernetes cluster, string condition = "Complete") =>
        cluster.Patch($"{Migrate}/status", $$$"""{"status":{"conditions":[{"type":"{{{condition}}}","status":"True"}]}}""");

    private async Task InstallAsync(string symbol = "&")
    {
        Scope = $"Site1 {symbol} Site2";
        await CreateAsync(Maps, "web");
        await SettleAsync();
        Assert.Equal("POST configmaps/web", TakeWritesOfSecond());
    }

    // As Helm runs a hook with the policy hook-succeeded.
    private async Task UpgradeAsync(string version)
    {
        await CreateAsync(Accounts, "hook");
        await CreateAsync(Jobs, "migrate");
        EndJob(First);
        await DeleteAsync(Migrate);
        await DeleteAsync($"{Accounts}/hook");
        await SetAsync(Web, version);
    }

    private async Task<string> ChangesAsync()
    {
        await SettleAsync();
        return string.Join(", ", TakeWritesOfSecond().Split(", ").Order(StringComparer.Ordinal));
    }

    private async Task<JsonNode> WaitingAsync(string site = "Site2") =>
        (await CallAsync(site, "operations", HttpMethod.Get))["operations"]!.AsArray()
        .Single(operation => operation!["request"]!.ToString() == $"PATCH {Web}")!;

    [Theory]
    [InlineData("&", false)]
    [InlineData("&", true)]
    [InlineData("&&", false)]
    public async Task A_hook_runs_with_its_account_before_the_change_that_followed_it(string symbol, bool crashes)
    {
        await InstallAsync(symbol);
        CutSecond(true);
        await UpgradeAsync("2");
        CutSecond(false);
        Assert.Equal("POST jobs/migrate, POST serviceaccounts/hook", await ChangesAsync());
        if (crashes)
        {
            await CrashAsync("Site2");
            await StartAsync("Site2");
            Assert.Equal("", await ChangesAsync());
        }

        Assert.Matches("jobs/migrate[^\"]*finished at Site1", (await WaitingAsync()).ToJsonString());
        Assert.Contains("waits for jobs/migrate to finish", (await WaitingAsync("Site1")).ToJsonString(), StringComparison.Ordinal);
        EndJob(Second);
        Assert.Equal("DELETE jobs/migrate, DELETE serviceaccounts/hook, PATCH configmaps/web", await ChangesAsync());
        await QuietAsync();
    }

    [Theory]
    [InlineData(Roles, OfShop, true)]
    [InlineData(Roles, Hook, true)]
    [InlineData(Roles, ",'annotations':{'meta.helm.sh/release-name':'shop','meta.helm.sh/release-namespace':'a'}", true)]
    [InlineData(Roles, ",'annotations':{'meta.helm.sh/release-name':'shop','meta.helm.sh/release-namespace':'b'}", false)]
    [InlineData(Roles, ",'annotations':{'meta.helm.sh/release-name':'till','meta.helm.sh/release-namespace':'a'}", false)]
    [InlineData(Roles, Hook + ",'labels':{'app.kubernetes.io/instance':'till'}", false)]
    [InlineData(Roles, "", false)]
    [InlineData("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", OfShop, false)]
    public async Task Outside_its_namespace_a_job_holds_only_the_deletion_of_its_own_releases_roles(
        string collection, string metadata, bool waits)
    {
        await CreateAsync(collection, "shop", metadata: metadata);
        await ChangesAsync();
        CutSecond(true);
        await CreateAsync(Jobs, "migrate", metadata: OfShop);
        EndJob(First);
        await DeleteAsync($"{collection}/shop");
        CutSecond(false);
        var deletion = $"DELETE {collection.Split('/')[^1]}/shop";
        Assert.Equal(waits ? "POST jobs/migrate" : $"{deletion}, POST jobs/migrate", await ChangesAsync());
        EndJob(Second);
        Assert.Equal(waits ? deletion : "", await ChangesAsync());
    }

    [Fact]
    public async Task Each_of_two_upgrades_waits_for_its_own_job_which_starts_after_all_that_came_before_it()
    {
        await InstallAsync();
        CutSecond(true);
        await UpgradeAsync("2");
        await UpgradeAsync("3");
        CutSecond(false);
        await ChangesAsync();
        Second.Fault = new(503, request => request is { IsRead: false, Path: Web });
        EndJob(Second);
        Assert.Equal("DELETE jobs/migrate, DELETE serviceaccounts/hook, POST serviceaccounts/hook", await ChangesAsync());

        Second.Fault = null;
        await Sites.UntilAsync("the second job starts", () => Second[Migrate] is not null);
        await SettleAsync();
        Assert.Equal("PATCH configmaps/web, POST jobs/migrate", TakeWritesOfSecond());
        EndJob(Second);
        await QuietAsync();
        Assert.Equal("3", Second[Web]!["data"]!["of"]!.ToString());
    }

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&~", "Site2")]
    public async Task A_job_that_fails_there_holds_the_change_until_a_person_gives_the_wait_up(string symbol, string site)
    {
        await InstallAsync(symbol);
        await CreateAsync(Jobs, "migrate");
        await ChangesAsync();
        EndJob(First);
        EndJob(Second, "Failed");
        Assert.Contains("at Site2: waits there until jobs/migrate has finished", await SetAsync(Web, "2"), StringComparison.Ordinal);
        await CreateAsync($"{Namespaces}/b/configmaps", "elsewhere");
        Assert.Equal("POST configmaps/elsewhere", await ChangesAsync());

        var waiting = await WaitingAsync();
        Assert.Contains("failed here", waiting.ToJsonString(), StringComparison.Ordinal);
        Assert.Equal("jobs/migrate", (await CallAsync(site, $"operations/{waiting["id"]}/skip"))["gaveUp"]!.ToString());
        Assert.Equal("PATCH configmaps/web", await ChangesAsync());
    }

    [Theory]
    [InlineData("&", "link")]
    [InlineData("&", "service")]
    [InlineData("&", "agent")]
    [InlineData("&~", "link")]
    public async Task A_job_that_was_deleted_unfinished_is_never_started(string symbol, string down)
    {
        await InstallAsync(symbol);
        CutSecond(down == "link");
        if (down != "link") Second.Fault = Fault.OnWrites(503);
        await CreateAsync(Jobs, "migrate");
        await DeleteAsync(Migrate);
        await SetAsync(Web, "2");
        if (down == "agent") await CrashAsync("Site2");
        CutSecond(false);
        Second.Fault = null;
        if (down == "agent") await StartAsync("Site2");
        await SettleAsync();
        Assert.Equal("PATCH configmaps/web", await ChangesAsync());
        await QuietAsync();
    }

    [Fact]
    public async Task A_namespace_is_deleted_after_the_earlier_creates_in_it_though_it_was_made_anew_since()
    {
        foreach (var cluster in (FakeKubernetes[])[First, Second]) cluster.Remove($"{Namespaces}/a");
        await CreateAsync(Namespaces, "a");
        await ChangesAsync();
        Second.Fault = new(503, request => request is { IsRead: false, Path: Maps });
        await CreateAsync(Maps, "web");
        await DeleteAsync($"{Namespaces}/a");
        await SettleAsync();
        await CreateAsync(Namespaces, "a");
        Assert.Equal("", await ChangesAsync());
        Second.Fault = null;
        await QuietAsync();
        Assert.Equal("POST configmaps/web, DELETE namespaces/a, POST namespaces/a", TakeWritesOfSecond());
    }

    [Fact]
    public async Task A_change_does_not_wait_for_a_job_that_was_still_running()
    {
        await InstallAsync();
        await CreateAsync(Jobs, "migrate");
        Assert.DoesNotContain("Warning", await SetAsync(Web, "2"), StringComparison.Ordinal);
        Assert.Equal("PATCH configmaps/web, POST jobs/migrate", await ChangesAsync());
    }

    [Fact]
    public async Task Any_end_will_do_where_the_job_had_failed_for_the_user_too()
    {
        await InstallAsync();
        await CreateAsync(Jobs, "migrate");
        EndJob(First, "Failed");
        await SetAsync(Web, "2");
        Assert.Equal("POST jobs/migrate", await ChangesAsync());
        EndJob(Second, "Failed");
        Assert.Equal("PATCH configmaps/web", await ChangesAsync());
    }

    [Fact]
    public async Task A_job_that_expires_is_waited_for_though_no_site_keeps_it()
    {
        await InstallAsync();
        CutSecond(true);
        await CreateAsync(Jobs, "migrate", ",'spec':{'ttlSecondsAfterFinished':0}");
        First.Remove(Migrate);
        await SetAsync(Web, "2");
        CutSecond(false);
        Assert.Equal("POST jobs/migrate", await ChangesAsync());
        Second.Remove(Migrate);
        Assert.Equal("PATCH configmaps/web", await ChangesAsync());
    }

    // The user can have waited only for the shares of sites that were up.
    [Theory]
    [InlineData(true, "POST jobs/migrate")]
    [InlineData(false, "PATCH configmaps/web, POST jobs/migrate")]
    public async Task The_end_of_an_empty_share_holds_up_only_a_site_that_was_away(bool isAway, string changes)
    {
        await InstallAsync();
        Scope = "Site2 % Site1";
        await CreateAsync(Jobs, "migrate", ",'spec':{'completions':1,'parallelism':1}");
        Assert.Equal("0", First[Migrate]!["spec"]!["completions"]!.ToString());
        EndJob(First);
        CutSecond(isAway);
        Scope = "";
        await SetAsync(Web, "2");
        CutSecond(false);
        Assert.Equal(changes, await ChangesAsync());
        EndJob(Second);
        await QuietAsync();
    }

    [Fact]
    public async Task A_mergeable_job_that_was_deleted_before_it_arrived_holds_the_change_and_says_why()
    {
        await InstallAsync("&~");
        CutSecond(true);
        await UpgradeAsync("2");
        CutSecond(false);
        await SettleAsync();
        Assert.Equal("", await ChangesAsync());
        Wording.AssertNames((await WaitingAsync()).ToJsonString(), "not reached", "deleted", "run it here");
    }

    [Fact]
    public async Task A_job_is_no_longer_read_or_named_once_all_sites_are_past_it()
    {
        await InstallAsync();
        await CreateAsync(Jobs, "migrate");
        EndJob(First);
        EndJob(Second);
        await SetAsync(Web, "2");
        await SettleAsync();
        Assert.All(Names, site => Assert.False(Sites[site].Replication!.Index.Store.Runs.HasUnsettled));
    }

    [Fact]
    public async Task The_user_hears_of_a_site_whose_release_does_not_wait()
    {
        Sites.EntryVersion = 7;
        await InstallAsync();
        await CreateAsync(Jobs, "migrate");
        EndJob(First);
        Wording.AssertNames(await SetAsync(Web, "2"), "does not wait", "Upgrade Site2");
    }
}
