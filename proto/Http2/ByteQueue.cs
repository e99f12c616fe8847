namespace Cheops.Proto.Http2;

/// <summary>Bytes that are added at one end and taken at the other. It holds a buffer only while it has any.</summary>
internal struct ByteQueue
{
    private const int UsualSize = 512;

    private byte[]? _buffer;
    private int _start;
    private int _end;

    public readonly int Length => _end - _start;

    public readonly Span<byte> Span => _buffer.AsSpan(_start, _end - _start);

    /// <summary>Adds so many bytes, which the caller fills.</summary>
    public Span<byte> Extend(int count)
    {
        if (_buffer is null || _buffer.Length - _end < count) MakeRoom(Length + count);
        _end += count;
        return _buffer.AsSpan(_end - count, count);
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty) bytes.CopyTo(Extend(bytes.Length));
    }

    /// <summary>Adds a field as a line of HTTP/1.1.</summary>
    public void WriteLine(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        var line = Extend(name.Length + value.Length + 4);
        name.CopyTo(line);
        ": "u8.CopyTo(line[name.Length..]);
        value.CopyTo(line[(name.Length + 2)..]);
        "\r\n"u8.CopyTo(line[^2..]);
    }

    /// <summary>Takes back the last bytes that were added.</summary>
    public void Shorten(int count) => _end -= count;

    /// <summary>Takes as many of the first bytes as fit.</summary>
    public int Read(Span<byte> to)
    {
        var count = Math.Min(to.Length, Length);
        Span[..count].CopyTo(to);
        _start += count;
        if (_start == _end) Clear();
        return count;
    }

    /// <summary>Hands all bytes over, with their buffer, which goes to <see cref="BufferPool"/> after use.</summary>
    public ArraySegment<byte> Detach()
    {
        var all = _buffer is null ? default : new ArraySegment<byte>(_buffer, _start, Length);
        this = default;
        return all;
    }

    public void Clear()
    {
        if (_buffer is not null) BufferPool.Return(_buffer);
        this = default;
    }

    private void MakeRoom(int size)
    {
        var (old, length) = (_buffer, Length);
        var target = old is not null && size <= old.Length ? old
            : size <= Bounds.SmallBufferSize ? BufferPool.RentTight(Math.Max(size, UsualSize))
            : BufferPool.Rent(size);
        Span.CopyTo(target);
        if (old is not null && old != target) BufferPool.Return(old);
        (_buffer, _start, _end) = (target, 0, length);
    }
}
