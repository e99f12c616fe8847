using System.Buffers;
using Cheops.Store.Table;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Counting;

/// <summary>A table that counts its puts, and the bytes that its twin allocates for them, which the real table does not.</summary>
internal sealed class CountedTable : IReplicantTable
{
    private readonly MemoryReplicantTable _table = new();

    public int Puts { get; private set; }

    public long OwnBytes { get; private set; }

    public ReadOnlyMemory<byte> Mark => _table.Mark;

    public string? Damage => _table.Damage;

    public long Count => _table.Count;

    public long DiskBytes => _table.DiskBytes;

    public bool MayHold(ReadOnlySpan<byte> key)
    {
        OwnBytes -= GC.GetAllocatedBytesForCurrentThread();
        var mayHold = _table.MayHold(key);
        OwnBytes += GC.GetAllocatedBytesForCurrentThread();
        return mayHold;
    }

    public bool TryGet(ReadOnlySpan<byte> key, IBufferWriter<byte> value) => _table.TryGet(key, value);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        (Puts, OwnBytes) = (Puts + 1, OwnBytes - GC.GetAllocatedBytesForCurrentThread());
        _table.Put(key, value);
        OwnBytes += GC.GetAllocatedBytesForCurrentThread();
    }

    public void Remove(ReadOnlySpan<byte> key) => _table.Remove(key);

    public void Visit(ReadOnlySpan<byte> prefix, TableVisitor visitor) => _table.Visit(prefix, visitor);

    public ValueTask CheckpointAsync(ReadOnlyMemory<byte> mark, CancellationToken cancellation = default) =>
        _table.CheckpointAsync(mark, cancellation);

    public ValueTask DisposeAsync() => _table.DisposeAsync();
}
