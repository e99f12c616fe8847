using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>Every command of the tutorials works, and prints what its page shows. docs/internals/testing.md describes the runner.</summary>
[Trait("Needs", "root")]
public sealed class TutorialTests
{
    [Fact]
    public async Task TwoMachinesShareListReplicateAndMergeAsThePageShows() => (await FollowAsync("docs/tutorial.md")).Succeeded();

    [Fact]
    [Trait("Needs", "kubernetes")]
    public async Task TwoClustersShareListReplicateAndMergeAsThePageShows() =>
        (await FollowAsync("docs/tutorial-kubernetes.md")).Succeeded();

    [Theory]
    [InlineData("```console\nyou@laptop$ echo price 7\nprice 8\n```", "+price 7")]
    [InlineData("```console\nyou@laptop$ false\n```", "exit code 1, expected 0")]
    [InlineData("```console\nyou@site3$ true\n```", "no terminal at site3")]
    [InlineData("```\ncheops sites\n```", "the test would skip this")]
    [InlineData("<!-- test: stand-in -->\n```console\nyou@laptop$ cheops sites\n```", "no check for this command")]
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
        TimeSpan.FromMinutes(8));
}
