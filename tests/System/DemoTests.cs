using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>What the first screen of the README promises: scripts/demo shows everything, its commands work, and it cleans up.</summary>
public sealed class DemoTests : IAsyncLifetime
{
    private const string Prompt = "   $ ";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => TypeAsync("scripts/demo --stop");

    [Fact]
    [Trait("Tier", "first")]
    public async Task TheCommandsThatItShowsWorkAsPrintedWhileTheSitesAreKept()
    {
        var shown = await ShowAsync("scripts/demo --keep");
        Assert.Matches(@"(?m)^Site3 +up ", await TypeAsync(shown.First(line => line.Contains(" sites ", StringComparison.Ordinal))));

        Assert.Equal(["cocoa", "coffee", "honey", "mate", "tea", "tea", "tea"], NamesIn(await TypeAsync(shown[^3])));
        Assert.Contains("\"price\": 4", await TypeAsync(shown[^2]), StringComparison.Ordinal);
        Assert.Contains("/v1/items/chai", await TypeAsync(shown[^1]), StringComparison.Ordinal);

        await TypeAsync("scripts/demo --stop");
        await NothingRunsAsync();
    }

    [Fact]
    public async Task TheDemoShowsWhatItPromisesTwice()
    {
        await ShowAsync("scripts/demo");
        var shown = await ShowAsync("scripts/demo");
        await NothingRunsAsync();

        await TypeAsync(shown[^3]);
        Assert.Equal(["cocoa", "coffee", "tea", "tea", "tea"], NamesIn(await TypeAsync(shown[^2])));
        Assert.Contains("\"price\": 4", await TypeAsync(shown[^1]), StringComparison.Ordinal);
    }

    // The commands that the demo printed, of which the last three are to be tried.
    private static async Task<string[]> ShowAsync(string command)
    {
        var output = await TypeAsync(command);
        Assert.Contains("everything was as expected", output, StringComparison.Ordinal);
        Assert.DoesNotContain("✗", output, StringComparison.Ordinal);
        var lines = output.TrimEnd().Split('\n');
        Assert.Contains("Try it yourself", lines[^4], StringComparison.Ordinal);
        Assert.All(lines[^3..], line => Assert.StartsWith(Prompt, line, StringComparison.Ordinal));
        return [.. lines.Where(line => line.StartsWith(Prompt, StringComparison.Ordinal)).Select(line => line[Prompt.Length..])];
    }

    // In the shell of a user who is not root: Debian gives them no sbin in PATH.
    private static async Task<string> TypeAsync(string command)
    {
        var path =
            Environment.GetEnvironmentVariable("PATH")!.Split(':').Where(folder => !folder.EndsWith("/sbin", StringComparison.Ordinal));
        var environment = new Dictionary<string, string> { ["CHEOPS_BIN"] = Places.Cheops, ["PATH"] = string.Join(':', path) };
        var ran = await Commands.RunAsync(["env", "-C", Places.Repository, "bash", "-c", command], environment, TimeSpan.FromMinutes(8));
        return ran.Succeeded().Output;
    }

    private static string[] NamesIn(string list) =>
        [.. JsonElement.Parse(list).EnumerateArray().Select(item => item.GetProperty("name").GetString()!).Order()];

    private static async Task NothingRunsAsync()
    {
        Assert.Empty(Directory.EnumerateFiles(Path.Combine(Places.Repository, ".work", "demo", "run")));
        foreach (var address in
            from site in Enumerable.Range(1, 3) from port in (int[])[7070, 7422, 9080, 9081] select $"127.0.{site}.1/{port}")
            await Wait.UntilAsync(
                $"nothing listens at {address}", async () => (await Commands.ShellAsync($": </dev/tcp/{address}")).ExitCode != 0);
    }
}
