using Cheops.Agent.Cli.Core;
using Cheops.Agent.Translation.Text;

namespace Cheops.Tests.Unit.Cli;

public sealed class TerminalTests
{
    [Theory]
    [InlineData("TERM", "xterm", "\e[1;31ma\\u001b[2J\e[0m\n")]
    [InlineData("NO_COLOR", "", "\e[1;31ma\\u001b[2J\e[0m\n")]
    [InlineData("NO_COLOR", "1", "a\\u001b[2J\n")]
    [InlineData("TERM", "dumb", "a\\u001b[2J\n")]
    public void Only_styles_reach_the_terminal_as_escape_sequences(string variable, string value, string expected)
    {
        using var output = new StringWriter();
        var terminal = new Terminal(output, new Dictionary<string, string> { [variable] = value }, () => 80);
        terminal.Write(new StyledText().Line("a\e[2J", Style.Error));
        Assert.Equal(expected, output.ToString());
    }

    [Fact]
    public void A_redrawn_line_never_wraps_and_is_erased_before_other_text()
    {
        using var output = new StringWriter();
        var terminal = new Terminal(output, new Dictionary<string, string>(), () => 8);
        terminal.Redraw("one\ntwo three");
        terminal.Redraw("one\ntwo four");
        terminal.Write(new StyledText().Line("done"));
        Assert.Equal("\rone tw…\e[K\r\e[Kdone\n", output.ToString());
    }

    [Theory]
    [InlineData(-5, "0s")]
    [InlineData(119, "119s")]
    [InlineData(200, "3m20s")]
    [InlineData(300, "5m")]
    [InlineData(10_799, "179m")]
    [InlineData(18_600, "5h10m")]
    [InlineData(108_000, "30h")]
    [InlineData(273_600, "3d4h")]
    [InlineData(1_036_800, "12d")]
    [InlineData(65_664_000, "2y30d")]
    public void An_age_is_short(int seconds, string expected) => Assert.Equal(expected, Age.Of(TimeSpan.FromSeconds(seconds)));

    [Fact]
    public void A_table_is_sorted_aligned_and_cut_to_the_width_but_for_its_notes()
    {
        var table = new TerminalTable("SITE", "PATH", "AGE") { CutColumn = 1 };
        table.Add("Site10", "/apis/apps/v1/namespaces/default/deployments/web", "1s")
            .Note("a note that is wider than the terminal stays whole");
        table.Add("Site2", "/東京", "");
        table.Add("Site9", "/東京", "2s");
        Assert.Equal(
            """
            SITE     PATH                        AGE
            Site2    /東京
            Site9    /東京                       2s
            Site10   /apis/ap…/deployments/web   1s
              a note that is wider than the terminal stays whole

            """,
            table.Render(40).ToString());
    }

    [Fact]
    public void The_abbreviation_of_an_operation_does_not_fit_the_next_one_of_its_copy()
    {
        const string First = "3fa9c21b55a14a539d0f0f6f3c1b07e4", Next = "3fa9c21b55a14a539d0f0f6f3c1b07e5";
        Assert.True(IdAbbreviation.Matches(IdAbbreviation.Of(First), First));
        Assert.False(IdAbbreviation.Matches(IdAbbreviation.Of(First), Next));
        Assert.True(IdAbbreviation.Matches("3FA9", First));
        Assert.All(["", "3fa", "..", "..07e4", First + "..4"], text => Assert.False(IdAbbreviation.Matches(text, First)));
    }
}
