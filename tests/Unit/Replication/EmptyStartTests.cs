using Cheops.Agent.Replication.Reads;
using Cheops.Proto.Operations;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What an agent does with requests after a start without data.</summary>
[InSimulatedTime]
public sealed class EmptyStartTests : IAsyncLifetime
{
    private const string Lamp = "/v1/herds/lamp";
    private const string Unknown = "started without data";

    private readonly HashSet<string> _cutOff = [];
    private RestorableShops _shops = null!;
    private int _noted;

    private SimulatedSites Sites => _shops.Sites;

    public async Task InitializeAsync()
    {
        _shops = await RestorableShops.StartAsync();
        Sites.Hears = (one, other) => !(one == "Site3" && _cutOff.Contains(other)) && !(other == "Site3" && _cutOff.Contains(one));
    }

    public async Task DisposeAsync() => await _shops.DisposeAsync();

    [Theory]
    [InlineData("Site1 & Site2 & Site3")]
    [InlineData("Site1 && Site2 && Site3")]
    [InlineData("Site1 &~ Site2 &~ Site3")]
    [InlineData("Site1 % Site2 % Site3")]
    public async Task A_held_change_of_a_former_replicant_reaches_all_its_sites(string scope)
    {
        await LoseDataAsync(scope);
        var held = Paint("Site3");
        await Sites.PassAsync(1_000);
        Assert.False(held.IsCompleted);
        Assert.DoesNotContain($"PATCH {Lamp}", _shops["Site3"].Changes);

        Link("Site1", "Site2");
        await AssertReplicatedAsync(held, "Site1", "Site2", "Site3");
        Assert.Equal(1, _noted);
    }

    [Theory]
    [InlineData("Site2 & Site3")]
    [InlineData("Site2 &~ Site3")]
    public async Task A_first_site_without_its_replicants_does_not_end_the_hold_while_it_sees_another(string scope)
    {
        await LoseDataAsync(scope);
        var held = Paint("Site3");
        Link("Site1");
        await Sites.PassAsync(2_000);
        Assert.False(held.IsCompleted);

        Link("Site2");
        await AssertReplicatedAsync(held, "Site2", "Site3");
    }

    [Fact]
    public async Task A_link_is_not_enough_while_a_group_has_not_told()
    {
        await LoseDataAsync(RestorableShops.All);
        _cutOff.Clear();
        var read = await _shops.AskAsync("Site3", "GET", Lamp);
        Assert.Contains(Unknown, read.Field("Warning"), StringComparison.Ordinal);
        Assert.Equal(0, _noted);
    }

    [Fact]
    public async Task After_the_bound_requests_are_served_with_a_warning_until_a_site_has_reported()
    {
        await LoseDataAsync(RestorableShops.All);
        var held = Sites["Site3"].AskAsync("shop", "GET", Lamp);
        await Sites.PassAsync(ReportCollector.StartHoldMaxMs - 200);
        Assert.False(held.IsCompleted);
        await Sites.PassAsync(400);
        Assert.True(held.IsCompleted);
        Assert.Contains(Unknown, (await held).Field("Warning"), StringComparison.Ordinal);
        Assert.Contains(Unknown, (await AtOnceAsync("")).Field("Warning"), StringComparison.Ordinal);
        foreach (var scope in (string[])["Site3 ; Site1", "Site3 + Site1"])
            Assert.Contains(Unknown, (await AtOnceAsync($"Scope: {scope}\r\n")).Head, StringComparison.Ordinal);
        Assert.Single(Sites["Site3"].Warnings, line => line.Contains(Unknown, StringComparison.Ordinal));
        Assert.Equal(0, _noted);

        Link("Site1", "Site2");
        await Sites.UntilAsync("a site has reported", () => _noted > 0);
        var later = await AtOnceAsync("");
        Assert.Null(later.Field("Warning"));
        Assert.NotNull(later.Field("Cheops-Replicas"));
    }

