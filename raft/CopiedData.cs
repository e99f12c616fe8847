using Cheops.Proto.Operations;
using Cheops.Raft.Protocol;

namespace Cheops.Raft;

/// <summary>
/// What a site has heard since it started with a copy of its data. A copy may be a backup, which lacks entries that the site has
/// acknowledged. Each of these is at one of the other members too, so their logs bound what the site may have lost.
/// </summary>
/// <param name="isCopy">Whether the data are a copy. Nothing is noted otherwise.</param>
internal sealed class CopiedData(bool isCopy)
{
    private readonly Lock _gate = new();
    private readonly HashSet<string> _heard = new(StringComparer.Ordinal);
    private readonly Dictionary<GroupId, ComparedGroup> _newest = [];
    private volatile bool _isDoubted = isCopy;

    /// <summary>Whether some group may still lack what this site has acknowledged.</summary>
    public bool IsDoubted => _isDoubted;

    /// <summary>Whether any site has told of all groups that it shares with this one.</summary>
    public bool HasHeardAny
    {
        get
        {
            lock (_gate) return _heard.Count > 0;
        }
    }

    /// <summary>Whether a site has yet to tell of its groups.</summary>
    public bool Awaits(string site)
    {
        if (!_isDoubted) return false;
        lock (_gate) return !_heard.Contains(site);
    }

    /// <summary>Notes how a group stands at a site. Only its first telling counts: later entries were not acknowledged here.</summary>
    /// <returns>Whether it counts.</returns>
    public bool Note(string site, ComparedGroup there)
    {
        if (!Awaits(site)) return false;
        lock (_gate)
        {
            if (!_newest.TryGetValue(there.Group, out var known) || !there.IsWithin(known.LastIndex, known.LastTerm))
                _newest[there.Group] = there;
        }

        return true;
    }

    /// <summary>A site has told of all its groups.</summary>
    public void NoteHeard(string site)
    {
        if (!_isDoubted) return;
        lock (_gate) _heard.Add(site);
    }

    /// <summary>The newest log of a group that was told; an empty one when none was, or nothing is doubted.</summary>
    public ComparedGroup NewestOf(GroupId group)
    {
        if (!_isDoubted) return default;
        lock (_gate) return _newest.GetValueOrDefault(group);
    }

    /// <summary>Every group has all that this site may have acknowledged.</summary>
    public void EndDoubt()
    {
        _isDoubted = false;
        lock (_gate) _newest.Clear();
    }
}
