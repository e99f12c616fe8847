using Cheops.Agent.Membership.State;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Membership;

public sealed class OwnStartTests
{
    private static SiteEntry Told(long number, string start, ReadOnlyMemory<byte> admits = default) =>
        SiteEntry.Make(
            Known.Entry(0, "Site1", number, 1, "10.0.0.1:7422").Facts with { Start = start, Admits = admits }, Known.Authorities[0].Sign);

    [Fact]
    public void A_site_on_data_from_a_backup_goes_on_above_what_others_know()
    {
        var start = new OwnStart("now");
        Assert.True(start.GoesAbove(Told(7, "before")));
        Assert.True(start.GoesAbove(Told(8, "now")));
        Assert.Null(start.Twin);
    }

    [Fact]
    public void What_could_not_be_kept_is_no_sign_of_another_machine()
    {
        var (start, before) = (new OwnStart("now"), Told(7, "before"));
        for (var tries = 0; tries < 5; tries++) Assert.True(start.GoesAbove(before));
        Assert.Null(start.Twin);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Two_machines_with_one_key_both_learn_of_it_and_the_first_stays_known(bool oneWasRestarted)
    {
        // What all sites know; the copy is as old as the first machine's last entry.
        var known = Told(5, "first");
        var starts = new[] { new OwnStart(oneWasRestarted ? "again" : "first"), new OwnStart("copy") };
        if (oneWasRestarted) Assert.True(starts[0].GoesAbove(known));
        var first = starts[0].Number;
        known = Told(6, first);
        var told = 0;
        for (var quiet = 0; quiet < 2; told++)
        {
            Assert.True(told < 20, "they go on for ever");
            var next = starts[(told + 1) % 2];
            if (known.Facts.Start != next.Number && next.GoesAbove(known)) (known, quiet) = (Told(known.Facts.Number + 1, next.Number), 0);
            else quiet++;
        }

        Assert.Equal(first, known.Facts.Start);
        Assert.Equal("copy", starts[0].Twin?.Facts.Start);
        Assert.Equal(first, starts[1].Twin?.Facts.Start);
    }

    [Fact]
    public void An_entry_tells_whom_a_site_links_with_however_many_they_are()
    {
        var all = Enumerable.Range(2, Bounds.SiteCountMax - 1).Select(number => $"Site{number}").ToArray();
        var entry = Told(1, "now", Admission.Of(all));
        Assert.All(all, site => Assert.True(Admission.Takes(entry.Facts.Admits.Span, site)));
        Assert.False(Admission.Takes(entry.Facts.Admits.Span, "Site1"));
        Assert.False(Admission.Takes(Admission.Of([]).Span, "Site2"));
        Assert.True(Admission.Takes(Told(1, "now").Facts.Admits.Span, "Site2"));
    }
}
