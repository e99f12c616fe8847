using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Interception;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Formats;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What a user learns whom the service refuses, and what a reader of the API learns who may change nothing.</summary>
public sealed class RefusedUserTests : RecordedSites
{
    private const string Stranger = "X-Person: stranger\r\nX-Person-Token: stranger\r\n";
    private const string Change = """{"data":{"of":"two"}}""";

    private readonly ReplicatedRequestsTests.OwnCredential _own = new();

    protected override Task BeforeStartAsync()
    {
        foreach (var site in Names) Sites[site].Credentials = _own;
        return Task.CompletedTask;
    }

    [Theory]
    [InlineData(401)]
    [InlineData(403)]
    [InlineData(404)]
    public async Task A_refusal_tells_nothing_of_other_sites(int status)
    {
        await CreateAsync(Maps, Map("web"));
        var (tag, _) = await CreateAsync("/v1/tags", """{"id":"red"}""");
        RefuseStranger(status, "");
        (string Request, string Body, string Scope)[] requests =
        [
            ($"GET {Web}", "", ""),
            ($"PATCH {Web}", Change, "Site1"),
            ($"DELETE {Web}", "", "Site1 & Site3"),
            ($"DELETE {Web}", "", "Site1 ; Site3"),
            ($"POST {tag}/notes", "{}", ""),
            ($"LOCK {tag}", "", ""),
            ($"PATCH {Web}", Change, ""),
            ($"PUT {tag}", """{"id":"red"}""", ""),
            ($"PUT {tag}", """{"id":"red"}""", Both),
            ($"DELETE {tag}", "", ""),
        ];
        foreach (var (request, body, scope) in requests)
        {
            var response = await SendAsync("Site1", request, body, scope, Stranger);
            Assert.True(PairOfSites.StatusOf(response) == status, $"{request} ({scope}): {response}");
            Assert.DoesNotContain("Site2", response.Head + response.Body, StringComparison.Ordinal);
        }

        Assert.Equal("Site1=applied; Site2=applied", (await SendAsync("Site1", $"GET {tag}")).Field("Cheops-Replicas"));
    }

    [Fact]
    public async Task A_refusal_of_a_replicants_change_still_names_its_operation()
    {
        await CreateAsync(Maps, Map("web"));
        await CreateAsync(Maps, Map("own"), "");
        RefuseStranger(403, "");
        Assert.NotNull((await SendAsync("Site1", $"PATCH {Web}", Change, "", Stranger)).Field("Cheops-Operation"));
        Assert.Null((await SendAsync("Site1", $"PATCH {Maps}/own", Change, "", Stranger)).Field("Cheops-Operation"));
    }

