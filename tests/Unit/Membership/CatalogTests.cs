using Cheops.Agent.Membership.State;
using Cheops.Proto.Operations;
using CsCheck;

namespace Cheops.Tests.Unit.Membership;

public sealed class CatalogTests
{
    private static readonly SiteEntry[] Entries =
        [
            .. from authority in Enumerable.Range(0, 5) from number in Enumerable.Range(1, 3) select Known.Entry(
                authority, $"Site{authority % 4}", number, 1, $"10.0.0.{authority}:{7000 + number}"),
        ];

    // What a site hears: somebody's entry, or that a key is removed.
    private static readonly Gen<Catalog> Heard =
        Gen.Select(Gen.Int[0, Entries.Length - 1], Gen.Int[0, 9], Gen.Int[1, 3]).Select((entry, kind, at) => kind == 0
            ? Catalog.Empty.Without(new RemovedKey(Entries[entry].Key, Entries[entry].Site, "Site9", at))
            : Catalog.Empty.With(Entries[entry]));

    private static Catalog All(IEnumerable<Catalog> heard) => heard.Aggregate(Catalog.Empty, static (all, one) => all.Merge(one));

    [Fact]
    public void Who_has_heard_the_same_knows_the_same_whatever_the_order() =>
        Gen.Select(Heard.Array[0, 12], Gen.Int[0, 1000]).Sample((heard, seed) =>
        {
            var chance = new Random(seed);
            var one = All(heard);
            var other = All(heard.Concat(heard).OrderBy(_ => chance.Next()));
            Assert.True(one.IsSameAs(other));
            Assert.Same(one, one.Merge(other));

            var reader = new EntryReader(one.Write(new EntryWriter()).Written);
            Assert.True(Catalog.Read(ref reader).IsSameAs(one));
            Assert.True(reader.IsWhole);
        });

    [Fact]
    public void A_removed_key_never_comes_back() =>
        Heard.Array[0, 12].Sample(heard =>
        {
            var all = All(heard);
            foreach (var removed in all.Removed)
                Assert.Null(
                    all.With(Known.Entry(Array.FindIndex(Known.Authorities, one => one.Key == removed.Key), "Site1", 99)).Of(removed.Key));
        });

    [Fact]
    public void A_name_with_two_keys_is_contested_until_one_is_removed()
    {
        var (first, second) = (Known.Entry(0, "Site1"), Known.Entry(1, "SITE1"));
        var both = Catalog.Empty.With(first).With(second).With(Known.Entry(2, "Site2"));
        Assert.Equal([true, true, false], both.Members.OrderBy(one => one.Site, StringComparer.OrdinalIgnoreCase).Select(both.IsContested));
        Assert.Contains("None is linked", both.ContestFor("site1"), StringComparison.Ordinal);
        Assert.Null(both.ContestFor("Site2"));
        var chosen = both.Without(new RemovedKey(second.Key, second.Site, "Site2", 1));
        Assert.False(chosen.IsContested(first));
        Assert.Empty(chosen.Gone());
    }

    [Fact]
    public void Who_had_a_name_first_keeps_it_and_of_two_that_came_at_once_nobody_has_it()
    {
        const long Day = 86_400_000;
        var (first, late, sameDay) = (Known.Since(0, "Site1", Day), Known.Since(1, "Site1", 3 * Day), Known.Since(2, "Site1", Day + 1000));
        var two = Catalog.Empty.With(late).With(first);
        Assert.Equal((false, true), (two.IsContested(first), two.IsContested(late)));
        Assert.Contains($"{first.Key[..8]} was the first", two.ContestFor("Site1"), StringComparison.Ordinal);
        Assert.All(two.With(sameDay).Members, one => Assert.True(two.With(sameDay).IsContested(one)));
    }

    [Fact]
    public void Who_was_removed_by_others_is_gone_but_not_who_has_new_keys_or_whose_name_is_given_again()
    {
        var site = Known.Entry(0, "Site1");
        Assert.Empty(Catalog.Empty.Without(new RemovedKey(site.Key, "Site1", "Site1", 1)).Gone());
        var gone = Catalog.Empty.Without(new RemovedKey(site.Key, "Site1", "Site2", 1));
        Assert.Equal(["Site1"], gone.Gone());
        Assert.Empty(gone.With(Known.Entry(1, "Site1")).Gone());
    }

    [Fact]
    public void Exactly_one_of_two_sites_dials()
    {
        SiteEntry[] sites =
            [Known.Entry(0, "A", 1, 1, "a.example:1"), Known.Entry(1, "B", 1, 2, "b.example:1"), Known.Entry(2, "C", 1, 2, "c.example:1"),
                Known.Entry(3, "D", 1, 1)];
        foreach (var one in sites)
        {
            foreach (var other in sites.Where(other => other != one)) Assert.NotEqual(one.Dials(other), other.Dials(one));
        }

        Assert.True(sites[1].Dials(sites[0]), "who joined later dials");
        Assert.True(sites[3].Dials(sites[1]), "who cannot be reached dials");
    }

    [Fact]
    public void An_entry_that_another_site_has_changed_is_none()
    {
        var written = Known.Entry(0, "Site1", 1, 1, "10.0.0.1:7422").Written.ToArray();
        Assert.NotNull(SiteEntry.Read(written));
        Gen.Int[0, written.Length - 1].Sample(at =>
        {
            var changed = written.ToArray();
            changed[at] ^= 1;
            Assert.Null(SiteEntry.Read(changed));
        });
    }
}
