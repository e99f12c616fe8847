using Cheops.Tests.System.Applications;
using Cheops.Tests.System.Harness;
using Xunit.Abstractions;

namespace Cheops.Tests.System.Everyday;

/// <summary>
/// An operator who only installs the lines of <c>cheops profile try</c> is done within three runs. The last one is clean, or says what
/// cannot be replicated.
/// </summary>
public abstract class TryConvergenceTests(EverydayServers servers, string service, ITestOutputHelper output)
{
    private const int RunsMax = 3;
    private const int ScopedPort = 18001;
    private const string Both = "Site1 & Site2";

    /// <summary>Tries the application's script in <c>clients/</c> until no more lines come.</summary>
    /// <param name="state">A path that shows, at each server itself, whatever the script may have left.</param>
    /// <returns>What the last run has said cannot be replicated; empty after a clean one.</returns>
    private protected async Task<string[]> ConvergeAsync(string state)
    {
        await using var sites = await servers.SitesAsync(
            service, null, setUp: site => site.Settings["CHEOPS_SCOPED_LISTENERS"] = $"{site.Address}:{ScopedPort}={Both}");
        var file = Path.Combine(sites.Mesh[1].Directory, "tried.json");
        for (var run = 1; ; run++)
        {
            var name = $"t{Guid.NewGuid():N}";
            var tried = await TryAsync(sites, file, name);
            output.WriteLine($"run {run}: {tried.All}");
            if (!tried.Output.Contains("has these lines now", StringComparison.Ordinal))
            {
                Assert.DoesNotContain("the command exited with", tried.Output, StringComparison.Ordinal);
                var findings = FindingsIn(tried.Output);
                Assert.Equal(findings.Length == 0 ? 0 : 1, tried.ExitCode);
                foreach (var site in (int[])[1, 2])
                    Assert.DoesNotContain(name, (await sites.DirectAsync(site, "GET", state)).Body, StringComparison.Ordinal);
                return findings;
            }

            Assert.True(run < RunsMax, "the last run still has new lines");
            await InstallAsync(sites.Mesh, file);
        }
    }

    private static string[] FindingsIn(string printed) =>
    [
        .. printed.Split('\n').SkipWhile(line => !line.StartsWith("These cannot be replicated", StringComparison.Ordinal)).Skip(1)
            .TakeWhile(line => line.Length > 0),
    ];

    private static async Task InstallAsync(Mesh mesh, string profile)
    {
        foreach (var site in mesh.Sites)
        {
            await site.EndAsync();
            site.Settings["CHEOPS_PROFILES"] = profile;
            await site.StartAsync();
        }

        await mesh.LinkedAsync();
    }

    private Task<Ran> TryAsync(EverydaySites sites, string file, string name) => Commands.RunAsync(
        [
            Places.Cheops, "profile", "try", "--scope", Both, "--save", file, "--",
            "env", $"NODE_PATH={EverydayServers.SearchClient}", $"HOME={sites.Mesh[1].Directory}",
            Application.Script("everyday", $"clients/{service}.sh"), $"{sites.Mesh[1].Address}:{ScopedPort}", name,
        ],
        sites.Mesh[1].Environment(),
        3 * Wait.Long);
}

[Collection(WithSearch.Name)]
[Trait("Needs", "everyday")]
public sealed class SearchTryTests(SearchServers servers, ITestOutputHelper output) : TryConvergenceTests(servers, "search", output)
{
    [Fact]
    public async Task OnlyTheKeyThatEachSiteMakesIsLeft()
    {
        var findings = await ConvergeAsync("/keys?limit=1000");
        Assert.Contains("made its own key", Assert.Single(findings), StringComparison.Ordinal);
    }
}

[Collection(WithSeries.Name)]
[Trait("Needs", "everyday")]
public sealed class SeriesTryTests(SeriesServers servers, ITestOutputHelper output) : TryConvergenceTests(servers, "series", output)
{
    [Fact]
    public async Task StatementsAndPointsCannotBeReadBack()
    {
        var findings = await ConvergeAsync("/query?q=SHOW+DATABASES");
        Assert.Equal(["- POST /query", "- POST /write"], findings.Select(finding => finding.Split(':')[0]).Distinct());
    }
}

[Collection(WithFlows.Name)]
[Trait("Needs", "everyday")]
public sealed class FlowsTryTests(FlowsServers servers, ITestOutputHelper output) : TryConvergenceTests(servers, "flows", output)
{
    [Fact]
    public async Task OnlyTheNodesThatTheListShowsTwiceAreLeft() =>
        Assert.StartsWith("- GET /flows: ", Assert.Single(await ConvergeAsync("/flows")), StringComparison.Ordinal);
}

[Collection(WithWeb.Name)]
[Trait("Needs", "everyday")]
public sealed class WebTryTests(WebServers servers, ITestOutputHelper output) : TryConvergenceTests(servers, "web", output)
{
    [Fact]
    public async Task RoutesEndClean() => Assert.Empty(await ConvergeAsync("/config/"));
}
