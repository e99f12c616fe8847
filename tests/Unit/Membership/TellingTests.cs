using Cheops.Agent.Membership.State;
using Cheops.Proto;
using CsCheck;

namespace Cheops.Tests.Unit.Membership;

public sealed class TellingTests
{
    private static readonly SiteEntry[] Entries =
        [.. from id in Enumerable.Range(1, 300) from number in Enumerable.Range(1, 2) select Known.Cheap(id, number)];

    private static readonly Gen<int> Missing = Gen.Int[0, 3].Select(at => new[] { 0, 5, 100, 1000 }[at]);

    // What some site has heard of: mostly the same as others.
    private static Catalog Heard(int seed, int missing) => Hear(new Random(seed), missing);

    private static Catalog Hear(Random chance, int missing)
    {
        var heard = Catalog.Empty;
        foreach (var entry in Entries)
        {
            if (chance.Next(1000) >= missing)
                heard = chance.Next(1000) < missing / 2
                    ? heard.Without(new RemovedKey(entry.Key, entry.Site, "Site1", chance.Next(3)))
                    : heard.With(entry);
        }

        return heard;
    }

    [Fact]
    public void Two_sites_that_compare_know_the_same_then_in_messages_of_a_bounded_size() =>
        Gen.Select(Gen.Int, Gen.Int, Missing, Missing).Sample(
            (one, other, missingHere, missingThere) =>
            {
                var (here, there) = (Heard(one, missingHere), Heard(other, missingThere));
                var both = here.Merge(there);
                var question = new Telling { Digest = here.Digest, Compares = true };
                for (var left = 40; question is not null; left--)
                {
                    Assert.True(left > 0, "they go on for ever");
                    var asked = Passed(question, there);
                    there = there.Merge(asked.News);
                    var answer = Passed(asked.Answer(there, compares: true), here);
                    here = here.Merge(answer.News);
                    question = question.Next(answer, here);
                }

                Assert.True(
                    here.IsSameAs(there) && here.IsSameAs(both), $"{here.Members.Count} and {there.Members.Count} of {both.Members.Count}");
            },
            iter: 40);

    private static Telling Passed(Telling told, Catalog known)
    {
        var written = told.Write(7);
        Assert.InRange(written.Length, 1, Bounds.ToldSizeMax + (16 * Telling.NewsDigestsMax));
        return Telling.Read(written, known, Known.Proof) ?? throw new InvalidOperationException("what was written is not read");
    }

    [Fact]
    public void What_is_new_takes_one_message_and_what_both_know_none()
    {
        var here = Heard(1, 0);
        var news = Catalog.Empty.With(Known.Cheap(1, 9));
        var question = new Telling { Digest = here.Merge(news).Digest, Compares = true, News = news };
        var answer = question.Answer(here.Merge(question.News), compares: true);
        Assert.Null(question.Next(answer, here.Merge(news)));
        Assert.Empty(answer.OfParts);
        Assert.InRange(question.Write(0).Length, 1, 1200);
    }

    [Fact]
    public void No_bytes_are_too_strange_for_it()
    {
        var written = new Telling { Digest = 1, Which = [1, 2], Known = [5, 6], News = Catalog.Empty.With(Entries[0]) }.Write(9).ToArray();
        Gen.Select(Gen.Int[0, written.Length - 1], Gen.Byte).Sample((at, value) =>
        {
            var changed = written.ToArray();
            changed[at] = value;
            if (Telling.Read(changed, Catalog.Empty, Known.Proof) is { } read)
                Assert.Null(read.Next(read.Answer(Catalog.Empty, compares: true), Catalog.Empty));
            Telling.Read(written.AsMemory(0, at), Catalog.Empty, Known.Proof);
        });
    }
}
