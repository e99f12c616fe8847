namespace Cheops.Raft.Simulated;

/// <summary>How long a message of some bytes takes from one site to another, on an empty line.</summary>
public delegate TimeSpan SimulatedLine(string from, string to, int bytes);

/// <summary>
/// Charges one simulated group the hops of the real protocol. The model orders an entry when the leader has it, and this says when each
/// site may know that. Guarded by the gate of its <see cref="SimulatedGroups"/>.
/// </summary>
internal sealed class SimulatedHops(SimulatedGroups groups, SharedGroup group, SimulatedLine line)
{
    public const int VotersOfCommitOnArrivalMax = 3;

    // Of the last entry. No entry overtakes another.
    private readonly Dictionary<string, TimeSpan> _arrivesAt = [];
    private readonly Dictionary<string, TimeSpan> _knownAt = [];
    private TimeSpan _usedAt;

    /// <summary>How long nobody has used the group.</summary>
    public TimeSpan Unused => Now - _usedAt;

    private TimeSpan Now => groups.Time.GetElapsedTime(0);

    public void Touch() => _usedAt = Now;

    public TimeSpan Way(string from, string to, int bytes = 0) => from == to ? TimeSpan.Zero : line(from, to, bytes);

    /// <summary>How long a site waits for the answers of a majority.</summary>
    public TimeSpan RoundOf(string site) => OfMajority(site, voter => Way(site, voter) + Way(voter, site));

    /// <summary>How long it is until a site may know the last entry as committed.</summary>
    public TimeSpan UntilKnownAt(string site) => _knownAt.GetValueOrDefault(site) - Now;

    /// <summary>The leader sends an entry.</summary>
    public void Append(string leader, int bytes)
    {
        foreach (var voter in group.Voters)
        {
            var delay = Way(leader, voter);
            _arrivesAt[voter] = Later(_arrivesAt.GetValueOrDefault(voter), Now + delay) + Way(leader, voter, bytes) - delay;
        }

        var committedAt = OfMajority(leader, voter => _arrivesAt[voter] + Way(voter, leader));
        foreach (var voter in group.Voters)
        {
            var isOnArrival = voter != leader && group.Voters.Length <= VotersOfCommitOnArrivalMax;
            var knownAt = isOnArrival ? _arrivesAt[voter] : Later(_arrivesAt[voter], committedAt + Way(leader, voter));
            _knownAt[voter] = Later(_knownAt.GetValueOrDefault(voter), knownAt);
        }
    }

    private static TimeSpan Later(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private TimeSpan OfMajority(string site, Func<string, TimeSpan> time) =>
        group.Voters.Where(voter => groups.Reaches(site, voter)).Select(time).Order().Take((group.Voters.Length / 2) + 1).LastOrDefault();
}
