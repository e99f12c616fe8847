using System.Buffers.Binary;
using System.Security.Cryptography;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>Encodes a group's records for a site that lacks more than the deltas that are kept.</summary>
/// <param name="since">What the site has.</param>
internal sealed class WholeRecords(RecordStore store, VersionVector since)
{
    // Each record as it was at a version of its slot. It is empty if it has no news.
    private readonly Dictionary<RecordSlot, (int Version, ReadOnlyMemory<byte> Bytes)> _encoded = [];

    public VersionVector Since => since;

    /// <summary>What stands for a record without news.</summary>
    public static long HashOf(ReplicantKey key) =>
        BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(new EntryWriter().Put(key).Written.Span));

    /// <summary>Reads the records a few at a time, so that <see cref="WriteTo"/> reads only those that have changed since.</summary>
    /// <exception cref="IOException">The disk has lost one.</exception>
    public async Task PrepareAsync()
    {
        foreach (var slots in store.Read(() => store.Slots.ToList()).Chunk(store.StepRecordsMax))
        {
            await Scheduling.YieldToAll();
            lock (store.Gate)
            {
                foreach (var slot in store.Borrowing(slots)) BytesOf(slot);
            }
        }
    }

    /// <summary>Writes the records that have news, and the hashes of the others. The caller holds the group's lock.</summary>
    public EntryWriter WriteTo(EntryWriter writer)
    {
        var (records, unchanged) = (new List<ReadOnlyMemory<byte>>(), new EntryWriter());
        foreach (var slot in store.Slots.Where(static slot => slot.HasFacts))
        {
            if (BytesOf(slot) is { IsEmpty: false } bytes) records.Add(bytes);
            else unchanged.Number(HashOf(slot.Key));
        }

        writer.Small(records.Count);
        foreach (var record in records) writer.Append(record.Span);
        return writer.Byte(1).Bytes(unchanged.Written.Span);
    }

    // Each delta leaves its site's progress in the record, so a record has news exactly when one of its facts is new.
    private ReadOnlyMemory<byte> BytesOf(RecordSlot slot)
    {
        if (_encoded.TryGetValue(slot, out var known) && known.Version == slot.Version) return known.Bytes;

        var bytes = slot.Record.Facts.All(fact => since.Covers(fact.Dot))
            ? default
            : new EntryWriter(1024).Put(new Delta(slot.Key, [.. slot.Record.Facts], [])).Written;
        _encoded[slot] = (slot.Version, bytes);
        return bytes;
    }
}
