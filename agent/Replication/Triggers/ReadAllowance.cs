namespace Cheops.Agent.Replication.Triggers;

/// <summary>The reads that one round of lists may cause. A list that shows all replicas in a new way must not have them all read.</summary>
/// <remarks>What is beyond it is left to the sweep, which hurries after a finding.</remarks>
internal sealed class ReadAllowance(int changes, int doubts)
{
    private const int Least = 60;

    private int _changes = changes;
    private int _doubts = doubts;

    /// <summary>That of a service's periodic lists.</summary>
    public static ReadAllowance For(int replicas) => new(Math.Max(Least, replicas / 20), Least);

    /// <summary>That of a list that stands for the events which a watch has missed.</summary>
    public static ReadAllowance Unlimited() => new(int.MaxValue, int.MaxValue);

    public bool TryTake(Sign sign) => sign switch
    {
        Sign.Change => _changes-- > 0,
        Sign.Doubt => _doubts-- > 0,
        _ => false,
    };
}
