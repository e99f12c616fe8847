namespace Cheops.Store.Log.Segments;

/// <summary>Segments of which nothing is written, made or removed: for a reader who must not repair what it finds.</summary>
/// <param name="files">The segments; closed with these.</param>
public sealed class UnchangedSegmentFiles(ISegmentFiles files) : ISegmentFiles
{
    /// <inheritdoc/>
    public long Room => long.MaxValue / 2;

    /// <inheritdoc/>
    public IReadOnlyList<int> List() => files.List();

    /// <inheritdoc/>
    public void Read(int segment, long offset, Span<byte> bytes) => files.Read(segment, offset, bytes);

    /// <inheritdoc/>
    public void ReadSlot(int slot, Span<byte> bytes) => files.ReadSlot(slot, bytes);

    /// <inheritdoc/>
    public void Reserve(int segment)
    {
    }

    /// <inheritdoc/>
    public void Write(int segment, long offset, ReadOnlySpan<byte> bytes)
    {
    }

    /// <inheritdoc/>
    public void WriteSlot(int slot, ReadOnlySpan<byte> bytes)
    {
    }

    /// <inheritdoc/>
    public void Sync()
    {
    }

    /// <inheritdoc/>
    public void Remove(int segment)
    {
    }

    /// <inheritdoc/>
    public void Dispose() => files.Dispose();
}
