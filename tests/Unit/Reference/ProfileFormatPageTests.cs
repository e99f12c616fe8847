namespace Cheops.Tests.Unit.Reference;

/// <summary>The page of the profile format is written by hand, so the readers' source says what it must name.</summary>
/// <remarks>
/// Readers pass a member's name through many helpers, so every string of one word counts. That includes the values of a choice. A name
/// that two objects share counts as described when the page has it once.
/// </remarks>
public sealed class ProfileFormatPageTests
{
    // Headers that cannot carry a request id, the values of the ignored member 'resolution', and texts that are found in bodies.
    private static readonly string[] NoMembers =
        ["connection", "host", "scope", "te", "trailer", "upgrade", "via", "first", "second", "inOrder", "reverse", "null", "v"];

    [Fact]
    public void The_page_names_every_member_and_value_that_a_reader_knows()
    {
        var page = File.ReadAllText(Path.Combine(Releases.Repository, "docs", "profile-format.md"));
        var named = AgentSource.Find("`([A-Za-z0-9.]+)`", [page]).SelectMany(name => name.Split('.'));

        var missing = WordsOfReaders().Except(NoMembers).Except(named).ToArray();

        Assert.True(missing.Length == 0, $"docs/profile-format.md lacks {string.Join(", ", missing)}");
    }

    [Theory]
    [InlineData("services")]
    [InlineData("naturalKey")]
    [InlineData("siteColumn")]
    [InlineData("idParameter")]
    public void The_search_finds_the_members_of_each_level(string member) => Assert.Contains(member, WordsOfReaders());

    private static string[] WordsOfReaders() => AgentSource.Find(
        "\"([a-z][A-Za-z0-9]*)\"",
        AgentSource.Files.Values.Where(text => text.Contains("ProfileObject ", StringComparison.Ordinal))
            .SelectMany(text => text.Split('\n')).Where(line => !line.TrimStart().StartsWith("//", StringComparison.Ordinal)));
}
