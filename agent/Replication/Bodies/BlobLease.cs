using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Bodies;

/// <summary>
/// Holds the blobs of operations that are not proposed yet, so that another operation with the same body cannot release them. It is
/// disposed of when the group holds the blobs itself, or when no operation needs them.
/// </summary>
internal sealed class BlobLease(BlobStore blobs) : IDisposable
{
    private readonly List<ReadOnlyMemory<byte>> _hashes = [];
    private bool _isComplete;

    /// <summary>Says that the operations' fate is known. Otherwise the blobs stay for a while: a proposal may still commit.</summary>
    public void Complete() => _isComplete = true;

    public ContentWriter Create() => blobs.Create();

    /// <summary>Makes a blob durable, and holds it.</summary>
    /// <exception cref="ContentException">The disk failed.</exception>
    public async Task<(ReadOnlyMemory<byte> Hash, long Size)> StoreAsync(ContentWriter writer, CancellationToken cancellation = default)
    {
        var size = writer.Length;
        var hash = new byte[ContentHash.Size];
        (await blobs.StoreAsync(writer, cancellation)).Write(hash);
        _hashes.Add(hash);
        return (hash, size);
    }

    /// <summary>Opens a blob of this lease.</summary>
    public Task<ContentReader> OpenAsync(ReadOnlyMemory<byte> hash, long size, CancellationToken cancellation) =>
        blobs.OpenAsync(ContentHash.Read(hash.Span), size, [], cancellation);

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var hash in _hashes) blobs.Release(hash, isKept: !_isComplete);
        _hashes.Clear();
    }
}
