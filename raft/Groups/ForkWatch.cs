using System.Collections.Concurrent;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;

namespace Cheops.Raft.Groups;

/// <summary>Finds the members that have committed other entries than this site at the same indices.</summary>
/// <remarks>
/// A site that was put back to an image of its disk passes for the original. With a member that lags, it is a majority that lacks
/// committed entries. Nothing can prevent that while the third member is down, but its return shows it. Raft tells entries apart by their
/// terms alone, so the two histories must share no new term: see <see cref="TermsToSkip"/>.
/// </remarks>
internal sealed class ForkWatch(GroupSite site, GroupLog log)
{
    // A prime, so that a coarse clock gives every remainder too.
    private const int SkippedTermsMax = 9_973;

    private readonly ConcurrentDictionary<string, Incarnation> _forked = new(StringComparer.Ordinal);

    /// <summary>How many terms a candidate leaves out that does not reach every member. The absent one may have used the next.</summary>
    public long TermsToSkip => site.Time.GetUtcNow().UtcTicks % SkippedTermsMax;

    /// <summary>Whether a member's present data have another history.</summary>
    public bool Has(string member) => _forked.TryGetValue(member, out var data) && data == site.IncarnationOf(member);

    /// <returns>Whether it was not known.</returns>
    public bool Add(string member)
    {
        var isNew = !Has(member);
        _forked[member] = site.IncarnationOf(member);
        return isNew;
    }

    /// <summary>A member is down, and may come back with other data.</summary>
    public void Forget(string member) => _forked.TryRemove(member, out _);

    /// <summary>Whether a member's last entry is committed, and contradicts one that is committed here.</summary>
    public bool IsShownBy(ComparedGroup there) => there.CommitIndex == there.LastIndex && Contradicts(there.LastIndex, there.LastTerm);

    /// <summary>Whether an append contradicts a committed entry. Only the leader of an earlier term may lack one.</summary>
    public bool IsShownBy(in GroupFrame append, IReadOnlyList<LoggedEntry> entries)
    {
        var committed = (int)Math.Clamp(log.CommitIndex - append.B, 0, entries.Count);
        return Contradicts(append.B + committed, committed == 0 ? append.C : entries[committed - 1].Term) && append.A >= log.Term;
    }

    private bool Contradicts(long index, long term) => index > 0 && index <= log.CommitIndex && log.TermOf(index) is { } own && own != term;
}
