using System.Buffers;
using System.Buffers.Binary;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Transport.Compression;

/// <summary>Sends one HTTP message as records, and decides which of its bytes are worth compressing. It holds nothing back.</summary>
internal sealed class RecordWriter(ByteTransport transport, CompressionBudget budget)
{
    /// <summary>The smallest piece of a body that is compressed.</summary>
    private const int CompressedBlockSizeMin = 64;

    /// <summary>Bytes of a body after which it is judged whether compressing pays.</summary>
    private const int CompressionTrialSize = 8 * 1024;

    /// <summary>From this size on a body gets a quicker level, and must shrink by half instead of an eighth.</summary>
    private const int CompressedDownloadSizeMin = 1024 * 1024;

    /// <summary>The most bytes that stay plain before a body that does not shrink is tried again.</summary>
    private const int IncompressibleSizeMax = 8 * 1024 * 1024;

    /// <summary>Bytes of a body that stay plain when its link's time for compressing is spent.</summary>
    private const int CompressionPauseSize = 256 * 1024;

    private const int HeadSize = CompressedTransport.HeadSize;

    private readonly BodyFinder _finder = new();
    private CredentialSigns? _signs;
    private BlockCodec? _codec;
    private byte[] _buffer = [];
    private int _length;
    private bool _isRestPlain;
    private long _bodySize;

    // What is left of a plain record that was announced ahead. Its bytes are sent without a copy.
    private int _plainLeft;
    private int _nextPlainSize = Bounds.CompressedBlockSizeMax;
    private int _tried;
    private int _saved;

    /// <summary>Whether the body must stay plain. Set before it is sent.</summary>
    public bool KeepsPlain { get; set; }

    private bool IsDownload => _bodySize >= CompressedDownloadSizeMin;

    public ValueTask SendAsync(ReadOnlyMemory<byte> data) =>
        _isRestPlain || data.IsEmpty ? transport.SendAsync(data) : SendRecordsAsync(data);

    private async ValueTask SendRecordsAsync(ReadOnlyMemory<byte> data)
    {
        while (!data.IsEmpty)
        {
            var part = _finder.Next(data.Span, out var size);
            var piece = data[..size];
            data = data[size..];
            if (part == MessagePart.Body) _bodySize += size;

            // A credential that lies a block before the end of a plain stretch is plain anyway.
            var isSearched = part == MessagePart.Body && _plainLeft - size < Bounds.CompressedBlockSizeMax;
            KeepsPlain = KeepsPlain || part == MessagePart.Rest || (isSearched && (_signs ??= new()).AreIn(piece.Span));
            while (!piece.IsEmpty)
            {
                if (_plainLeft == 0 && !_isRestPlain && !TryBeginPlain(part, piece.Length))
                {
                    // A socket's thread has other connections to serve.
                    if (piece.Length > Bounds.SmallBufferSize) await Scheduling.Yield();
                    WriteDeflated(piece.Span);
                    break;
                }

                var plain = _isRestPlain ? piece : piece[..Math.Min(_plainLeft, piece.Length)];
                piece = piece[plain.Length..];
                if (!_isRestPlain) _plainLeft -= plain.Length;
                if (plain.Length <= Bounds.JoinedSendSizeMax)
                {
                    plain.Span.CopyTo(Append(plain.Length));
                    continue;
                }

                await FlushAsync();
                await transport.SendAsync(plain);
            }

            if (data.IsEmpty || _length > Bounds.JoinedSendSizeMax) await FlushAsync();
        }
    }

    private bool TryBeginPlain(MessagePart part, int size)
    {
        if (KeepsPlain) _isRestPlain = true;
        else if (part == MessagePart.Head || size < CompressedBlockSizeMin || _bodySize < Bounds.CompressedBodySizeMin)
            _plainLeft = size;
        else if (budget.IsSpent) _plainLeft = CompressionPauseSize;
        else if (_tried >= CompressionTrialSize) _plainLeft = EndTrial();
        if (!_isRestPlain && _plainLeft == 0) return false;
        WriteHead(Append(HeadSize), _isRestPlain ? RecordKind.Rest : RecordKind.Plain, _plainLeft);
        return true;
    }

    // Bytes that do not shrink enough are followed by ever longer plain stretches: an archive may have text further on.
    private int EndTrial()
    {
        var plainSize = _saved < _tried / (IsDownload ? 2 : 8) ? _nextPlainSize : 0;
        _nextPlainSize = Math.Clamp(4 * plainSize, Bounds.CompressedBlockSizeMax, IncompressibleSizeMax);
        _tried = _saved = 0;
        return plainSize;
    }

    private void WriteDeflated(ReadOnlySpan<byte> block)
    {
        var (begun, room) = (budget.Now, BlockCodec.DeflatedSizeMax(block.Length));
        var record = Append(HeadSize + sizeof(ushort) + room);
        var size = (_codec ??= new()).Deflate(block, record[^room..], isQuick: IsDownload);
        WriteHead(record, RecordKind.Deflated, sizeof(ushort) + size);
        BinaryPrimitives.WriteUInt16LittleEndian(record[HeadSize..], (ushort)(block.Length - 1));
        _length -= room - size;
        _tried += block.Length;
        _saved += block.Length - size;
        budget.Spend(begun);
    }

    private static void WriteHead(Span<byte> record, RecordKind kind, int size) =>
        BinaryPrimitives.WriteInt32LittleEndian(record, (int)kind | (size << 8));

    private Span<byte> Append(int size)
    {
        if (_length + size > _buffer.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(_length + size, Bounds.SmallBufferSize));
            _buffer.AsSpan(0, _length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        _length += size;
        return _buffer.AsSpan(_length - size, size);
    }

    private async ValueTask FlushAsync()
    {
        if (_length == 0) return;
        var (buffer, length) = (_buffer, _length);
        (_buffer, _length) = ([], 0);
        await transport.SendAsync(buffer.AsMemory(0, length));
        ArrayPool<byte>.Shared.Return(buffer);
    }
}
