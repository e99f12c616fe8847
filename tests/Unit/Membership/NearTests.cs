using Cheops.Agent.Membership.State;

namespace Cheops.Tests.Unit.Membership;

[InSimulatedTime]
public sealed class NearTests
{
    private static readonly SiteEntry[] Sites = [.. Enumerable.Range(1, 200).Select(id => Known.Cheap(id, 1, id, $"10.0.0.{id}:7422"))];

    private static byte[] Marks(IEnumerable<int> sites) =>
        Convert.FromHexString(string.Concat(sites.Select(at => NearChoice.MarkOf(Sites[at])).Order(StringComparer.Ordinal)));

    // -1 does not answer.
    [Theory]
    [InlineData(new int[0], new[] { 90, 4, 1, 90, 3, 2, 90 }, new[] { 2, 4, 5 })]
    [InlineData(new int[0], new[] { 90, -1, 5, 90 }, new[] { 2 })]
    [InlineData(new int[0], new[] { 1, 9, 9, 9 }, new int[0])]
    [InlineData(new int[0], new[] { 60, 90, 90, 90 }, new int[0])]
    [InlineData(new[] { 0, 1, 2 }, new[] { 6, 6, -1, 4, 200 }, new[] { 0, 1, 2 })]
    [InlineData(new[] { 0, 1, 2 }, new[] { 6, 9, 6, 2, 200 }, new[] { 0, 2, 3 })]
    [InlineData(new[] { 0 }, new[] { 90, 90, 90 }, new int[0])]
    [InlineData(new[] { 1 }, new[] { -1, -1, -1 }, new[] { 1 })]
    public void Few_are_chosen_that_are_much_nearer_than_the_rest_and_not_changed_lightly(int[] before, int[] milliseconds, int[] chosen)
    {
        var choice = new NearChoice(Marks(before));
        foreach (var (site, ms) in Sites.Zip(milliseconds)) choice.Add(site, ms < 0 ? null : TimeSpan.FromMilliseconds(ms));
        Assert.Equal(Marks(chosen), choice.Chosen.ToArray());
    }

    [Fact]
    public void A_site_that_is_near_to_all_takes_only_some_of_them()
    {
        var catalog = Sites.Aggregate(Catalog.Empty, static (all, one) => all.With(one));
        var (before, wanted) = (new Neighbourhood(catalog), Sites[100]);
        var far = Sites.Where(one => one != wanted && !before.AreLinked(one, wanted))
            .Select(one => Known.Changed(one.Facts with { Near = Marks([100]) })).ToArray();
        var after = new Neighbourhood(far.Aggregate(catalog, static (all, one) => all.With(one)));
        Assert.Equal(far.Take(Neighbourhood.NearGuestsMax), far.Where(one => after.AreLinked(one, wanted)));
        Assert.Equal(far.Take(Neighbourhood.NearGuestsMax), far.Where(one => after.AreLinked(wanted, one)));
    }

    [Fact]
    public async Task A_site_finds_the_one_next_door_and_both_keep_a_link()
    {
        await using var sites = new FewMembers(2, [.. Enumerable.Range(1, 7).Select(number => $"Site{number}")]);
        var (one, other, measuring) = (sites.Of("Site1"), sites.Of("Site7"), new TaskCompletionSource());
        other.Measure = async address =>
        {
            await measuring.Task;
            return TimeSpan.FromMilliseconds(address == one.Members.State!.Listen ? 2 : 80);
        };
        await sites.StartAsync();
        var before = other.Peers;
        measuring.SetResult();
        Assert.Equal("Site3 Site4 Site5 Site6", before);
        await sites.UntilAsync(
            "they are linked", () => other.Peers == "Site1 Site3 Site4 Site5 Site6" && one.Peers == "Site2 Site3 Site4 Site5 Site6 Site7");
    }
}
