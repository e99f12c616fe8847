namespace Cheops.Agent.Support;

/// <summary>Exponential backoff: each pause is twice the previous one, within bounds.</summary>
internal readonly record struct Backoff(int MinMs, int MaxMs)
{
    /// <summary>A pause that does not grow.</summary>
    public static Backoff Constant(int ms) => new(ms, ms);

    /// <summary>The pause that follows one of <paramref name="previousMs"/>; pass 0 for the first.</summary>
    public int After(int previousMs) => (int)Math.Clamp(2L * previousMs, MinMs, MaxMs);
}
