using System.Collections.Immutable;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The sites of all that is in the <see cref="Pantries"/>, and their operator.</summary>
internal sealed record PantryScope(ImmutableArray<string> Sites, string Operator);

/// <summary>A client puts a jar on a shelf, moves it away, and deletes the shelf. Then two may delete and replace the jar.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Jar">The jar.</param>
/// <param name="MoveAt">Where it is made and moved.</param>
/// <param name="DeleteAt">Where the deletions enter.</param>
/// <param name="PutAt">Where it is replaced.</param>
/// <param name="PutAfterMs">How long after its deletion has begun; negative if it is neither deleted nor replaced.</param>
internal sealed record UseJar(int AtMs, string Jar, string MoveAt, string DeleteAt, string PutAt, int PutAfterMs) : Step(AtMs)
{
    /// <summary>The jar's scope; null for that of its shelf.</summary>
    public PantryScope? Scope { get; init; }
}

/// <summary>What is drawn for worlds with <see cref="Pantries"/>. It has chance of its own, so that others stay what they were.</summary>
/// <remarks>
/// At rest, a jar must be the same at all its sites, unless a site has reported one of its changes as failed or in doubt.
/// </remarks>
internal static class Stocking
{
    private const int Salt = 0x0CA5_CADE;

    /// <summary>Whether a seed's world is one of those, where nobody says so.</summary>
    public static bool AreDrawn(int seed) => new Random(unchecked((seed * 40_692) ^ Salt)).Next(3) == 0;

    /// <summary>Adds them.</summary>
    public static Scenario Add(Scenario scenario, int lengthMs)
    {
        var (chance, all) = (new Random(unchecked((scenario.Seed * 40_692) + Salt)), scenario.Sites.ToArray());
        chance.Shuffle(all);
        var scope = new PantryScope([.. all.Take(chance.Next(2, Math.Min(4, all.Length) + 1))], chance.Next(3) == 0 ? "&&" : "&");
        var steps = Enumerable.Range(1, 8)
            .Select(number => new UseJar(chance.Next(lengthMs), $"jar{number}", AnySite(), AnySite(), AnySite(), chance.Next(-60, 60)));
        return scenario with { Pantry = scope, Steps = [.. scenario.Steps.Concat(steps).OrderBy(step => step.AtMs)] };

        string AnySite() => scope.Sites[chance.Next(scope.Sites.Length)];
    }

    /// <summary>Adds jars that have other sites or another operator than their shelves.</summary>
    /// <remarks>A shelf is deleted where its jar was moved, since another site may not have heard of the move.</remarks>
    public static Scenario AddOtherGroups(Scenario scenario, int lengthMs)
    {
        var (chance, shelves) = (new Random(unchecked((scenario.Seed * 40_692) - Salt)), scenario.Pantry!.Sites);
        var steps = Enumerable.Range(9, 8).Select(number =>
        {
            var (site, symbol) = (shelves[chance.Next(shelves.Length)], ((string[])["&", "&&", "&~"])[chance.Next(3)]);
            var sites = shelves.Length == 2 ? shelves.AddRange(scenario.Sites.Except(shelves).Take(1))
                : [site, shelves.Remove(site)[chance.Next(shelves.Length - 1)]];
            return new UseJar(chance.Next(lengthMs), $"jar{number}", site, site, site, -1) { Scope = new(sites, symbol) };
        });
        return scenario with { Steps = [.. scenario.Steps.Concat(steps).OrderBy(step => step.AtMs)] };
    }
}
