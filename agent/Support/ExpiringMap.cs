using System.Diagnostics.CodeAnalysis;

namespace Cheops.Agent.Support;

/// <summary>A bounded, thread-safe map whose entries expire a fixed time after they were last set.</summary>
/// <remarks>With a lifetime of <see cref="TimeSpan.MaxValue"/>, an entry lives until it is evicted.</remarks>
internal sealed class ExpiringMap<TKey, TValue>(int capacity, TimeSpan lifetime, TimeProvider time)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _oldestFirst = [];

    private readonly record struct Entry(TKey Key, TValue Value, long SetAt);

    /// <summary>False only when the map is empty. Takes no lock, and may count expired entries.</summary>
    public bool MayHaveAny => _oldestFirst.Count > 0;

    /// <summary>Finds an entry that has not expired.</summary>
    public bool TryGet(TKey key, [MaybeNullWhen(false)] out TValue value)
    {
        lock (_gate)
        {
            DropExpired();
            var isFound = _entries.TryGetValue(key, out var node);
            value = isFound ? node!.Value.Value : default;
            return isFound;
        }
    }

    /// <summary>The value of a key; the default value when there is none.</summary>
    public TValue? Find(TKey key) => TryGet(key, out var value) ? value : default;

    /// <summary>Sets an entry. A full map evicts its oldest entry.</summary>
    public void Set(TKey key, TValue value)
    {
        lock (_gate)
        {
            if (!TrySet(key, value) && Remove(_oldestFirst.First!.Value.Key)) TrySet(key, value);
        }
    }

    /// <summary>Sets an entry, unless the key is new and the map is full.</summary>
    public bool TrySet(TKey key, TValue value)
    {
        lock (_gate)
        {
            Remove(key);
            if (IsFull) return false;
            _entries[key] = _oldestFirst.AddLast(new Entry(key, value, time.GetTimestamp()));
            return true;
        }
    }

    /// <summary>Whether a new key would be refused, or would evict another.</summary>
    public bool IsFull
    {
        get
        {
            lock (_gate)
            {
                DropExpired();
                return _entries.Count >= capacity;
            }
        }
    }

    /// <summary>Removes an entry; false when there was none.</summary>
    public bool Remove(TKey key)
    {
        lock (_gate)
        {
            if (!_entries.Remove(key, out var node)) return false;
            _oldestFirst.Remove(node);
            return true;
        }
    }

    /// <summary>A copy of the entries, oldest first.</summary>
    public (TKey Key, TValue Value)[] ToArray()
    {
        lock (_gate)
        {
            DropExpired();
            return [.. _oldestFirst.Select(entry => (entry.Key, entry.Value))];
        }
    }

    private void DropExpired()
    {
        while (_oldestFirst.First is { Value: var oldest } && time.GetElapsedTime(oldest.SetAt) >= lifetime) Remove(oldest.Key);
    }
}
