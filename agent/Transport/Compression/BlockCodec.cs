using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using Cheops.Agent.Support;

namespace Cheops.Agent.Transport.Compression;

/// <summary>Deflates, or inflates, the blocks of one body. A block may refer to the last bytes of the blocks before it.</summary>
/// <remarks>
/// Only these bytes are kept between blocks: a deflater has some 300 kB, too much for each of thousands of watches. The framework has no
/// preset dictionaries, so a new codec is fed with them first.
/// </remarks>
internal sealed class BlockCodec
{
    /// <summary>Bytes of a body's earlier blocks that a compressed block may refer to. Part of the format.</summary>
    private const int CompressionHistorySize = 16 * 1024;

    // The head of a stored block (RFC 1951 3.2.4).
    private const int StoredHeadSize = 5;

    /// <summary>
    /// After how many deflaters the native heap is trimmed. Their memory is allocated with an alignment, for which glibc 2.36 often does
    /// not reuse the last one's: a long transfer would leave some 15 MiB of free pages.
    /// </summary>
    private const int DeflatersPerTrim = 8;

    private static readonly ZLibCompressionOptions Quick = new() { CompressionLevel = 2 };
    private static readonly ZLibCompressionOptions Thorough = new() { CompressionLevel = 6 };

    private static int DeflaterCount;

    private byte[] _history = [];

    /// <summary>The most bytes that a block of some size deflates to: nine bits a byte, and the codec's heads.</summary>
    public static int DeflatedSizeMax(int size) => size + (size / 8) + 64;

    /// <returns>The number of bytes written to <paramref name="output"/>.</returns>
    public int Deflate(ReadOnlySpan<byte> block, Span<byte> output, bool isQuick)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(DeflatedSizeMax(_history.Length) + DeflatedSizeMax(block.Length));
        using var sink = new MemoryStream(buffer);
        using (var deflater = new DeflateStream(sink, isQuick ? Quick : Thorough, leaveOpen: true))
        {
            // A flush ends at a byte's border, so the output up to there can be left out.
            deflater.Write(_history);
            deflater.Flush();
            sink.Position = 0;
            deflater.Write(block);
        }

        if (Interlocked.Increment(ref DeflaterCount) % DeflatersPerTrim == 0) Posix.TrimHeap();
        var size = (int)sink.Position;
        buffer.AsSpan(0, size).CopyTo(output);
        ArrayPool<byte>.Shared.Return(buffer);
        Remember(block);
        return size;
    }

    /// <summary>Fills <paramref name="block"/>, and never inflates more than one byte beyond it.</summary>
    /// <exception cref="IOException">The bytes are malformed, or inflate to another size.</exception>
    public void Inflate(ReadOnlySpan<byte> deflated, Span<byte> block)
    {
        var start = StoredHeadSize + _history.Length;
        var buffer = ArrayPool<byte>.Shared.Rent(start + deflated.Length);
        try
        {
            buffer[0] = 0;
            BinaryPrimitives.WriteInt32LittleEndian(buffer.AsSpan(1), _history.Length | (~_history.Length << 16));
            _history.CopyTo(buffer, StoredHeadSize);
            deflated.CopyTo(buffer.AsSpan(start));
            using var source = new MemoryStream(buffer, 0, start + deflated.Length);
            using var inflater = new DeflateStream(source, CompressionMode.Decompress);
            inflater.ReadExactly(_history);
            inflater.ReadExactly(block);
            if (inflater.ReadByte() >= 0) throw new IOException("a compressed block is longer than it says");
            Remember(block);
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException)
        {
            throw new IOException("a compressed block is malformed", e);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private void Remember(ReadOnlySpan<byte> block)
    {
        var size = Math.Min(_history.Length + block.Length, CompressionHistorySize);
        var kept = Math.Max(size - block.Length, 0);
        var history = size == _history.Length ? _history : new byte[size];
        _history.AsSpan(_history.Length - kept).CopyTo(history);
        block[^(size - kept)..].CopyTo(history.AsSpan(kept));
        _history = history;
    }
}
