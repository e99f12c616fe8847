namespace Cheops.Raft.Groups;

/// <summary>Until when something is tried.</summary>
/// <param name="Time">The clock.</param>
/// <param name="Bound">How long from now on.</param>
internal readonly record struct Deadline(TimeProvider Time, TimeSpan Bound)
{
    // A wait for less ends at once, so a loop of such waits would spin.
    private static readonly TimeSpan LeftMin = TimeSpan.FromMilliseconds(1);

    private readonly long _begun = Time.GetTimestamp();

    /// <summary>What is left of the time; at least a millisecond.</summary>
    public TimeSpan Left => Bound - Time.GetElapsedTime(_begun) is var left && left > LeftMin ? left : LeftMin;

    /// <summary>Whether it has passed.</summary>
    public bool IsPast => Time.GetElapsedTime(_begun) >= Bound;
}
