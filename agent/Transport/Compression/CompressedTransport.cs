namespace Cheops.Agent.Transport.Compression;

/// <summary>The first byte of a record (proto/Links/LAYOUT.md).</summary>
internal enum RecordKind : byte
{
    /// <summary>So many bytes follow as they are, unless the stream ends before.</summary>
    Plain,

    /// <summary>One deflated block.</summary>
    Deflated,

    /// <summary>All further bytes follow as they are.</summary>
    Rest,
}

/// <summary>
/// Carries one HTTP exchange between two agents with its bodies compressed. Each end receives exactly the bytes that the other has sent, so
/// no code above it knows of compression.
/// </summary>
internal sealed class CompressedTransport(ByteTransport transport, CompressionBudget budget) : ByteTransport, ILine
{
    /// <summary>Bytes of a record's head: its kind, and three of size.</summary>
    public const int HeadSize = 4;

    private readonly RecordWriter _writer = new(transport, budget);
    private readonly RecordReader _reader = new(transport);

    /// <inheritdoc/>
    public override bool IsQuiet => !_reader.HasUnread && transport.IsQuiet;

    /// <summary>Takes over a channel on which nothing was read or written yet.</summary>
    public static Channel Over(Channel channel, CompressionBudget budget) =>
        new BufferedChannel(new CompressedTransport(((BufferedChannel)channel).Transport, budget));

    /// <summary>Keeps this end of a channel from compressing what it sends.</summary>
    public static void KeepPlain(Channel channel)
    {
        if (channel is BufferedChannel { Transport: CompressedTransport compressed }) compressed._writer.KeepsPlain = true;
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => _reader.ReceiveAsync(buffer);

    /// <inheritdoc/>
    public override ValueTask SendAsync(ReadOnlyMemory<byte> data) => _writer.SendAsync(data);

    /// <inheritdoc/>
    public override ValueTask EndSendAsync() => transport.EndSendAsync();

    /// <inheritdoc/>
    public override bool TryConclude() => transport.TryConclude();

    /// <inheritdoc/>
    public bool NeedsTime(long boundMs, long waitedMs) => transport is ILine line && line.NeedsTime(boundMs, waitedMs);

    /// <inheritdoc/>
    public override void Abort() => transport.Abort();

    /// <inheritdoc/>
    protected override void Dispose(bool disposing) => transport.Dispose();
}
