using System.Collections.Immutable;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The client of an offer sends a request, once it has the response to the one before.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Number">Makes the deed's name.</param>
/// <param name="Offer">The offer.</param>
/// <param name="Act">What it does, if the offer exists. Otherwise it makes the offer.</param>
/// <param name="Vendor">The number of the vendor that it names.</param>
/// <param name="IsStale">Whether it names an outdated revision.</param>
internal sealed record AskOfOffer(int AtMs, int Number, string Offer, OfferAct Act, int Vendor, bool IsStale) : Step(AtMs);

/// <summary>
/// What is drawn for worlds with the <see cref="Markets"/>, whose sites issue revisions and numbers of their own. It has chance of its own,
/// so that other worlds stay what they were.
/// </summary>
internal static class Trading
{
    private const int Salt = 0x0FFE_2024;

    /// <summary>Whether a seed's world is one of those, where nobody says so.</summary>
    public static bool AreDrawn(int seed) => new Random(unchecked((seed * 48_271) ^ Salt)).Next(3) == 0;

    /// <summary>Adds them.</summary>
    public static Scenario Add(Scenario scenario, int lengthMs)
    {
        var chance = new Random(unchecked((scenario.Seed * 48_271) + Salt));
        var offers = ImmutableSortedDictionary.CreateBuilder<string, ImmutableArray<string>>(StringComparer.Ordinal);
        var steps = new List<Step>();
        for (var left = chance.Next(3, 6); left > 0; left--)
        {
            var (offer, sites) = ($"offer{left}", scenario.Sites.ToArray());
            chance.Shuffle(sites);
            offers.Add(offer, [.. sites.Take(chance.Next(2, Math.Min(4, sites.Length) + 1))]);
            var at = chance.Next(lengthMs / 3);
            for (var acts = chance.Next(3, 9); acts > 0; acts--, at += chance.Next(3) == 0 ? chance.Next(lengthMs / 4) : chance.Next(1_500))
            {
                var (act, vendor) = (chance.Next(5) == 0 ? OfferAct.Remove : OfferAct.Change, Math.Max(1, chance.Next(-3, 4)));
                steps.Add(new AskOfOffer(at, steps.Count + 1, offer, act, vendor, IsStale: chance.Next(4) == 0));
            }
        }

        return scenario with { Offers = offers.ToImmutable(), Steps = [.. scenario.Steps.Concat(steps).OrderBy(step => step.AtMs)] };
    }
}
