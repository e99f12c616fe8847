using Cheops.Agent.Replication.Baselines;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>Baselines and verdicts of random documents, some of which have more fields than a baseline keeps apart.</summary>
public sealed class BaselinePropertyTests
{
    private const int Rounds = 200;

    private static readonly string[] Sites = ["Site1", "Site2", "Site3"];

    [Fact]
    public void A_baseline_is_bounded_and_notices_any_change_of_a_watched_field()
    {
        foreach (var seed in TestSeed.All())
        {
            var chance = new Random(seed);
            for (var round = 0; round < Rounds; round++)
            {
                var leaves = Document(chance);
                var baseline = BaselineOf(leaves, "Site1");
                var stored = ReplicaNote.Decode(new ReplicaNote { Fields = baseline.Fields }.Encode())!;
                Assert.True(
                    stored.Fields.SequenceEqual(baseline.Fields) && stored.Fields.Length <= Baseline.FieldsMax
                    && baseline.MovedIn(new(leaves)).Count == 0 && baseline.MovedIn(new(Changed(leaves, chance))).Count > 0,
                    TestSeed.Advice(seed));
            }
        }
    }

    [Fact]
    public void A_verdict_names_exactly_the_sites_that_have_left_their_baselines()
    {
        foreach (var seed in TestSeed.All())
        {
            var chance = new Random(seed);
            for (var round = 0; round < Rounds; round++)
            {
                var leaves = Document(chance);
                var right = Sites[chance.Next(Sites.Length)];
                var wrong = Array.FindAll(Sites, site => site != right && chance.Next(2) == 0);
                var finding = new Verdict(Array.ConvertAll(Sites, site => LookOf(site, leaves, wrong.Contains(site), chance))).Finding;
                Assert.True(Sites.Where(site => finding?.IsWrong(site) == true).SequenceEqual(wrong), TestSeed.Advice(seed));
                Assert.Equal(wrong.Length == 0, finding is null);
            }
        }
    }

    [Fact]
    public void Bytes_that_end_early_are_no_note_look_or_effect()
    {
        var chance = new Random(TestSeed.Value);
        var leaves = Document(chance);
        var note = new ReplicaNote { Fields = BaselineOf(leaves, "Site1").Fields, Finding = new(["Site2"], [], "a", HasCulprit: true) };
        var (noted, look) = (note.Encode(), LookOf("Site1", leaves, isChanged: false, chance).Encode());
        var effect = new OperationEffect([new(1, default, 2, 3)]).Encode();
        Assert.All(Enumerable.Range(0, noted.Length), length => Assert.Null(ReplicaNote.Decode(noted[..length])));
        Assert.All(Enumerable.Range(0, look.Length), length => Assert.Null(SiteObservation.Decode("Site1", look[..length])));
        Assert.All(Enumerable.Range(0, effect.Length), length => Assert.Null(OperationEffect.Decode(effect.AsMemory(0, length))));
    }

    private static List<Leaf> Document(Random chance) =>
    [
        .. Enumerable.Range(0, chance.Next(1, chance.Next(2) == 0 ? 10 : 200))
            .Select(number => new Leaf($"{Folder(chance)}{Folder(chance)}/field{number}", $"{chance.Next(5)}")),
    ];

    private static string Folder(Random chance) => chance.Next(3) == 0 ? "" : $"/in{chance.Next(4)}";

    private static List<Leaf> Changed(List<Leaf> leaves, Random chance)
    {
        var (changed, at) = (leaves.ToList(), chance.Next(leaves.Count));
        if (chance.Next(2) == 0) changed.RemoveAt(at);
        else changed[at] = new(leaves[at].Path, "\"other\"");
        return changed;
    }

    private static Baseline BaselineOf(List<Leaf> leaves, string site) =>
        new Baseline([], [(byte)site[^1]], IsComplete: true).With(new(leaves), leaves.Select(leaf => Renewal.Of(leaf.Path, default)));

    // A look crosses the link as bytes.
    private static SiteObservation LookOf(string site, List<Leaf> leaves, bool isChanged, Random chance)
    {
        var look = new SiteObservation(site, ObservedState.Present) { Marks = ObservationMarks.Trusted | ObservationMarks.Written }
            .With(new(isChanged ? Changed(leaves, chance) : leaves), BaselineOf(leaves, site), "key"u8);
        return SiteObservation.Decode(site, look.Encode())!;
    }
}
