using System.Buffers;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// The last records of replicants whose replicas a narrowing or a handover has made this site's own. Where a service chooses ids,
/// nothing else would find such a resource when the site is added again, and the site would get a second one.
/// </summary>
internal sealed class KeptReplicas(string site, IReplicantTable table)
{
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Add(ReplicantRecord record)
    {
        if (record.LocalIds.ContainsKey(site)) table.Put(IndexKeys.Hashed('K', record.Key), record.Encode().Span);
    }

    /// <summary>Replaces each record for which a function gives another. It scans the whole table.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Rewrite(Func<ReplicantRecord, ReplicantRecord?> rewrite)
    {
        var changed = new List<ReplicantRecord>();
        table.Visit("K"u8, (_, value) =>
        {
            if (ReplicantRecord.Decode(value.ToArray()) is { } record && rewrite(record) is { } other) changed.Add(other);
            return true;
        });
        changed.ForEach(Add);
    }

    public ReplicantRecord? Find(ReplicantKey key)
    {
        var (tableKey, value) = (IndexKeys.Hashed('K', key), new ArrayBufferWriter<byte>());
        return table.MayHold(tableKey) && table.TryGet(tableKey, value) ? ReplicantRecord.Decode(value.WrittenMemory) : null;
    }
}
