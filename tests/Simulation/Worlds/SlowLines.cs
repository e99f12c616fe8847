namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The lines of a world whose sites are far apart.</summary>
/// <param name="RoundTripMs">Of an empty line.</param>
/// <param name="KbitPerSecond">Of each direction and lane.</param>
/// <param name="HasNearPair">Whether Site1 and Site2 have a fast line between them.</param>
internal sealed record SlowLines(int RoundTripMs, int KbitPerSecond, bool HasNearPair)
{
    private static readonly int[] Rates = [128, 256, 2_000, 20_000];

    /// <summary>Whether a seed's world has them, where nobody says so. It draws from chance of its own.</summary>
    public static bool AreDrawn(int seed) => new Random(unchecked((seed * 69_621) ^ 0x510)).Next(4) == 0;

    public static SlowLines Of(int seed)
    {
        var chance = new Random(unchecked((seed * 40_692) ^ 0x11E5));
        return new(100 * chance.Next(1, 7), Rates[chance.Next(Rates.Length)], chance.Next(3) == 0);
    }

    public bool IsBetween(string one, string other) => !(HasNearPair && (one, other) is ("Site1", "Site2") or ("Site2", "Site1"));

    /// <summary>How long some bytes take one way.</summary>
    public int MsFor(int bytes) => (RoundTripMs / 2) + (bytes * 8 / KbitPerSecond);
}
