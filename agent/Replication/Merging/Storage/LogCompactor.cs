using Cheops.Agent.Replication.Model;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>Appends whole records, so that the disk or the keys of the frames before them are not needed.</summary>
/// <remarks>Changes go on meanwhile. Each record's frame replaces whatever the deltas before it have made of that record.</remarks>
internal sealed class LogCompactor(MergeLog log)
{
    private long _liveSize;

    /// <summary>Whether the log is more than twice as large as the records.</summary>
    public bool IsDue => log.Problem is null && log.Size > _liveSize + Math.Max(_liveSize, log.Storage.LogSlack);

    /// <summary>Whether the log has frames of an earlier release. They outlive any key, and would bring a deleted record back.</summary>
    public bool HasUnlockedFrames { get; set; }

    /// <summary>Writes all records again, and lets go of what was before.</summary>
    /// <exception cref="IOException">The log cannot be written.</exception>
    public async Task CompactAsync(Func<IEnumerable<RecordStore>> stores)
    {
        var renewed = log.HasFormerKey ? log.Keys : null;
        if (renewed is not null) await log.LeaveSegmentAsync();

        // A batch of its own marks the new beginning, since the last one may be large.
        stores().FirstOrDefault()?.SaveGroup();
        await log.SyncAsync();
        var (begin, size) = (log.LastBatch, 0L);
        foreach (var store in stores())
        {
            store.SaveGroup();
            store.Transact(() =>
            {
                if (!store.Salvaged.IsEmpty) store.SaveSalvaged(store.Salvaged);
            });
            size += await SaveAnewAsync(store, static _ => true);
            store.SaveDigest();
        }

        await log.SyncAsync();
        await log.TruncateAsync(begin, renewed);
        (_liveSize, HasUnlockedFrames) = (size, false);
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

    private async Task<long> SaveAnewAsync(RecordStore store, Func<RecordSlot, bool> filter)
    {
        var (size, synced) = (0L, 0L);
        foreach (var listed in store.Read(() => store.Slots.Where(filter).ToList()))
        {
            store.Transact(() => size += store.SaveAnew(store.Find(listed.Key) ?? listed));
            if (size - synced < Bounds.BodyHeadSizeMax) continue;

            await log.SyncAsync();
            synced = size;
        }

        return size;
    }
}
