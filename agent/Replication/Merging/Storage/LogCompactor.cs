using Cheops.Agent.Replication.Model;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>Appends whole records, so that the disk or the keys of the frames before them are not needed.</summary>
/// <remarks>Changes go on meanwhile. Each record's frame replaces whatever the deltas before it have made of that record.</remarks>
internal sealed class LogCompactor(MergeLog log)
{
    /// <summary>How many bytes of outdated frames the log may have for each byte of the records. Fewer would wear the disk more.</summary>
    private const int OutdatedShareMax = 2;

    // The sizes of the log and of the records after the last compaction.
    private (long Log, long Records) _compacted;

    /// <summary>Whether the log has frames of an earlier release. They outlive any key, and would bring a deleted record back.</summary>
    public bool HasUnlockedFrames { get; set; }

    /// <summary>Whether most of the log is outdated, because it has grown or because records have ended.</summary>
    /// <remarks>The log also needs frames beside the records, so one of the two sizes must have changed much since the last time.</remarks>
    public bool IsDue(IEnumerable<RecordStore> stores)
    {
        if (log.Problem is not null || log.Size <= log.Storage.LogSlack) return false;

        var records = SizeOf(stores);
        return log.Size > records + Math.Max(OutdatedShareMax * records, log.Storage.LogSlack)
            && (log.Size > _compacted.Log + (_compacted.Log / 2) || records < _compacted.Records / 2);
    }

    /// <summary>Writes all records again, and lets go of what was before.</summary>
    /// <exception cref="IOException">The log cannot be written.</exception>
    public async Task CompactAsync(Func<IEnumerable<RecordStore>> stores)
    {
        var renewed = log.HasFormerKey ? log.Keys : null;
        if (renewed is not null) await log.LeaveSegmentAsync();

        // A batch of its own marks the new beginning, since the last one may be large.
        stores().FirstOrDefault()?.SaveGroup();
        await log.SyncAsync();
        var (begin, records) = (log.LastBatch, SizeOf(stores()));
        foreach (var store in stores())
        {
            store.SaveGroup();
            store.Transact(() =>
            {
                if (!store.Salvaged.IsEmpty) store.SaveSalvaged(store.Salvaged);
            });
            await SaveAnewAsync(store, static _ => true);
            store.SaveDigest();
        }

        await log.SyncAsync();
        await log.TruncateAsync(begin, renewed);
        (_compacted, HasUnlockedFrames) = ((log.Size, records), false);
    }

    /// <summary>Writes the records again that have changed, and names the keys that are needed from then on.</summary>
    /// <exception cref="IOException">The log cannot be written.</exception>
    public async Task FindNeededKeysAsync(Func<IEnumerable<RecordStore>> stores, NeededKeys needed)
    {
        if (HasUnlockedFrames) await CompactAsync(stores);
        foreach (var store in stores())
        {
            await SaveAnewAsync(store, static slot => slot.HasHistory);
            store.Transact(() =>
            {
                if (store.IsUnsettled) store.SaveDigest();
                if (!store.Salvaged.IsEmpty) needed.AddLasting(store.SalvageKeyName);
                foreach (var slot in store.Slots) needed.AddLasting(slot.KeyName);
            });
        }

        await log.SyncAsync();
    }

    private static long SizeOf(IEnumerable<RecordStore> stores) => stores.Sum(static store => store.Read(() => store.Shelf.Size));

    private async Task SaveAnewAsync(RecordStore store, Func<RecordSlot, bool> filter)
    {
        var (size, synced) = (0L, 0L);
        foreach (var listed in store.Read(() => store.Slots.Where(filter).ToList()))
        {
            store.Transact(() => size += store.SaveAnew(store.Find(listed.Key) ?? listed));
            if (size - synced < Bounds.BodyHeadSizeMax) continue;

            await log.SyncAsync();
            synced = size;
        }
    }
}
