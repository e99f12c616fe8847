using System.Diagnostics.CodeAnalysis;
using System.IO.Compression;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Bodies;

/// <summary>A body with <c>Content-Encoding: gzip</c>, decoded while it is read, in constant memory.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The decoder is disposed of at the end or a failure; a reader may stop before.")]
internal sealed class GzipBody(BodySource body) : BodySource
{
    private readonly GZipStream _decoder = new(new Encoded(body), CompressionMode.Decompress);
    private readonly byte[] _buffer = new byte[16 * 1024];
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
        var read = 0;
        try
        {
            read = await _decoder.ReadAsync(_buffer);
        }
        catch (InvalidDataException e)
        {
            throw new IOException("the response is not in gzip, as its Content-Encoding says", e);
        }
        finally
        {
            if (read == 0) await _decoder.DisposeAsync();
        }

        if (read > 0) return _buffer.AsMemory(0, read);
        _ended = true;
        while (!body.IsComplete && !(await body.ReadAsync()).IsEmpty)
        {
            // Bytes after the compressed data say nothing, and must not stay on the connection.
        }

        return default;
    }

    private sealed class Encoded(BodySource body) : Stream
    {
        private ReadOnlyMemory<byte> _piece;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_piece.IsEmpty) _piece = await body.ReadAsync();
            var count = Math.Min(_piece.Length, buffer.Length);
            _piece[..count].CopyTo(buffer);
            _piece = _piece[count..];
            return count;
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Flush() => throw new NotSupportedException();
    }
}
