using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using CsCheck;

namespace Cheops.Tests.Unit.Membership;

public sealed class JoinLineTests
{
    private static readonly JoinLine Line = new()
    {
        Id = "0123456789abcdef",
        Site = "Site2",
        Inviter = "Site1",
        Addresses = ["10.0.0.1:7422", "[fd00::1]:7422", "site1.example:7422"],
        InviterKey = Known.Authorities[0].Key,
        Certificate = new byte[] { 1, 2, 3 },
        Key = new byte[] { 4, 5 },
    };

    private static string? Read(string text, out JoinLine? line) => JoinLine.TryRead(text, out line);

    [Fact]
    public void A_line_of_or_for_a_site_that_cannot_link_is_refused()
    {
        Assert.Contains("Call it a.b", Read((Line with { Site = "a..b" }).Text(), out _), StringComparison.Ordinal);
        Assert.Contains("Call it a,", Read((Line with { Inviter = "a." }).Text(), out _), StringComparison.Ordinal);
    }

    [Fact]
    public void It_is_read_as_people_paste_it()
    {
        var text = Line.Text();
        foreach (var pasted in new[] { text, $"'{text}'\n", $"  \"{text}\" ", text.Insert(60, "\r\n") })
        {
            Assert.Null(Read(pasted, out var read));
            Assert.Equal(text, read!.Text());
            Assert.Equal(("Site2", "Site1", 3), (read.Site, read.Inviter, read.Addresses.Length));
        }

        Assert.DoesNotContain(text[20..40], Line.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void It_may_be_good_at_several_sites_and_is_used_once()
    {
        var line = Line with { Else = Line with { Id = "2", Inviter = "Site5", Else = Line with { Id = "3", Inviter = "Site6" } } };
        Assert.Null(Read(line.Text(), out var read));
        Assert.Equal(["Site1", "Site5", "Site6"], read!.All.Select(one => one.Inviter));
        Assert.Equal(line.Text(), read.Text());
        var state = Joining.Found("Site2", new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, 7422));
        Assert.False(Joining.HasEntered(state, read));
        Assert.True(Joining.HasEntered(state with { EnteredBy = "3" }, read));
    }

    [Fact]
    public void One_that_was_cut_or_changed_is_told_as_such()
    {
        var text = Line.Text();
        Gen.Int[JoinLine.Prefix.Length, text.Length - 1].Sample(
            at => Assert.Contains("incomplete", Read(text[..at], out _), StringComparison.Ordinal));
        Gen.Int[JoinLine.Prefix.Length, text.Length - 2].Sample(at =>
            Assert.Contains(
                "incomplete", Read(text[..at] + (text[at] == 'A' ? 'B' : 'A') + text[(at + 1)..], out _), StringComparison.Ordinal));
        Assert.Contains("is empty", Read(" ", out _), StringComparison.Ordinal);
        Assert.Contains(JoinLine.Prefix, Read("K10abc::server:xyz", out _), StringComparison.Ordinal);
    }

    [Fact]
    public void No_text_is_too_strange_for_it() =>
        Gen.OneOf(Gen.String, Gen.String.Select(text => JoinLine.Prefix + text)).Sample(text => Assert.NotNull(Read(text, out _)));

    [Fact]
    public void It_is_for_one_name() =>
        Assert.Matches("Site2.*Site3", Line.MistakeFor("Site3"));
}
