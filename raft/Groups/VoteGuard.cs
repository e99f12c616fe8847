using System.Collections.Immutable;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;

namespace Cheops.Raft.Groups;

/// <summary>Keeps a site whose data were put back to a backup from helping to lose entries that it had acknowledged.</summary>
/// <remarks>
/// Raft takes a voter's log for all that the voter has acknowledged. Two rules hold where that is not so.
/// No site votes for a log that ends before an entry that any member has told as committed. Such a log wins no regular election, so the
/// rule costs nothing, and needs no knowledge of who was restored.
/// A site whose data are a copy takes no part until it has heard a member of every majority that it can have been in. Then it takes the
/// newest of their logs for its own when it votes.
/// </remarks>
internal sealed class VoteGuard(GroupSite site, GroupLog log)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _committed = new(StringComparer.Ordinal);

    /// <summary>A member has told how far the group is committed.</summary>
    public void NoteCommitted(string member, long index)
    {
        lock (_gate) _committed[member] = Math.Max(_committed.GetValueOrDefault(member), index);
    }

    /// <summary>What a member has told is of another history (<see cref="ForkWatch"/>), which no vote can save any more.</summary>
    public void Forget(string member)
    {
        lock (_gate) _committed.Remove(member);
    }

    /// <summary>The members that a site with copied data has yet to hear; none when it has heard enough of them.</summary>
    public string[] Awaited(ImmutableArray<string> others)
    {
        if (!site.Copy.IsDoubted) return [];
        string[] unheard = [.. others.Where(site.Copy.Awaits)];

        // With this site, as many as these are no majority.
        return unheard.Length < (others.Length + 1) / 2 ? [] : unheard;
    }

    /// <summary>Whether this site's log has all that the site may have acknowledged.</summary>
    public bool IsWhole(ImmutableArray<string> others) =>
        Awaited(others).Length == 0 && log.Last is var (index, term) && site.Copy.NewestOf(log.Id).IsWithin(index, term);

    /// <summary>Whether this site may ask a question, or answer it.</summary>
    public bool Allows(in GroupFrame question, ImmutableArray<string> others) => question.Kind switch
    {
        // Where this site's own log will do, Raft judges.
        GroupFrameKind.PreVote or GroupFrameKind.Vote => Awaited(others).Length == 0
            && (MayWin(question.B, question.C) || (log.Last is var (index, term) && MayWin(index, term))),

        // The site may have forgotten that it has followed a later leader.
        GroupFrameKind.Append or GroupFrameKind.Snapshot =>
            Awaited(others).Length == 0 && question.A >= site.Copy.NewestOf(log.Id).LastTerm,
        _ => true,
    };

    private bool MayWin(long lastIndex, long lastTerm)
    {
        lock (_gate)
        {
            if (_committed.Values.Any(told => lastIndex < told)) return false;
        }

        return site.Copy.NewestOf(log.Id).IsWithin(lastIndex, lastTerm);
    }
}
