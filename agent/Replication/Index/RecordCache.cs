using Cheops.Agent.Replication.Baselines;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>A value of the table, decoded.</summary>
/// <param name="Key">Its key in the table.</param>
/// <param name="Record">The replicant; null for bytes that are none.</param>
/// <param name="Note">This site's note.</param>
internal sealed record StoredRecord(byte[] Key, ReplicantRecord? Record, ReplicaNote Note);

/// <summary>The records that were used last, so that the steps of one operation decode theirs once. Safe from any thread.</summary>
/// <remarks>An unwritten record is one that the table lacks. It stays until it is replaced or removed.</remarks>
internal sealed class RecordCache
{
    /// <summary>Most records of each sort: written and unwritten.</summary>
    public const int RecordsMax = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], StoredRecord> _unwritten = new(KeyComparer.Instance);

    // Two generations. A record that is not used within one is dropped with it.
    private Dictionary<byte[], StoredRecord> _recent = new(KeyComparer.Instance);
    private Dictionary<byte[], StoredRecord> _older = new(KeyComparer.Instance);

    /// <summary>Counts the changes, so that a reader can tell whether what it has read from the table is still true.</summary>
    public int Version { get; private set; }

    public int UnwrittenCount => _unwritten.Count;

    public StoredRecord[] Unwritten
    {
        get
        {
            lock (_gate) return [.. _unwritten.Values];
        }
    }

    public StoredRecord? Find(ReadOnlySpan<byte> key)
    {
        lock (_gate)
        {
            if (In(_unwritten, key) is { } unwritten) return unwritten;
            if (In(_recent, key) is { } recent) return recent;
            return In(_older, key) is { } older ? Keep(older) : null;
        }
    }

    public StoredRecord? FindUnwritten(ReadOnlySpan<byte> key)
    {
        lock (_gate) return In(_unwritten, key);
    }

    /// <summary>Keeps what was read from the table, unless a record has changed since <paramref name="version"/>.</summary>
    public void Offer(StoredRecord read, int version)
    {
        lock (_gate)
        {
            if (version == Version) Keep(read);
        }
    }

    public void Set(StoredRecord stored, bool isWritten)
    {
        lock (_gate)
        {
            Remove(stored.Key);
            if (isWritten) Keep(stored);
            else _unwritten[stored.Key] = stored;
        }
    }

    public void Remove(byte[] key)
    {
        lock (_gate)
        {
            Version++;
            _unwritten.Remove(key);
            _recent.Remove(key);
            _older.Remove(key);
        }
    }

    /// <summary>Drops the written records that were not used since the last call.</summary>
    public void Age()
    {
        lock (_gate)
        {
            _older.Clear();
            (_recent, _older) = (_older, _recent);
        }
    }

    private static StoredRecord? In(Dictionary<byte[], StoredRecord> records, ReadOnlySpan<byte> key) =>
        records.Count > 0 && records.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var found) ? found : null;

    private StoredRecord Keep(StoredRecord written)
    {
        if (_recent.Count >= RecordsMax / 2) Age();
        return _recent[written.Key] = written;
    }

    private sealed class KeyComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public static KeyComparer Instance { get; } = new();

        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

        public int GetHashCode(ReadOnlySpan<byte> alternate)
        {
            var hash = new HashCode();
            hash.AddBytes(alternate);
            return hash.ToHashCode();
        }

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
}
