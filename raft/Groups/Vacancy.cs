using Cheops.Raft.Log;

namespace Cheops.Raft.Groups;

/// <summary>The time between two leaders, as one voter sees it: whether it votes at once, and whose election it protects.</summary>
/// <remarks>
/// A candidate has no heartbeats that keep others from standing. So a voter backs the one that it has voted for, or that the leader has
/// named, and refuses the others' pre-votes meanwhile. Safety depends on none of this.
/// </remarks>
internal sealed class Vacancy(GroupSite site, GroupMembers members, GroupNode node, GroupLog log)
{
    private volatile Opening? _opening;

    private sealed record Opening(long Term, string? Leader, string? Successor, long At);

    /// <summary>How long a vacancy lasts.</summary>
    public TimeSpan Time => (site.Options.ElectionTimeMin / 4) + (6 * members.Delay);

    /// <summary>Whether the leader has just gone or is handing over, so that a candidate gets this site's vote at once.</summary>
    public bool IsOpen => Current is not null;

    /// <summary>The member whose election is under way, perhaps this site; null for none.</summary>
    public string? Candidate =>
        (HasJustVoted ? log.VotedFor : Current?.Successor) is { } one && (site.IsHere(one) || members.IsReachable(one)) ? one : null;

    // A leader that is heard ends the vacancy, also within its term.
    private Opening? Current => _opening is { } opening && opening.Term == log.Term && site.Time.GetElapsedTime(opening.At) < Time
        && (node.Current?.Leader ?? opening.Leader) == opening.Leader ? opening : null;

    // The first entry of the term shows that its election is over.
    private bool HasJustVoted => log.Last.Term < log.Term && node.HasJustVoted;

    /// <summary>The leader has gone, or hands over.</summary>
    /// <param name="successor">The member that it has named; null for none.</param>
    public void Open(string? successor = null) => _opening = new(log.Term, node.Current?.Leader, successor, site.Time.GetTimestamp());

    /// <summary>Whether another member's election is under way than this one's.</summary>
    public bool IsForOtherThan(string member) => Candidate is { } candidate && candidate != member;
}
