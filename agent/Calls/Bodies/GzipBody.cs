using System.Diagnostics.CodeAnalysis;
using System.IO.Compression;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Bodies;

/// <summary>A body with <c>Content-Encoding: gzip</c>, decoded while it is read, in constant memory.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The decoder is disposed of at the end or a failure; a reader may stop before.")]
internal sealed class GzipBody(BodySource body) : BodySource
{
    private readonly Encoded _encoded = new();
    private readonly byte[] _buffer = new byte[16 * 1024];
    private GZipStream? _decoder;
    private bool _ended;

    /// <inheritdoc/>
    public override BodyFraming Framing => BodyFraming.Chunked;

    /// <inheritdoc/>
    public override bool IsComplete => _ended;

    /// <inheritdoc/>
    public override bool IsTouched => body.IsTouched;

    /// <summary>Whether the value of a <c>Content-Encoding</c> header says gzip and nothing else.</summary>
    public static bool IsGzip(string coding) =>
        coding.Equals("gzip", StringComparison.OrdinalIgnoreCase) || coding.Equals("x-gzip", StringComparison.OrdinalIgnoreCase);

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        if (_ended) return default;
        _decoder ??= new GZipStream(_encoded, CompressionMode.Decompress);
        var read = 0;
        try
        {
            // The decoder reads synchronously what has arrived: its own awaits would leave the caller's scheduler.
            while ((read = Decode(_decoder)) == 0 && !(_encoded.Piece = await body.ReadAsync()).IsEmpty)
            {
            }
        }
        catch (InvalidDataException e)
        {
            throw new IOException("the response has Content-Encoding: gzip, but is not valid gzip", e);
        }
        finally
        {
            if (read == 0) await _decoder.DisposeAsync();
        }

        _ended = read == 0;
        return _buffer.AsMemory(0, read);
    }

    private int Decode(GZipStream decoder) => decoder.Read(_buffer);

    private sealed class Encoded : Stream
    {
        public ReadOnlyMemory<byte> Piece { get; set; }

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override int Read(byte[] buffer, int offset, int count)
        {
            count = Math.Min(Piece.Length, count);
            Piece.Span[..count].CopyTo(buffer.AsSpan(offset));
            Piece = Piece[count..];
            return count;
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Flush() => throw new NotSupportedException();
    }
}
