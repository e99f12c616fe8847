using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>A replicant, and how far it lies from the start of a round.</summary>
internal sealed record SweepPlace(ulong Distance, ReplicantKey Key);

/// <summary>Gives a service's replicants a circular order, by the hashes of their keys, and stores the sweep's position in it.</summary>
/// <remarks>The table has no order, and cannot resume a visit. So one scan finds the next replicants, however many there are.</remarks>
internal sealed class SweepOrder(IReplicantTable table, ReplicantStore store)
{
    /// <summary>Scans the table for the next replicants of a round.</summary>
    /// <param name="service">The service.</param>
    /// <param name="start">The position at which the round has begun.</param>
    /// <param name="from">The least distance from there.</param>
    /// <param name="countMax">Most replicants.</param>
    /// <param name="scanned">The records of all services that were read for it.</param>
    public List<SweepPlace> Next(string service, ulong start, ulong from, int countMax, out int scanned)
    {
        var (prefix, count) = (Encoding.UTF8.GetBytes($"{service}\0"), 0);
        var nearest = new PriorityQueue<byte[], ulong>();
        store.VisitValues((key, _) =>
        {
            count++;
            var name = key[(1 + GroupId.Size)..];
            var distance = unchecked((ulong)Digests.Of(name) - start);
            if (distance < from || !name.StartsWith(prefix)) return true;
            if (nearest.Count < countMax) nearest.Enqueue(name.ToArray(), ~distance);
            else if (nearest.TryPeek(out var _, out var farthest) && distance < ~farthest)
                nearest.EnqueueDequeue(name.ToArray(), ~distance);
            return true;
        });

        var places = new List<SweepPlace>();
        while (nearest.TryDequeue(out var name, out var inverted))
        {
            if (Encoding.UTF8.GetString(name).Split('\0') is [_, var collection, var metaId, ""])
                places.Add(new(~inverted, new(service, collection, metaId)));
        }

        places.Reverse();
        scanned = count;
        return places;
    }

    public ulong PositionOf(string service)
    {
        var (key, value) = (IndexKeys.Sweep(service), new ArrayBufferWriter<byte>(sizeof(ulong)));
        return table.MayHold(key) && table.TryGet(key, value) && value.WrittenCount == sizeof(ulong)
            ? BinaryPrimitives.ReadUInt64LittleEndian(value.WrittenSpan)
            : 0;
    }

    /// <summary>The next checkpoint makes it durable.</summary>
    /// <exception cref="TableException">The table cannot be written.</exception>
    public void Save(string service, ulong position)
    {
        Span<byte> value = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(value, position);
        table.Put(IndexKeys.Sweep(service), value);
        Changes++;
    }

    /// <summary>Counts the positions that were stored.</summary>
    public int Changes { get; private set; }
}
