using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday;

/// <summary>The profile <c>alertmanager</c>, with the real server and amtool.</summary>
[Collection(WithAlertmanager.Name)]
[Trait("Needs", "everyday")]
public sealed class AlertmanagerTests(AlertmanagerServers servers) : IAsyncLifetime
{
    private const string Both = "/@Site1&Site2", Everywhere = "/@everywhere";

    private readonly string _job = $"job={Guid.NewGuid():N}";
    private EverydaySites _sites = null!;

    public async Task InitializeAsync() => _sites = await servers.SitesAsync("alertmanager", "alertmanager");

    public async Task DisposeAsync() => await _sites.DisposeAsync();

    [Fact]
    public async Task ASilenceIsChangedAndExpiredAtAllItsSitesUnderOneId()
    {
        var id = await AmtoolAsync(1, Both, "silence", "add", _job, "--comment", "first");
        await HoldsAsync("first");
        Assert.Equal(id, await AmtoolAsync(1, Everywhere, "silence", "query", "--quiet", _job));

        // No scope is needed from now on. A silence with another start is a new one to Alertmanager, which expires the old one.
        await UpdateAsync(2, id, "--comment=second");
        await HoldsAsync("second");
        await UpdateAsync(1, id, "--start=2020-01-01T00:00:00Z", "--comment=third");
        await HoldsAsync("third");
        Assert.Equal(id, await AmtoolAsync(2, Everywhere, "silence", "query", "--quiet", _job));
        (await _sites.Mesh[1].CheopsAsync("replicants", "check")).Succeeded();

        // The ids that the sites have given last are on record.
        await _sites.Mesh[2].KillAsync();
        await _sites.Mesh[2].StartAsync();
        await _sites.Mesh.LinkedAsync();
        await AmtoolAsync(2, "", "silence", "expire", id);
        await HoldsAsync("");
        var expired = await _sites.SendAsync(1, null, "GET", $"/api/v2/silence/{id}");
        Assert.Equal("expired", expired.Json.GetProperty("status").GetProperty("state").GetString());
        (await _sites.Mesh[1].CheopsAsync("replicants", "check")).Succeeded();

        // A change with the scope replicates a silence of one site.
        var own = await AmtoolAsync(1, "", "silence", "add", _job, "--comment", "own");
        await AmtoolAsync(1, Both, "silence", "update", own, "--comment", "shared");
        await HoldsAsync("shared");
    }

    [Fact]
    public async Task AlertsArePostedToAllSitesAndListedTogetherAndAmtoolPrintsErrors()
    {
        await AmtoolAsync(1, Both, "alert", "add", "alertname=shared", _job);
        await AmtoolAsync(2, "", "alert", "add", "alertname=own", _job);
        await Wait.UntilAsync("each site lists its alerts", async () =>
        {
            var alerts = JsonElement.Parse(await AmtoolAsync(1, Everywhere, "alert", "query", "--output", "json", _job));
            var names = alerts.EnumerateArray().Select(alert => alert.GetProperty("labels").GetProperty("alertname").GetString());
            return string.Join(' ', names.Order(StringComparer.Ordinal)) == "own shared shared";
        });
        Assert.DoesNotContain("/alerts", (await _sites.Mesh[1].CheopsAsync("replicants")).Succeeded().Output, StringComparison.Ordinal);

        foreach (var command in (string[])["silence add a=b --comment c", "alert query", $"silence expire {Guid.NewGuid()}"])
        {
            var refused = await RunAsync(1, "/@Site9", command.Split(' '));
            Assert.True(refused.ExitCode != 0 && refused.Error.Contains("Site2", StringComparison.Ordinal), refused.All);
        }

        Assert.Equal(422, (await _sites.SendAsync(1, "Site9", "GET", "/api/v2/alerts")).Status);
    }

    private Task<Ran> RunAsync(int site, string scope, string[] arguments) => _sites.RunAsync(
        ["amtool", "--no-version-check", $"--alertmanager.url=http://{_sites.Agent(site).Authority}{scope}", .. arguments]);

    private async Task<string> AmtoolAsync(int site, string scope, params string[] arguments) =>
        (await RunAsync(site, scope, arguments)).Succeeded().Output.Trim();

    private async Task UpdateAsync(int site, string id, params string[] options) =>
        Assert.Contains(id, await AmtoolAsync(site, "", ["silence", "update", id, .. options]), StringComparison.Ordinal);

    // The comments of the test's silences that are not expired, past the agents.
    private Task HoldsAsync(string comments) => Task.WhenAll(Enumerable.Range(1, 2).Select(site => Wait.UntilAsync(
        $"Site{site} has '{comments}'",
        async () => comments == string.Join(
            ' ',
            from silence in (await _sites.DirectAsync(site, "GET", $"/api/v2/silences?filter={_job}")).Json.EnumerateArray()
            where silence.GetProperty("status").GetProperty("state").GetString() != "expired"
            select silence.GetProperty("comment").GetString()),
        more: _sites.Mesh.Logs)));
}
