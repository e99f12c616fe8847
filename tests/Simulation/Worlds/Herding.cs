using System.Collections.Immutable;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The client of a herd does something with it, once it has been answered before.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Number">Makes the deed's name.</param>
/// <param name="Herd">The herd.</param>
/// <param name="Act">What.</param>
/// <param name="Heads">How many heads there are to be, where it says so.</param>
/// <param name="Site">Where, if it is known there.</param>
internal sealed record AskOfHerd(int AtMs, int Number, string Herd, HerdAct Act, int Heads, string Site) : Step(AtMs);

/// <summary>An operator sets a herd's weights; or, without any, adds a site to it, or removes one.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Herd">The herd.</param>
/// <param name="Weights">Weights, for its sites one after the other; empty for none.</param>
/// <param name="Other">The site that is added where it has nothing of it, else removed.</param>
/// <param name="Site">Where the operator asks, if it is known there.</param>
internal sealed record OperateHerd(int AtMs, string Herd, ImmutableArray<int> Weights, string Other, string Site) : Step(AtMs);

/// <summary>Somebody lists the herds of several sites.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Number">Its number.</param>
/// <param name="Site">Where.</param>
/// <param name="Scope">Of which sites.</param>
/// <param name="Limit">Most elements of a page; 0 for as many as there are.</param>
internal sealed record ListHerds(int AtMs, int Number, string Site, ImmutableArray<string> Scope, int Limit) : Step(AtMs);

/// <summary>
/// What is drawn for worlds in which several sites are one place (<c>%</c>): a third application, the <see cref="Farms"/>, with things that
/// are divided between sites, and lists of what several have. By chance of its own, so that other worlds stay what they were.
/// </summary>
internal static class Herding
{
    private const int Salt = 0x4E5D_0014;

    /// <summary>Whether a seed's world is one of those, where nobody says so.</summary>
    public static bool AreDrawn(int seed) => new Random(unchecked((seed * 65_537) ^ Salt)).Next(3) == 0;

    /// <summary>Adds them.</summary>
    public static Scenario Add(Scenario scenario, int lengthMs)
    {
        var chance = new Random(unchecked((scenario.Seed * 65_537) + Salt));
        var herds = ImmutableSortedDictionary.CreateBuilder<string, ImmutableArray<string>>(StringComparer.Ordinal);
        var steps = new List<Step>();
        var number = 0;
        for (var left = chance.Next(2, 6); left > 0; left--)
        {
            var herd = $"{(chance.Next(5) == 0 ? Farms.Whole : Farms.Divided)}{left}";
            herds.Add(herd, SomeOf(scenario.Sites, Math.Min(4, scenario.Sites.Length), chance));
            var at = chance.Next(lengthMs / 3);
            steps.Add(new AskOfHerd(at, ++number, herd, HerdAct.Make, chance.Next(12), Of(scenario.Sites, chance)));
            for (var acts = chance.Next(2, 9); acts > 0; acts--)
            {
                at += chance.Next(3) == 0 ? chance.Next(lengthMs / 4) : chance.Next(1_500);
                var act = chance.Next(12) switch
                {
                    0 => HerdAct.Remove,
                    < 3 => HerdAct.Make,
                    < 5 => HerdAct.Mark,
                    < 7 => HerdAct.Replace,
                    _ => HerdAct.Scale,
                };
                steps.Add(new AskOfHerd(at, ++number, herd, act, chance.Next(12), Of(scenario.Sites, chance)));
            }

            // Mostly just when its client asks for something, too.
            var asked = steps.OfType<AskOfHerd>().Where(step => step.Herd == herd).Select(step => step.AtMs).ToArray();
            for (var acts = Farms.IsDivided(herd) ? chance.Next(6) : 0; acts > 0; acts--)
                steps.Add(new OperateHerd(
                    chance.Next(3) == 0 ? chance.Next(lengthMs) : asked[chance.Next(1, asked.Length)] + chance.Next(-60, 60), herd,
                    chance.Next(2) == 0 ? [] : [chance.Next(4), chance.Next(4), chance.Next(4)], Of(scenario.Sites, chance),
                    Of(scenario.Sites, chance)));
        }

        for (var left = chance.Next(4, 16); left > 0; left--)
            steps.Add(new ListHerds(chance.Next(lengthMs), ++number, Of(scenario.Sites, chance),
                SomeOf(scenario.Sites, scenario.Sites.Length, chance), chance.Next(2) * chance.Next(1, 6)));
        return scenario with
        {
            Herds = herds.ToImmutable(),
            TakeOverAfterMs = chance.Next(2) * chance.Next(3_000, 20_000),
            Steps = [.. scenario.Steps.Concat(steps).OrderBy(step => step.AtMs)],
        };
    }

    private static ImmutableArray<string> SomeOf(ImmutableArray<string> sites, int max, Random chance)
    {
        var all = sites.ToArray();
        chance.Shuffle(all);
        return [.. all.Take(chance.Next(2, max + 1))];
    }

    private static string Of(ImmutableArray<string> sites, Random chance) => sites[chance.Next(sites.Length)];
}