    [Fact]
    public async Task The_scope_here_and_controllers_pass_and_other_users_wait()
    {
        await LoseDataAsync(RestorableShops.All);
        Assert.Null((await AtOnceAsync("Scope: here\r\n")).Field("Warning"));

        Sites["Site3"].Services["kube"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(200, "{}"));
        var controller = Sites["Site3"].AskAsync("kube", "GET", "/api/v1/nodes/a", "Authorization: Bearer kube-system\r\n");
        var person = Sites["Site3"].AskAsync("kube", "GET", "/api/v1/nodes/a", "Authorization: Bearer dev\r\n");
        await Sites.PassAsync(100);
        Assert.Equal((true, false), (controller.IsCompleted, person.IsCompleted));
        Assert.Null((await controller).Field("Warning"));
        await Sites.WithTimeAsync(person);
    }

    [Fact]
    public async Task A_request_that_another_site_forwards_is_held_too()
    {
        await LoseDataAsync(RestorableShops.All);
        _cutOff.Clear();
        var forwarded = await _shops.AskAsync("Site1", "GET", "/v1/names", scope: "Site3");
        Assert.Contains(Unknown, forwarded.Field("Warning"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task In_a_new_mesh_one_report_ends_the_hold_although_a_peer_has_never_started()
    {
        // No site has stored a version of Site2, so none has ever heard it.
        Sites.Down.Add("Site2");
        Sites.EntryVersion = 0;
        await LoseDataAsync(scope: null);
        Link("Site1");
        await Sites.PassAsync(3 * ReportCollector.ReportPollMs);
        Assert.Null((await AtOnceAsync("")).Field("Warning"));
        Assert.Equal(1, _noted);
    }

    [Theory]
    [InlineData("Site1 && Site2 && Site3")]
    [InlineData("Site1 &~ Site2 &~ Site3")]
    public async Task Agents_that_give_no_report_are_given_time_to_tell_of_their_groups(string scope)
    {
        await LoseDataAsync(scope);
        Sites["Site3"].Renames = service => service == SiteReporter.LinkService ? "cheops.unknown" : service;
        var held = Paint("Site3");
        Link("Site1", "Site2");
        await AssertReplicatedAsync(held, "Site1", "Site2", "Site3");
    }

    [Fact]
    public void A_report_keeps_its_form_and_may_get_further_lines()
    {
        var report = new SiteReport([new GroupId(7)], ["Site2"]);
        Assert.Equal("group 00000000000000000000000000000007\nsite Site2\n", report.Write());
        var read = SiteReport.Read("group 00000000000000000000000000000007\nnews of tomorrow\nsite Site2\n"u8);
        Assert.Equal(report.Write(), read.Write());
    }

    // Site3 comes back without data, and without a link.
    private async Task LoseDataAsync(string? scope)
    {
        if (scope is not null) await _shops.ChangeAsync("POST", "/v1/herds", """{"name":"lamp","heads":3}""", scope, at: "Site2");
        await Sites.PassAsync(2_000);
        await _shops.StopAsync("Site3");
        await Sites.PassAsync(2_000);
        _cutOff.UnionWith(["Site1", "Site2"]);
        foreach (var site in _cutOff) Sites.Groups!.Cut("Site3", site, isCut: true);
        (Sites["Site3"].MergeLog, Sites["Site3"].NoteReported) = (null, () => _noted++);
        await _shops.StartAsync("Site3", data: null);
    }

    private void Link(params string[] sites)
    {
        _cutOff.ExceptWith(sites);
        foreach (var site in sites) Sites.Groups!.Cut("Site3", site, isCut: false);
    }

    private Task<Asked> Paint(string site) =>
        Sites[site].AskAsync("shop", "PATCH", Lamp, "Content-Type: application/json\r\n", """{"colour":"red"}""");

    private async Task AssertReplicatedAsync(Task<Asked> held, params string[] sites)
    {
        var response = await Sites.WithTimeAsync(held);
        Assert.True(RestorableShops.Status(response) == 200, response.Head + response.Body);
        Assert.DoesNotContain(Unknown, response.Head, StringComparison.Ordinal);
        await Sites.PassAsync(5_000);
        Assert.All(sites, site => Assert.Contains("red", _shops[site].Held[Lamp], StringComparison.Ordinal));
    }

    private async Task<Asked> AtOnceAsync(string headers)
    {
        var asked = Sites["Site3"].AskAsync("shop", "GET", Lamp, headers);
        await Sites.PassAsync(50);
        Assert.True(asked.IsCompleted);
        return await asked;
    }
}
