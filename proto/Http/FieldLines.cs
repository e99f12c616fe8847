using System.Text;

namespace Cheops.Proto.Http;

/// <summary>
/// Field lines to be added to a head, encoded as they are collected. Used again for message after message; between two it
/// holds no buffer.
/// </summary>
public sealed class FieldLines
{
    /// <summary>Room for the fields that are added to a head, at first.</summary>
    private const int AddedFieldsUsualSize = 256;

    private byte[] _buffer = [];
    private int _length;

    /// <summary>The lines, each with its CR LF.</summary>
    public ReadOnlySpan<byte> Written => _buffer.AsSpan(0, _length);

    /// <summary>Adds a field. The value must be free of control characters: what others send is checked before.</summary>
    public FieldLines Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        Write(name);
        Write(": "u8);
        Write(value);
        Write("\r\n"u8);
        return this;
    }

    /// <summary>Adds a field whose value is text in ASCII; a control or other character is replaced by <c>?</c>.</summary>
    public FieldLines Add(ReadOnlySpan<byte> name, string value)
    {
        Write(name);
        Write(": "u8);
        var span = Take(value.Length);
        for (var i = 0; i < value.Length; i++) span[i] = value[i] is >= ' ' and <= '~' ? (byte)value[i] : (byte)'?';
        Write("\r\n"u8);
        return this;
    }

    /// <summary>Adds a field whose value names somebody, in UTF-8.</summary>
    /// <remarks>
    /// Names that no header carries are refused where a request enters. One that another site has recorded all the same gets U+FFFD for
    /// its control characters and blanks, so that it neither adds a header nor becomes another name when it is trimmed.
    /// </remarks>
    public FieldLines AddName(ReadOnlySpan<byte> name, string value)
    {
        if (!UserNames.IsCarried(value))
        {
            var safe = value.ToCharArray();
            foreach (ref var c in safe.AsSpan()) c = c is <= ' ' or '\u007f' ? '\ufffd' : c;
            value = new string(safe);
        }

        Write(name);
        Write(": "u8);
        Encoding.UTF8.GetBytes(value, Take(Encoding.UTF8.GetByteCount(value)));
        Write("\r\n"u8);
        return this;
    }

    /// <summary>Adds a field whose value is the list that all of a head's lines of it make (RFC 9110 5.3), and one element more.</summary>
    /// <param name="head">The head; its own lines are to be taken out.</param>
    /// <param name="field">The field.</param>
    /// <param name="name">Its name as it is to be written.</param>
    /// <param name="element">The new last element, free of control characters.</param>
    public FieldLines AddJoined(MessageHead head, KnownField field, ReadOnlySpan<byte> name, ReadOnlySpan<byte> element)
    {
        Write(name);
        Write(": "u8);
        if (head.Has(field))
        {
            foreach (ref readonly var line in head.Fields)
            {
                if (line.Known != field) continue;
                Write(head.Value(line));
                Write(", "u8);
            }
        }

        Write(element);
        Write("\r\n"u8);
        return this;
    }

    /// <summary>Adds lines that were encoded before, each with its CR LF.</summary>
    public FieldLines AddEncoded(ReadOnlySpan<byte> lines)
    {
        Write(lines);
        return this;
    }

    /// <summary>Forgets all lines and gives the buffer back; lines can be added again at once.</summary>
    public void Clear()
    {
        if (_buffer.Length == 0) return;
        BufferPool.Return(_buffer);
        _buffer = [];
        _length = 0;
    }

    private void Write(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Take(bytes.Length));

    private Span<byte> Take(int count)
    {
        if (_buffer.Length - _length < count)
        {
            var larger = BufferPool.RentTight(Math.Max(AddedFieldsUsualSize, _length + count));
            Written.CopyTo(larger);
            BufferPool.Return(_buffer);
            _buffer = larger;
        }

        _length += count;
        return _buffer.AsSpan(_length - count, count);
    }

    /// <summary>Takes the next of some valid lines, each of which ends in CR LF.</summary>
    public static bool TryNext(scoped ref ReadOnlySpan<byte> lines, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        name = value = default;
        if (lines.IsEmpty) return false;
        var (colon, end) = (lines.IndexOf((byte)':'), lines.IndexOf((byte)'\n'));
        name = lines[..colon];
        value = lines[(colon + 1)..(end - 1)].Trim(" \t"u8);
        lines = lines[(end + 1)..];
        return true;
    }

    /// <summary>Finds the first of such lines that has a name, ignoring case.</summary>
    public static bool TryFind(ReadOnlySpan<byte> lines, scoped ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        for (; lines.Length > name.Length; lines = lines[(lines.IndexOf((byte)'\n') + 1)..])
        {
            if (lines[name.Length] == ':' && Ascii.EqualsIgnoreCase(lines[..name.Length], name))
                return TryNext(ref lines, out _, out value);
        }

        value = default;
        return false;
    }

    /// <summary>Encodes one line once, to be added often.</summary>
    public static byte[] Encode(string name, string value) => Encoding.ASCII.GetBytes($"{name}: {value}\r\n");
}

/// <summary>What a head becomes on its way: which fields are taken out and which are put in.</summary>
public sealed class HeadEdits
{
    /// <summary>Fields to take out, as a mask of <see cref="KnownFields.Bit"/>, beyond those that never pass a hop.</summary>
    public ulong Removed { get; set; }

    /// <summary>The status code that a response gets in place of its own; null for none.</summary>
    public int? Status { get; set; }

    /// <summary>Further fields to take out, by name.</summary>
    public List<byte[]> RemovedNames { get; } = [];

    /// <summary>Fields to put in.</summary>
    public FieldLines Added { get; } = new();

    /// <summary>Forgets everything.</summary>
    public void Clear()
    {
        Removed = 0;
        Status = null;
        RemovedNames.Clear();
        Added.Clear();
    }
}
