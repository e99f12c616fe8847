using Cheops.Proto;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>Keeps the log at twice the size of the records at most: it writes them all again, and lets go of what was before.</summary>
/// <remarks>Changes go on meanwhile. Each record's frame replaces whatever the deltas before it have made of that record.</remarks>
internal sealed class LogCompactor(MergeLog log)
{
    private long _liveSize;

    public bool IsDue => log.Problem is null && log.Size > _liveSize + Math.Max(_liveSize, log.Storage.LogSlack);

    /// <exception cref="IOException">The log cannot be written.</exception>
    public async Task CompactAsync(Func<IEnumerable<RecordStore>> stores)
    {
        // A batch of its own marks the new beginning, since the last one may be large.
        stores().FirstOrDefault()?.SaveGroup();
        await log.SyncAsync();
        var (begin, size, synced) = (log.LastBatch, 0L, 0L);
        foreach (var store in stores())
        {
            List<RecordSlot> slots = [];
            store.Transact(() =>
            {
                store.SaveGroup();
                slots.AddRange(store.Slots);
            });
            foreach (var listed in slots)
            {
                store.Transact(() =>
                {
                    var slot = store.Find(listed.Key) ?? listed;
                    size += store.SaveRecord(slot, isChanged: false);
                    if (slot.Intent is not null || slot.Begun is not null) store.SaveUnderWay(slot, slot.Intent, slot.Begun);
                });
                if (size - synced < Bounds.BodyHeadSizeMax) continue;

                await log.SyncAsync();
                synced = size;
            }
        }

        await log.SyncAsync();
        await log.TruncateAsync(begin);
        _liveSize = size;
    }
}
