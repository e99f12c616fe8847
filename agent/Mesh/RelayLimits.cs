using System.Globalization;
using Cheops.Proto;

namespace Cheops.Agent.Mesh;

/// <summary>How much a site relays for others, at most.</summary>
/// <remarks>More links than a rate can serve in time are refused.</remarks>
/// <param name="MegabytesPerSecond">Of all together, in both directions.</param>
/// <param name="Links">How many links at once.</param>
public sealed record RelayLimits(int MegabytesPerSecond, int Links)
{
    /// <summary>What a site relays when nothing else is said.</summary>
    public static RelayLimits Default { get; } = new(25, 64);

    /// <summary>How many links may share a megabyte a second: with more, their heartbeats could wait too long for their turn.</summary>
    public const int LinksForMegabyte = 16;

    /// <summary>Reads them, such as <c>25MB/s,64</c>; null when they are none.</summary>
    public static RelayLimits? Read(string text)
    {
        return text.Split("MB/s,") is [var rate, var links]
            && int.TryParse(rate, NumberStyles.None, CultureInfo.InvariantCulture, out var megabytes)
            && int.TryParse(links, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            && megabytes > 0 && count is > 0 and <= Bounds.RelayLinksMax && count <= megabytes * (long)LinksForMegabyte
            ? new RelayLimits(megabytes, count)
            : null;
    }

    /// <summary>As they are written.</summary>
    public override string ToString() => $"{MegabytesPerSecond}MB/s,{Links}";
}
