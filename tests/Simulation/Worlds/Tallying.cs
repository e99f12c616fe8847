using System.Collections.Immutable;
using Cheops.Tests.Simulation.Linearizability;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>A client asks something of a tally, whatever others are doing with it.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Number">Makes the deed's name, and chooses the form of its scope.</param>
/// <param name="Tally">The tally.</param>
/// <param name="Act">What it does.</param>
/// <param name="Site">Where, which need not be one of the tally's sites.</param>
/// <param name="ReadAt">Where a swap reads first. It names the revision if that is the same site, and else the entity tag.</param>
internal sealed record AskOfTally(int AtMs, int Number, string Tally, TallyAct Act, string Site, string ReadAt) : Step(AtMs);

/// <summary>What is drawn for worlds with <see cref="Tallies"/>. It has chance of its own, so that others stay what they were.</summary>
internal static class Tallying
{
    private const int Salt = 0x07A1_1E50;

    private static readonly TallyAct[] Acts =
    [
        TallyAct.Read, TallyAct.Read, TallyAct.Read, TallyAct.Read, TallyAct.Read, TallyAct.Swap, TallyAct.Swap, TallyAct.Swap,
        TallyAct.Append, TallyAct.Append, TallyAct.Make, TallyAct.Put, TallyAct.Remove,
    ];

    /// <summary>Whether a seed's world is one of those, where nobody says so.</summary>
    public static bool AreDrawn(int seed) => new Random(unchecked((seed * 69_621) ^ Salt)).Next(3) == 0;

    /// <summary>Adds them. Requests come in bursts, so that they overlap.</summary>
    public static Scenario Add(Scenario scenario, int lengthMs)
    {
        var chance = new Random(unchecked((scenario.Seed * 69_621) + Salt));
        var tallies = ImmutableSortedDictionary.CreateBuilder<string, ImmutableArray<string>>(StringComparer.Ordinal);
        var steps = new List<Step>();
        foreach (var tally in (string[])["tally1", "tally2", "tally3", Tallies.Fussy])
        {
            var sites = scenario.Sites.ToArray();
            chance.Shuffle(sites);
            tallies.Add(tally, [.. sites.Take(chance.Next(2, Math.Min(4, sites.Length) + 1))]);
            var (at, near) = (chance.Next(lengthMs / 10), Math.Min(sites.Length, tallies[tally].Length + 1));
            for (var i = 0; i < 36 && at < lengthMs; i++, at += chance.Next(5) == 0 ? chance.Next(lengthMs / 5) : chance.Next(150))
            {
                var act = i < 2 ? TallyAct.Make : Acts[chance.Next(Acts.Length)];
                steps.Add(new AskOfTally(at, steps.Count + 1, tally, act, sites[chance.Next(near)], sites[chance.Next(near)]));
            }
        }

        return scenario with { Tallies = tallies.ToImmutable(), Steps = [.. scenario.Steps.Concat(steps).OrderBy(step => step.AtMs)] };
    }
}
