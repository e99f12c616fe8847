namespace Cheops.Tests.Unit.Replication;

/// <summary>Holds what each write asks of the API servers.</summary>
public sealed class KubernetesReadCountTests : TwoClusters
{
    private const string ServerSide = "Content-Type: application/apply-patch+yaml\r\n";
    private const string Strategic = "Content-Type: application/strategic-merge-patch+json\r\n";
    private const string ByKubectl = "Kubectl-Command: kubectl apply\r\n";
    private const string Applied = $"{Web}?fieldManager=kubectl";

    private readonly Dictionary<string, List<string>> _asked = [];

    [Theory]
    [InlineData("PATCH", Web, Merge, "GET PATCH", "PATCH")]
    [InlineData("PUT", Web, Json, "GET trial GET PUT", "GET PUT")]
    [InlineData("PATCH", Applied, ServerSide, "GET GET PATCH", "GET PATCH")]
    [InlineData("PATCH", Applied, Both + ByKubectl + ServerSide, "GET GET PATCH", "GET GET PATCH")]
    public async Task A_site_reads_at_most_once_before_a_change_is_ordered_and_once_before_it_is_executed(
        string method, string target, string fields, string atOrigin, string elsewhere)
    {
        await CreateAsync();
        foreach (var asked in _asked.Values) asked.Clear();

        Assert.Equal("200", await StatusAsync("Site1", method, target, fields, ConfigMaps.Object("web", "later")));
        await Sites.PassAsync(8_000);

        Assert.Equal(("later", "later"), Seen);
        Assert.Equal((atOrigin, elsewhere), (AskedAt("Site1"), AskedAt("Site2")));
    }

    [Theory]
    [InlineData("""{"data":{"of":"later","more":"x"}}""", "GET PATCH")]
    [InlineData("""{"data":{"of":"later"},"metadata":{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"{}"}}}""",
        "GET PATCH")]
    [InlineData("""{"data":{"of":"later"},"metadata":{"name":"web"}}""", "GET GET PATCH")]
    public async Task The_patch_of_an_apply_uses_its_clients_read_and_is_fitted_only_if_it_repeats_a_field(string patch, string elsewhere)
    {
        await ReadForApplyAsync();

        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Both + ByKubectl + Strategic, patch));
        await Sites.PassAsync(8_000);

        Assert.Equal(("later", "later"), Seen);
        Assert.Equal(("GET GET PATCH", elsewhere), (AskedAt("Site1"), AskedAt("Site2")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_read_of_an_apply_holds_neither_for_another_user_nor_after_another_change(bool isOtherUser)
    {
        await ReadForApplyAsync();
        if (!isOtherUser) Assert.Equal("200", await StatusAsync("Site2", "PATCH", Web, Merge, """{"data":{"more":"x"}}"""));
        await QuietAsync();
        Clusters["Site2"].Remove(Web);
        var user = isOtherUser ? "Authorization: Bearer dev\r\n" : "";

        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Both + ByKubectl + Strategic + user, """{"data":{"of":"later"}}"""));
        await QuietAsync();

        Assert.Equal(("later", "later"), Seen);
    }

    [Fact]
    public async Task A_replica_that_is_lost_after_an_apply_without_changes_comes_back_with_the_next()
    {
        await ReadForApplyAsync();
        Clusters["Site2"].Remove(Web);

        await ApplyAsync("later");

        Assert.Equal(("later", "later"), Seen);
    }

    [Fact]
    public async Task A_replica_that_is_lost_between_the_read_and_the_patch_does_not_count_as_applied()
    {
        await ReadForApplyAsync();
        Clusters["Site2"].Remove(Web);

        var response = await AskAsync("Site1", "PATCH", Web, Both + ByKubectl + Strategic, """{"data":{"of":"later"}}""");
        await QuietAsync();
        await ApplyAsync("later");

        Assert.Contains("Site2=pending", response.Head, StringComparison.Ordinal);
        Assert.Equal(("later", "later"), Seen);
    }

    [Fact]
    public async Task A_dry_run_that_would_create_shows_that_the_name_is_free()
    {
        await CreateAsync();

        Assert.Equal(("GET PATCH", "trial GET PATCH"), (AskedAt("Site1"), AskedAt("Site2")));
    }

    [Fact]
    public async Task A_dry_run_that_would_change_another_resource_of_the_name_refuses_the_create()
    {
        Clusters["Site2"].Create(Maps, ConfigMaps.Object("web", "stranger"));

        await CreateAsync("409");

        Assert.Equal((null, "stranger"), Seen);
    }

    private string AskedAt(string site) => string.Join(' ', _asked[site]);

    private async Task ReadForApplyAsync()
    {
        await CreateAsync();
        foreach (var asked in _asked.Values) asked.Clear();
        Assert.Equal("200", await StatusAsync("Site1", "GET", Web, Both + ByKubectl));
    }

    private async Task ApplyAsync(string value)
    {
        Assert.Equal("200", await StatusAsync("Site1", "GET", Web, Both + ByKubectl));
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Both + ByKubectl + Strategic, ConfigMaps.Object("web", value)));
        await QuietAsync();
    }

    private async Task CreateAsync(string status = "201")
    {
        foreach (var (site, cluster) in Clusters)
        {
            var asked = _asked[site] = [];
            cluster.DryRunMethods = ["POST", "PUT", "PATCH"];
            cluster.BeforeRequest = request =>
            {
                if (request.Path == Web) asked.Add(request.IsDryRun ? "trial" : request.Method);
                return Task.CompletedTask;
            };
        }

        var manifest = ConfigMaps.Object("web", "first");
        Assert.Equal(status, await StatusAsync("Site1", "PATCH", $"{Applied}&force=true", Both + ByKubectl + ServerSide, manifest));
        await Sites.PassAsync(8_000);
    }
}