    [Fact]
    public async Task A_404_that_the_sites_credential_confirms_shows_a_loss()
    {
        _own.Credential = "Bearer site";
        var (tag, _) = await CreateAsync("/v1/tags", """{"id":"red"}""");
        At("Site1").Objects.Remove(tag);

        await SendAsync("Site1", $"PATCH {tag}", """{"name":"rot"}""");

        Assert.Equal("Site1=missing; Site2=applied", (await SendAsync("Site2", $"GET {tag}")).Field("Cheops-Replicas"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("Bearer site")]
    public async Task A_user_who_sees_only_another_replica_unties_nothing(string credential)
    {
        var tag = await HideTagAtAsync("Site1", credential);
        Assert.Equal(404, PairOfSites.StatusOf(await SendAsync("Site1", $"PATCH {tag}", """{"name":"rot"}""", "", Stranger)));
        Assert.Equal("Site1=applied; Site2=applied", (await SendAsync("Site2", $"GET {tag}")).Field("Cheops-Replicas"));
    }

    [Theory]
    [InlineData("PATCH", "Bearer site", "failed", "hides the replica")]
    [InlineData("DELETE", "Bearer site", "failed", "hides the replica")]
    [InlineData("DELETE", "", "applied", "is hidden")]
    public async Task A_following_site_that_hides_its_replica_is_warned_of(string method, string credential, string step, string warning)
    {
        var tag = await HideTagAtAsync("Site2", credential);
        var response = await SendAsync("Site1", $"{method} {tag}", method == "PATCH" ? """{"name":"rot"}""" : "", "", Stranger);
        Assert.Equal($"Site1=applied; Site2={step}", response.Field("Cheops-Replicas"));
        Assert.Contains(warning, response.Field("Warning"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"id":"red"}""", "DELETE", "applied", 1)]
    [InlineData("""{"id":"red"}""", "PATCH", "failed", 1)]
    [InlineData("""{"id":"red","owner":"ann"}""", "DELETE", "failed", 0)]
    public async Task A_create_ties_by_a_patch_that_omits_nothing(string existing, string refused, string step, int patches)
    {
        At("Site2").Objects["/v1/tags/red"] = JsonNode.Parse(existing)!.AsObject();
        RefuseStranger(403, refused);
        var response = await SendAsync("Site1", "POST /v1/tags", """{"id":"red"}""", Both, Stranger);
        Assert.Equal($"Site1=applied; Site2={step}", response.Field("Cheops-Replicas"));
        Assert.Equal(patches, Sites["Site2"].Log.Count(one => one.Asked.FirstLine.Split(' ')[0] is "PATCH" or "PUT"));
    }

    private async Task<string> HideTagAtAsync(string site, string credential)
    {
        var (tag, _) = await CreateAsync("/v1/tags", """{"id":"red"}""");
        _own.Credential = credential;
        RefuseStranger(404, "");
        foreach (var other in Names.Remove(site)) At(other).Instead = static _ => null;
        return tag;
    }

    [Fact]
    public async Task A_reader_is_told_where_the_replicas_are()
    {
        await CreateAsync(Maps, Map("web"));
        RefuseStranger(403, "PATCH");

        Assert.Equal("Site1=applied; Site2=applied", (await SendAsync("Site1", $"GET {Web}", headers: Stranger)).Field("Cheops-Replicas"));
        var response = await SendAsync("Site1", $"PATCH {Web}", Change, "Site1", Stranger);
        Assert.Contains("web is replicated at Site1 & Site2", response.Content, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_user_who_may_only_change_is_told_to_try_again_and_no_more()
    {
        await CreateAsync(Maps, Map("web"));
        RefuseStranger(403, "GET");
        Assert.NotNull((await SendAsync("Site1", $"PATCH {Web}", Change, headers: Stranger)).Field("Cheops-Replicas"));

        Sites.Groups!.CutOff("Site1", true);
        await Sites.PassAsync(10_000);
        var response = await SendAsync("Site1", $"PATCH {Web}", Map("web", "three"), headers: Stranger);

        Assert.Equal(503, PairOfSites.StatusOf(response));
        Assert.DoesNotContain("Site2", response.Head + response.Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET", "", 404)]
    [InlineData("DELETE", "", 404)]
    [InlineData("DELETE", "DELETE", 403)]
    public async Task Another_sites_replicant_is_known_only_to_its_readers(string method, string refused, int status)
    {
        var (tag, _) = await CreateAsync("/v1/tags", """{"id":"0b0e2a52-6f1c-4c55-9d35-1f6f3d1c7a10"}""");
        RefuseStranger(403, refused);
        At("Site3").Recover();

        var response = await SendAsync("Site3", $"{method} {tag}", headers: Stranger);

        Assert.Equal((status, status == 404), (PairOfSites.StatusOf(response), response.Field("Cheops-Site") == "Site3"));
    }

    [Fact]
    public async Task A_divided_resource_does_not_name_its_sites_to_a_stranger()
    {
        await CreateAsync(Deployments, Deployment(4), "Site1 % Site2");
        RefuseStranger(403, "");

        var response = await SendAsync("Site1", $"GET {Deployments}/web", headers: Stranger);

        Assert.Equal(403, PairOfSites.StatusOf(response));
        Assert.DoesNotContain("Site2", response.Head, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_services_text_and_a_query_are_for_those_who_may_change_something()
    {
        await CreateAsync(Maps, Map("web"));
        At("Site2").Instead = static asked => asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)
            ? Task.FromResult<string?>(PlainService.Response(422, """{"message":"sesame is no good"}"""))
            : null;
        var id = (await SendAsync("Site1", $"PATCH {Web}?note=sesame", """{"data":{"sesame":"x"}}""")).Field("Cheops-Operation");
        await ApiAsync("Site1", Command(Web, "repair"));

        foreach (var site in Names.Take(2))
        {
            foreach (var route in (string[])["operations?all=1", $"operations/{id}", "replicants", "groups", "sites"])
                Assert.DoesNotContain("sesame", await ReadAsync(site, route, mayChange: false), StringComparison.Ordinal);
            Assert.Contains(Confidential.Hidden, await ReadAsync(site, $"operations/{id}", mayChange: false), StringComparison.Ordinal);
            Assert.Contains("sesame is no good", await ReadAsync(site, $"operations/{id}", mayChange: true), StringComparison.Ordinal);
            Assert.DoesNotContain("no good", string.Join('\n', Sites[site].Warnings), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(0, "", true)]
    [InlineData(2_000_000_002, "", false)]
    [InlineData(0, "Sec-Fetch-Site: cross-site\r\n", false)]
    public async Task The_guard_of_changes_decides_who_reads_a_services_text(int user, string headers, bool isShown)
    {
        await CreateAsync(Maps, Map("web"));
        At("Site1").Refuse("PATCH", 422);
        await SendAsync("Site1", $"PATCH {Web}", Change);
        var guard = new ChangeGuard("Site1", null) { UserOf = (_, _) => user, OwnNames = () => ["kube.test"] };
        var api = new AgentApi(null!, Sites.Time, TimeSpan.Zero, Sites["Site1"].Replication!.Api);
        Sites["Site1"].HandleBy(_ => new ApiHandler(api, guard));
        var origin = new ExchangeOrigin { Service = "kube", Scheme = "http", ClientAddress = "127.0.0.1", Reached = new(0x100007f, 7070) };

        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAtAsync(origin, "GET", "/_cheops/v1/operations?all=1", headers));

        Assert.Contains("\"answer\"", response.Content, StringComparison.Ordinal);
        Assert.Equal(isShown, !response.Content.Contains(Confidential.Hidden, StringComparison.Ordinal));
    }

    private async Task<string> ReadAsync(string site, string route, bool mayChange) =>
        Encoding.UTF8.GetString((await ApiAsync(site, $"GET {route}", mayChange)).Body.Span);

    private void RefuseStranger(int status, string method)
    {
        foreach (var site in Names) At(site).Instead = asked => IsRefused(asked) ? Refusal() : null;

        bool IsRefused(Asked asked) =>
            asked.Head.Contains("stranger", StringComparison.Ordinal) && asked.FirstLine.StartsWith(method, StringComparison.Ordinal);

        Task<string?> Refusal() => Task.FromResult<string?>(PlainService.Response(status, """{"message":"no"}"""));
    }
}
