using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace Cheops.Proto.Operations;

/// <summary>Writes the fields of entries and table records: little-endian numbers, and text and bytes after their length.</summary>
/// <param name="capacity">The bytes that it has room for at first.</param>
public sealed class EntryWriter(int capacity = 256)
{
    private byte[] _buffer = new byte[capacity];
    private int _length;

    /// <summary>The version in which it is written (<see cref="GroupEntry.Newest"/>).</summary>
    public byte Version { get; init; } = 1;

    /// <summary>What was written.</summary>
    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, _length);

    /// <summary>Writes one byte.</summary>
    public EntryWriter Byte(byte value)
    {
        Take(1)[0] = value;
        return this;
    }

    /// <summary>Writes a number of 8 bytes.</summary>
    public EntryWriter Number(long value)
    {
        BinaryPrimitives.WriteInt64LittleEndian(Take(8), value);
        return this;
    }

    /// <summary>Writes a number of 4 bytes.</summary>
    public EntryWriter Small(int value)
    {
        BinaryPrimitives.WriteInt32LittleEndian(Take(4), value);
        return this;
    }

    /// <summary>Writes an operation's id.</summary>
    public EntryWriter Id(OperationId id)
    {
        id.Write(Take(OperationId.Size));
        return this;
    }

    /// <summary>Writes bytes, after their length.</summary>
    public EntryWriter Bytes(ReadOnlySpan<byte> value)
    {
        Small(value.Length);
        value.CopyTo(Take(value.Length));
        return this;
    }

    /// <summary>Writes what another writer has written, as it is.</summary>
    public EntryWriter Append(ReadOnlySpan<byte> written)
    {
        written.CopyTo(Take(written.Length));
        return this;
    }

    /// <summary>Writes text in UTF-8, after its length in bytes.</summary>
    public EntryWriter Text(string value)
    {
        var size = value.Length == 0 ? 0 : Encoding.UTF8.GetByteCount(value);
        Small(size);
        if (size > 0) Encoding.UTF8.GetBytes(value, Take(size));
        return this;
    }

    /// <summary>Writes texts, after their number.</summary>
    public EntryWriter Texts(IReadOnlyCollection<string> values)
    {
        Small(values.Count);
        foreach (var value in values) Text(value);
        return this;
    }

    private Span<byte> Take(int count)
    {
        if (count > _buffer.Length - _length)
            Array.Resize(ref _buffer, Math.Max(checked(_length + count), (int)Math.Min(2L * _buffer.Length, Array.MaxLength)));
        _length += count;
        return _buffer.AsSpan(_length - count, count);
    }
}

/// <summary>
/// Reads what <see cref="EntryWriter"/> wrote. The first thing that does not fit fails the whole: from then on every read
/// gives nothing, and <see cref="Failed"/> is set, so that a reader looks once, at the end.
/// </summary>
public ref struct EntryReader(ReadOnlyMemory<byte> bytes)
{
    private ReadOnlyMemory<byte> _rest = bytes;

    /// <summary>The version in which it was written, once that is read.</summary>
    public byte Version { get; set; } = 1;

    /// <summary>Whether something did not fit.</summary>
    public bool Failed { get; private set; }

    /// <summary>Whether it was written by a newer version: the first misfit is an unknown kind or version.</summary>
    public bool IsNewer { get; private set; }

    /// <summary>Whether everything was read and nothing is left.</summary>
    public readonly bool IsWhole => !Failed && _rest.IsEmpty;

    /// <summary>What is not read yet.</summary>
    public readonly ReadOnlyMemory<byte> Rest => _rest;

    /// <summary>Fails the whole unless what was read is valid.</summary>
    public void Require(bool isValid) => Failed |= !isValid;

    /// <summary>Fails the whole, as <see cref="IsNewer"/>, unless a kind or version that was read is known.</summary>
    public void RequireKnown(bool isKnown)
    {
        IsNewer |= !Failed && !isKnown;
        Require(isKnown);
    }

    /// <summary>Reads one byte.</summary>
    public byte Byte() => Take(1) is { Length: 1 } span ? span[0] : (byte)0;

    /// <summary>Reads a number of 8 bytes.</summary>
    public long Number() => Take(8) is { Length: 8 } span ? BinaryPrimitives.ReadInt64LittleEndian(span) : 0;

    /// <summary>Reads a number of 4 bytes.</summary>
    public int Small() => Take(4) is { Length: 4 } span ? BinaryPrimitives.ReadInt32LittleEndian(span) : 0;

    /// <summary>Reads an operation's id.</summary>
    public OperationId Id() => Take(OperationId.Size) is { Length: OperationId.Size } span ? OperationId.Read(span) : default;

    /// <summary>Reads bytes; a part of what is read from.</summary>
    /// <param name="sizeMax">Most bytes.</param>
    public ReadOnlyMemory<byte> Bytes(int sizeMax)
    {
        var length = Small();
        if (Failed || length < 0 || length > sizeMax || length > _rest.Length)
        {
            Failed = true;
            return default;
        }

        var taken = _rest[..length];
        _rest = _rest[length..];
        return taken;
    }

    /// <summary>Reads text. Bytes that are not UTF-8 do not fit: replaced, they would be text that was never written, and longer.</summary>
    /// <param name="sizeMax">Most bytes in UTF-8.</param>
    public string Text(int sizeMax)
    {
        var bytes = Bytes(sizeMax).Span;
        if (bytes.IsEmpty) return "";
        if (Utf8.IsValid(bytes)) return Encoding.UTF8.GetString(bytes);
        Failed = true;
        return "";
    }

    /// <summary>Reads texts.</summary>
    /// <param name="countMax">Most texts.</param>
    /// <param name="sizeMax">Most bytes of each.</param>
    public string[] Texts(int countMax, int sizeMax)
    {
        var count = Count(countMax);
        var texts = count == 0 ? [] : new string[count];
        for (var i = 0; i < count; i++) texts[i] = Text(sizeMax);
        return texts;
    }

    /// <summary>Reads how many follow.</summary>
    public int Count(int countMax)
    {
        var count = Small();
        if (!Failed && count >= 0 && count <= countMax) return count;
        Failed = true;
        return 0;
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        if (Failed || _rest.Length < count)
        {
            Failed = true;
            return default;
        }

        var taken = _rest.Span[..count];
        _rest = _rest[count..];
        return taken;
    }
}
