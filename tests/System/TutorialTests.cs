using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>
/// Every command of the quick start and of the Kubernetes set-up works on two machines with systemd, and prints what its page shows.
/// docs/internals/testing.md describes the runner.
/// </summary>
public sealed class TutorialTests
{
    [Fact]
    [Trait("Needs", "root")]
    [Trait("Needs", "systemd")]
    public async Task TwoMachinesInstallLinkReplicateAndMergeAsThePageShows() => (await FollowAsync("docs/quick-start.md")).Succeeded();

    [Fact]
    [Trait("Needs", "root")]
    [Trait("Needs", "systemd")]
    [Trait("Needs", "kubernetes")]
    public async Task TheUnitLinksClustersWithTheFilesOfKubeadmAndK3sAsThePageShows() =>
        (await FollowAsync("docs/kubernetes.md")).Succeeded();

    [Theory]
    [InlineData("```console\nyou@laptop$ echo price 7\nprice 8\n```", "+price 7")]
    [InlineData("```console\nyou@laptop$ seq 5\n1\n…\n4\n```", "+5")]
    [InlineData("```console\nyou@laptop$ false\n…\n```", "exit code 1, expected 0")]
    [InlineData("```console\nyou@site3$ true\n```", "no machine site3")]
    [InlineData("```\ncheops sites\n```", "the test would skip this")]
    [InlineData("<!-- test: end -->\n```console\nyou@laptop$ true\n```", "has no commands")]
    [InlineData("<!-- test: stand-in -->\n```console\nyou@laptop$ cheops sites\n```", "no stand-in for this command")]
    public async Task APageThatIsWrongOrWouldNotBeExecutedFails(string text, string error)
    {
        var page = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(page, text);
            var ran = await FollowAsync(page);
            Assert.True(ran.ExitCode == 1 && ran.Error.Contains(error, StringComparison.Ordinal), ran.All);
        }
        finally
        {
            File.Delete(page);
        }
    }

    private static Task<Ran> FollowAsync(string page) => Commands.RunAsync(
        ["env", "-C", Places.Repository, "scripts/lib/tutorial/run", page],
        new Dictionary<string, string> { ["CHEOPS_BIN"] = Places.Cheops },
        TimeSpan.FromMinutes(10));
}
