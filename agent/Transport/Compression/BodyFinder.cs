using System.Globalization;
using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Transport.Compression;

/// <summary>What some bytes of an HTTP message are to a compressor.</summary>
internal enum MessagePart
{
    /// <summary>A head, which stays plain. A body may follow.</summary>
    Head,

    /// <summary>A body that may be compressed, with the sizes of its chunks.</summary>
    Body,

    /// <summary>These bytes and all later ones stay plain: trailers, a tunnel, or a body that is not to be compressed.</summary>
    Rest,
}

/// <summary>
/// Finds the body in the one message that the agent writes to a stream. The agent sends a head, or a chunk's size, in one piece. Whatever
/// is not understood stays plain.
/// </summary>
internal sealed class BodyFinder
{
    // Encoded bodies do not shrink. The others are where sessions, tokens against forgery and passwords travel.
    private static readonly string[] PlainHeaders = ["content-encoding", "upgrade", "set-cookie"];
    private static readonly string[] PlainTypes = ["html", "x-www-form-urlencoded", "form-data", "jwt", "pem", "pkcs"];

    private static readonly Memo<bool> ByType =
        new(static type => Array.Exists(PlainTypes, plain => type.Contains(plain, StringComparison.OrdinalIgnoreCase)));

    private MessagePart _part;
    private bool _isChunked;
    private long _left;

    /// <summary>Whether bodies of a media type are never compressed.</summary>
    public static bool IsPlainType(string type) => ByType.Of(type);

    /// <summary>Tells what the next bytes are, and passes over them.</summary>
    /// <param name="data">The bytes that follow those passed over so far.</param>
    /// <param name="size">How many of them are that part.</param>
    public MessagePart Next(ReadOnlySpan<byte> data, out int size)
    {
        var part = _part;
        size = part switch { MessagePart.Head => TakeHead(data), MessagePart.Body => TakeBody(data), _ => 0 };
        if (size > 0) return part;
        size = data.Length;
        return _part = MessagePart.Rest;
    }

    private int TakeHead(ReadOnlySpan<byte> data)
    {
        if (data.IndexOf("\r\n\r\n"u8) is not (>= 0 and var end) || data.StartsWith("HTTP/1.1 101"u8)) return 0;
        if (data.StartsWith("HTTP/1.1 1"u8)) return end + 4;
        for (var lines = data[(data.IndexOf("\r\n"u8) + 2)..(end + 2)]; !lines.IsEmpty; lines = lines[(lines.IndexOf((byte)'\n') + 1)..])
        {
            var line = lines[..lines.IndexOf((byte)'\n')];
            if (line.IndexOf((byte)':') is not (>= 0 and var colon) || !TakeHeader(line[..colon], line[(colon + 1)..])) return 0;
        }

        if (_isChunked) _left = 0;
        else if (_left < Bounds.CompressedBodySizeMin) return 0;
        _part = MessagePart.Body;
        return end + 4;
    }

    // False when the body stays plain.
    private bool TakeHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        name = name[Ascii.Trim(name)];
        _isChunked |= Ascii.EqualsIgnoreCase(name, "transfer-encoding"u8);
        if (Ascii.EqualsIgnoreCase(name, "content-length"u8))
            return long.TryParse(value[Ascii.Trim(value)], NumberStyles.None, CultureInfo.InvariantCulture, out _left);
        if (Ascii.EqualsIgnoreCase(name, "content-type"u8)) return !IsPlainType(Encoding.Latin1.GetString(value));
        if (Ascii.EqualsIgnoreCase(name, "cache-control"u8))
            return !Encoding.Latin1.GetString(value).Contains("no-store", StringComparison.OrdinalIgnoreCase);
        foreach (var plain in PlainHeaders)
        {
            if (Ascii.EqualsIgnoreCase(name, plain)) return false;
        }

        return true;
    }

    private int TakeBody(ReadOnlySpan<byte> data)
    {
        var (size, sizeMax) = (0, Math.Min(data.Length, Bounds.CompressedBlockSizeMax));
        while (size < sizeMax && (_left > 0 || (_isChunked && TryBeginChunk(data[size..]))))
        {
            var taken = (int)Math.Min(_left, sizeMax - size);
            _left -= taken;
            size += taken;
        }

        return size;
    }

    private bool TryBeginChunk(ReadOnlySpan<byte> data)
    {
        var digits = Math.Max(data.IndexOf("\r\n"u8), 0);
        if (!int.TryParse(data[..digits], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var size) || size <= 0)
            return false;
        _left = digits + 2L + size + 2;
        return true;
    }
}
