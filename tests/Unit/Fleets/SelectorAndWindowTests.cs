using System.Globalization;
using Cheops.Agent.Fleets.State;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

public sealed class SelectorAndWindowTests
{
    [Theory]
    [InlineData("kind=shop", true, true)]
    [InlineData("region = north, kind=shop", true, true)]
    [InlineData("kind=shop,region!=north", false, false)]
    [InlineData("kind=shop,size!=big", true, false)]
    [InlineData("kind in (depot, shop)", true, false)]
    [InlineData("kind in (shop)", true, true)]
    [InlineData("kind=shop,region notin (west,north)", false, false)]
    [InlineData("kind=shop,size in (big,small)", false, false)]
    public void A_selector_chooses_sites_and_reads_what_it_prints(string text, bool matches, bool isPlain)
    {
        var selector = Selector.Parse(text)!;

        Assert.Equal((matches, isPlain), (selector.Matches(Labels.Parse("kind=shop,region=north")!), selector.IsPlain));
        Assert.Equal(selector, Selector.Parse($"{selector}"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("kind")]
    [InlineData("kind=")]
    [InlineData("kind!=depot")]
    [InlineData("kind=shop,kind=depot")]
    [InlineData("kind in ()")]
    [InlineData("kind in (shop")]
    [InlineData("kind=shop|depot")]
    [InlineData("wave=10")]
    public void A_selector_that_is_malformed_or_names_no_label_is_refused(string text) => Assert.NotNull(Selector.TryParse(text, out _));

    // 2027-01-04 is a Monday.
    [Theory]
    [InlineData("9:00-17:00", "2027-01-04 09:00", true)]
    [InlineData("9:00-17:00", "2027-01-04 17:00", false)]
    [InlineData("22:00-05:00", "2027-01-04 04:59", true)]
    [InlineData("22:00-05:00", "2027-01-04 12:00", false)]
    [InlineData("Mon-Thu 22:00-05:00", "2027-01-04 04:00", false)]
    [InlineData("Mon-Thu 22:00-05:00", "2027-01-08 04:00", true)]
    [InlineData("sat-mon, Wed 00:00-24:00", "2027-01-03 23:59", true)]
    [InlineData("sat-mon, Wed 00:00-24:00", "2027-01-05 00:00", false)]
    public void A_window_is_open_from_its_day_into_the_next(string text, string time, bool isOpen)
    {
        Assert.Null(Window.TryParse(text, out var window));
        Assert.Null(Window.TryParse($"{window}", out var again));

        Assert.Equal((isOpen, window), (window!.IsOpen(DateTime.Parse(time, CultureInfo.InvariantCulture)), again));
    }

    [Theory]
    [InlineData("")]
    [InlineData("22-05")]
    [InlineData("22:00-22:00")]
    [InlineData("24:00-01:00")]
    [InlineData("22:60-23:00")]
    [InlineData("Moon 22:00-05:00")]
    public void A_malformed_window_is_refused(string text) => Assert.NotNull(Window.TryParse(text, out _));
}
