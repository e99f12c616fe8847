using System.Buffers;
using Cheops.Store.Table;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>A table whose checkpoints need the site's disk.</summary>
internal sealed class SyncedTable(MemoryReplicantTable inner, DiskCondition disk) : IReplicantTable
{
    public ReadOnlyMemory<byte> Mark => inner.Mark;

    public string? Damage => inner.Damage;

    public long Count => inner.Count;

    public long DiskBytes => inner.DiskBytes;

    public bool MayHold(ReadOnlySpan<byte> key) => inner.MayHold(key);

    public bool TryGet(ReadOnlySpan<byte> key, IBufferWriter<byte> value) => inner.TryGet(key, value);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => inner.Put(key, value);

    public void Remove(ReadOnlySpan<byte> key) => inner.Remove(key);

    public void Visit(ReadOnlySpan<byte> prefix, TableVisitor visitor) => inner.Visit(prefix, visitor);

    public async ValueTask CheckpointAsync(ReadOnlyMemory<byte> mark, CancellationToken cancellation = default)
    {
        if (!await disk.SyncAsync()) inner.Fail();
        await inner.CheckpointAsync(mark, cancellation);
    }

    public ValueTask DisposeAsync() => inner.DisposeAsync();
}
