using System.Text;
using Cheops.Proto.Links;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>What an element of a list, or an event, shows of a replica.</summary>
/// <param name="Digest">Changes with what it shows; <see cref="AsBaseline"/> when that is all of the baseline.</param>
/// <param name="ShowsChanges">Whether a change of any watched field would change the digest.</param>
/// <param name="Operation">Changes with each operation on the replica; 0 where the agent's own writes are known otherwise.</param>
internal readonly record struct Shown(long Digest, bool ShowsChanges, int Operation = 0)
{
    public const long AsBaseline = 0;
}

/// <summary>What a list or an event gives reason for.</summary>
internal enum Sign
{
    None,

    /// <summary>Nothing is known to compare it with.</summary>
    Doubt,

    /// <summary>The replica is shown otherwise than before, or is not shown any more.</summary>
    Change,
}

/// <summary>Counts the replicas that all collections of an agent remember.</summary>
internal sealed class ShownCount
{
    /// <summary>Each takes about 44 bytes. The lists of further ones are compared with their baselines alone.</summary>
    private const int Max = 131_072;

    private int _count;

    public bool TryAdd()
    {
        if (Interlocked.Increment(ref _count) <= Max) return true;
        Remove(1);
        return false;
    }

    public void Remove(int count) => Interlocked.Add(ref _count, -count);
}

/// <summary>What was last shown of each replica of one collection, as a digest under the hash of its id.</summary>
internal sealed class ShownReplicas(ShownCount count)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, Entry> _entries = [];
    private int _list;
    private int _endedList;
    private int _census;
    private bool _hasNews;
    private bool _isClosed;

    private record struct Entry(long Digest, int Operation, int List, ushort Census, bool ShowsChanges, bool IsAbsent);

    public Sign Note(string id, Shown shown)
    {
        var hash = HashOf(id);
        lock (_gate)
        {
            var isKnown = _entries.TryGetValue(hash, out var last) && !last.IsAbsent;
            var isKept = TrySet(hash, new(shown.Digest, shown.Operation, _list, (ushort)_census, shown.ShowsChanges, IsAbsent: false));
            _hasNews |= isKept && (!isKnown || last.ShowsChanges != shown.ShowsChanges);
            if (isKnown && last.Operation == shown.Operation) return last.Digest == shown.Digest ? Sign.None : Sign.Change;
            return shown.Digest == Shown.AsBaseline || (isKnown && last.Digest == shown.Digest) ? Sign.None : Sign.Doubt;
        }
    }

    /// <summary>Notes a deletion. False when nothing was remembered of it.</summary>
    public bool NoteAbsent(string id)
    {
        var hash = HashOf(id);
        lock (_gate) return _entries.TryGetValue(hash, out var last) && !last.IsAbsent && TrySet(hash, last with { IsAbsent = true });
    }

    /// <returns>The number of the list.</returns>
    public int BeginList()
    {
        lock (_gate) return ++_list;
    }

    /// <summary>Notes that a list was read to its end.</summary>
    /// <param name="list">Its number.</param>
    /// <param name="replicas">The replicas that the collection had at the last census.</param>
    /// <param name="vanished">The replicas that an earlier list has shown, and this one has not.</param>
    /// <returns>Whether a census would find something new.</returns>
    public bool EndList(int list, int replicas, out int vanished)
    {
        lock (_gate)
        {
            _endedList = Math.Max(_endedList, list);
            vanished = 0;
            foreach (var entry in _entries.Values) vanished += !entry.IsAbsent && entry.List < list ? 1 : 0;
            var hasNews = _hasNews || vanished > 0 || _entries.Count < replicas;
            _hasNews = false;
            return hasNews;
        }
    }

    public void BeginCensus()
    {
        lock (_gate) _census++;
    }

    /// <summary>Counts a replica in a census, and tells once that the last list has lacked it.</summary>
    /// <param name="id">Its id here.</param>
    /// <param name="isDue">Whether it is older than that list.</param>
    /// <param name="showsChanges">Whether the next list is expected to show a change of it.</param>
    public Sign Count(string id, bool isDue, out bool showsChanges)
    {
        var hash = HashOf(id);
        lock (_gate)
        {
            if (!_entries.TryGetValue(hash, out var entry))
            {
                showsChanges = !isDue;
                return isDue && TrySet(hash, new() { Census = (ushort)_census, IsAbsent = true }) ? Sign.Doubt : Sign.None;
            }

            var hasVanished = !entry.IsAbsent && entry.List < _endedList;
            _entries[hash] = entry = entry with { Census = (ushort)_census, IsAbsent = entry.IsAbsent || hasVanished };
            showsChanges = entry is { ShowsChanges: true, IsAbsent: false };
            return hasVanished ? Sign.Change : Sign.None;
        }
    }

    /// <summary>Forgets what two censuses have not counted. A new replica's event may come before its record.</summary>
    public void EndCensus()
    {
        lock (_gate)
        {
            var before = _entries.Count;
            foreach (var (hash, entry) in _entries)
            {
                if (unchecked((ushort)(_census - entry.Census)) > 1) _entries.Remove(hash);
            }

            count.Remove(before - _entries.Count);
            if (_entries.Count < _entries.Capacity / 4) _entries.TrimExcess();
        }
    }

    /// <summary>Forgets all, for good. A list or a watch may still be running.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            count.Remove(_entries.Count);
            _entries.Clear();
        }
    }

    private static long HashOf(string id) => Digests.Of(Encoding.UTF8.GetBytes(id));

    private bool TrySet(long hash, Entry entry)
    {
        if (!_entries.ContainsKey(hash) && (_isClosed || !count.TryAdd())) return false;
        _entries[hash] = entry;
        return true;
    }
}
