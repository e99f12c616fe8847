using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary>The listing commands on a real pseudo-terminal.</summary>
public sealed class TerminalTableTests
{
    [Fact]
    public async Task A_failed_operation_is_found_and_resolved_by_the_commands_on_the_screen()
    {
        await using var sites = await NumbersSites.StartAsync(2, 2);
        var (site, metaId) = (sites.Mesh[1], await sites.CreatedAsync(1, "thing"));
        await sites.QuietAsync();
        Assert.Matches($@"/v1/things/{metaId} +Site1 & Site2 +2/2 ", await OnTerminalAsync(site, "cheops replicants"));

        sites.Of(2).Behaviour = (call, _) => call.AnswerAsync(422, """{"error":"too dear"}""");
        Assert.Equal(200, (await sites.PutAsync(1, metaId, "thing", "1")).Status);
        await Wait.UntilAsync(
            "it has failed",
            async () => (await site.CheopsAsync("operations")).Output.Contains("Site2=failed", StringComparison.Ordinal));
        sites.Of(2).Behaviour = null;

        // The width is the terminal's, and only a terminal gets color.
        Assert.Contains("\e[1;31mfailed\e[0m", await OnTerminalAsync(site, "NO_COLOR= cheops operations"), StringComparison.Ordinal);
        Assert.Contains("…", await OnTerminalAsync(site, "stty cols 60; cheops operations"), StringComparison.Ordinal);
        Assert.Matches("^OPERATION +AT +REQUEST +DECIDED", await OnTerminalAsync(site, "NO_COLOR= cheops operations | cat"));

        var list = await OnTerminalAsync(site, "cheops replicants");
        Assert.Matches(" 1/2 .* Site2 failed", list);
        var description = await OnTerminalAsync(site, CommandIn(list, "cheops replicants"));
        var retry = CommandIn(description, "cheops operations retry");
        Assert.Matches(@" [0-9a-f]{8}\.\.[0-9a-f]{4} --site Site2$", retry);
        await OnTerminalAsync(site, retry);
        await sites.QuietAsync();
        await sites.AssertReplicatedAsync("thing", metaId, 1, 2);
        Assert.Contains("No unfinished operations", await OnTerminalAsync(site, "cheops operations"), StringComparison.Ordinal);
    }

    private static string CommandIn(string screen, string start) =>
        screen[screen.IndexOf(start, StringComparison.Ordinal)..].Split('\r')[0];

    private static async Task<string> OnTerminalAsync(Site site, string line)
    {
        var script =
            $"export TERM=xterm NO_COLOR=1; stty cols 100; {line.Replace("cheops ", $"'{Places.Cheops}' ", StringComparison.Ordinal)}";
        return (await Commands.RunAsync(["script", "-qec", script, "/dev/null"], site.Environment())).Succeeded().Output;
    }
}
