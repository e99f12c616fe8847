using System.Buffers;
using System.Buffers.Binary;
using Cheops.Proto;

namespace Cheops.Agent.Transport.Compression;

/// <summary>Gives back the bytes that a <see cref="RecordWriter"/> has sent. It inflates one block at a time, when asked.</summary>
internal sealed class RecordReader(ByteTransport transport)
{
    private readonly byte[] _head = new byte[CompressedTransport.HeadSize];
    private BlockCodec? _codec;
    private bool _isRestPlain;
    private int _plainLeft;
    private byte[] _block = [];
    private ReadOnlyMemory<byte> _unread;
    private IOException? _failure;

    public bool HasUnread => !_unread.IsEmpty;

    public ValueTask<int> ReceiveAsync(Memory<byte> buffer) => _isRestPlain ? transport.ReceiveAsync(buffer) : ReceiveRecordAsync(buffer);

    private async ValueTask<int> ReceiveRecordAsync(Memory<byte> buffer)
    {
        // What follows a broken record must not be taken for a record, or for the end.
        if (_failure is not null) throw _failure;
        try
        {
            if (_unread.IsEmpty && _plainLeft == 0 && !await TryBeginRecordAsync()) return 0;
        }
        catch (IOException e)
        {
            _failure = e;
            throw;
        }

        if (!_unread.IsEmpty) return TakeUnread(buffer.Span);
        if (_isRestPlain) return await transport.ReceiveAsync(buffer);
        var count = await transport.ReceiveAsync(buffer[..Math.Min(buffer.Length, _plainLeft)]);
        _plainLeft -= count;
        return count;
    }

    private int TakeUnread(Span<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _unread.Length);
        _unread.Span[..count].CopyTo(buffer);
        _unread = _unread[count..];
        if (!_unread.IsEmpty) return count;
        ArrayPool<byte>.Shared.Return(_block);
        (_block, _unread) = ([], default);
        return count;
    }

    private async ValueTask<bool> TryBeginRecordAsync()
    {
        var count = await transport.ReceiveAsync(_head);
        if (count == 0) return false;
        await FillAsync(_head.AsMemory(count));
        var size = BinaryPrimitives.ReadInt32LittleEndian(_head) >>> 8;
        switch ((RecordKind)_head[0])
        {
            case RecordKind.Plain when size > 0:
                _plainLeft = size;
                return true;
            case RecordKind.Rest when size == 0:
                return _isRestPlain = true;
            case RecordKind.Deflated when size > sizeof(ushort) && size <= BlockCodec.DeflatedSizeMax(Bounds.CompressedBlockSizeMax):
                var record = ArrayPool<byte>.Shared.Rent(size);
                await FillAsync(record.AsMemory(0, size));
                Inflate(record.AsSpan(0, size));
                ArrayPool<byte>.Shared.Return(record);
                return true;
            default:
                throw new IOException("a record of a compressed stream is malformed");
        }
    }

    private void Inflate(ReadOnlySpan<byte> record)
    {
        var size = BinaryPrimitives.ReadUInt16LittleEndian(record) + 1;
        _block = ArrayPool<byte>.Shared.Rent(size);
        (_codec ??= new()).Inflate(record[sizeof(ushort)..], _block.AsSpan(0, size));
        _unread = _block.AsMemory(0, size);
    }

    private async ValueTask FillAsync(Memory<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            var count = await transport.ReceiveAsync(buffer);
            if (count == 0) throw new EndOfStreamException("a compressed stream ended within a record");
            buffer = buffer[count..];
        }
    }
}
