using System.Collections.Immutable;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>A client of the depots does something with a box, where it was made, once it has been answered before.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Number">Makes the deed's name.</param>
/// <param name="Box">The box.</param>
/// <param name="Act">What.</param>
/// <param name="IsStranger">Whether it is the user whom one site does not know.</param>
/// <param name="SaysScope">Whether a change names the sites, too.</param>
internal sealed record AskOfBox(int AtMs, int Number, string Box, BoxAct Act, bool IsStranger, bool SaysScope) : Step(AtMs);

/// <summary>Somebody at a site puts a box of the site's own where a replica is, or would be.</summary>
internal sealed record Meddle(int AtMs, string Site, string Box) : Step(AtMs);

/// <summary>
/// What is drawn for worlds whose sites have a life of their own: a second application, the <see cref="Depots"/>, with things that nobody
/// may touch, users with different rights, trials, and work that is finished later. By chance of its own, so that other worlds stay what
/// they were.
/// </summary>
internal static class Neighbours
{
    private const int Salt = 0x2BAD_B0C5;

    /// <summary>Whether a seed's world is one of those, where nobody says so.</summary>
    public static bool AreDrawn(int seed) => new Random(unchecked((seed * 92_821) ^ Salt)).Next(2) == 0;

    /// <summary>Adds them.</summary>
    public static Scenario Add(Scenario scenario, int lengthMs)
    {
        var chance = new Random(unchecked((scenario.Seed * 92_821) + Salt));
        var boxes = ImmutableSortedDictionary.CreateBuilder<string, ImmutableArray<string>>(StringComparer.Ordinal);
        var steps = new List<Step>();
        for (var (number, left) = (1, chance.Next(4, 9)); left > 0; left--)
        {
            var sites = scenario.Sites.ToArray();
            chance.Shuffle(sites);
            var box = $"{(chance.Next(4) == 0 ? Depots.Untried : Depots.Tried)}{left}";
            boxes.Add(box, [.. sites.Take(chance.Next(2, Math.Min(4, sites.Length) + 1))]);
            var at = chance.Next(lengthMs / 2);
            for (var acts = chance.Next(2, 8); acts > 0; acts--, at += chance.Next(3) == 0 ? chance.Next(lengthMs / 4) : chance.Next(1_500))
            {
                var act = steps.OfType<AskOfBox>().LastOrDefault(step => step.Box == box) is not { Act: BoxAct.Make or BoxAct.Change }
                    ? chance.Next(3) == 0 ? BoxAct.MakeUnwanted : BoxAct.Make
                    : chance.Next(5) == 0 ? BoxAct.Remove : BoxAct.Change;
                steps.Add(new AskOfBox(at, number++, box, act, chance.Next(5) == 0, chance.Next(3) == 0));
            }

            // Never where its clients are: there it would be theirs to change.
            if (chance.Next(2) == 0) steps.Add(new Meddle(chance.Next(3) == 0 ? 0 : chance.Next(lengthMs), boxes[box][^1], box));
        }

        return scenario with
        {
            Boxes = boxes.ToImmutable(),
            KnowsStrangers = chance.Next(2) == 0,
            DepotsLook = !Depots.IsCalm(scenario),
            Steps = [.. scenario.Steps.Concat(steps).OrderBy(step => step.AtMs)],
        };
    }
}
