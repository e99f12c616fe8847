namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>Where the log has a batch.</summary>
/// <param name="Pieces">The positions of its pieces.</param>
/// <param name="PieceSize">The clear bytes of each piece but the last.</param>
internal sealed record StoredBatch(long[] Pieces, int PieceSize);

/// <summary>A frame of the log. It holds its bytes until they are durable, and from then on only their place.</summary>
internal sealed class LogFrame
{
    // The bytes or their batch, in one field: readers do not hold the writer's lock.
    private volatile object _source;

    public LogFrame(ReadOnlyMemory<byte> bytes) => (_source, Size) = (bytes, bytes.Length);

    public LogFrame(StoredBatch batch, int offset, int size) => (_source, Offset, Size) = (batch, offset, size);

    public int Size { get; }

    /// <summary>Where it begins in its batch, once it has one.</summary>
    public int Offset { get; private set; }

    /// <summary>Its batch; or null, and its bytes.</summary>
    public (StoredBatch? Batch, ReadOnlyMemory<byte> Bytes) Source =>
        _source is var source && source is StoredBatch batch ? (batch, default) : (null, (ReadOnlyMemory<byte>)source);

    public void NoteStored(StoredBatch batch, int offset)
    {
        Offset = offset;
        _source = batch;
    }
}
