namespace Cheops.Proto.Links;

/// <summary>Digests of what two sites would otherwise compare again and again. Each is 0 where the sender gives none.</summary>
/// <param name="Groups">Of the positions of the groups that both sites are in.</param>
/// <param name="Catalog">Of all that the sender has heard of invited sites.</param>
/// <param name="Samples">Of the sender's report of findings. An agent of 0.2.0 gives that of its replicas that changed last.</param>
public sealed record Digests(long Groups, long Catalog, long Samples)
{
    /// <summary>As <see cref="Samples"/>: the sender has nothing to report.</summary>
    public const long Quiet = 1;

    /// <summary>
    /// Of the sender's labels and heads of fleets. It is no part of the numbered status, since it changes with each wave.
    /// </summary>
    public long Fleets { get; init; }

    /// <summary>Of an agent that gives none.</summary>
    public static Digests None { get; } = new(0, 0, 0);

    /// <summary>FNV-1a of some bytes, mixed so that sums of digests differ too. It resists no forger.</summary>
    public static long Of(ReadOnlySpan<byte> bytes)
    {
        unchecked
        {
            var hash = 0xCBF29CE484222325;
            foreach (var one in bytes) hash = (hash ^ one) * 0x100000001B3;
            hash = (hash ^ (hash >> 32)) * 0x9E3779B97F4A7C15;
            return (long)(hash ^ (hash >> 29));
        }
    }
}
