using System.Buffers.Binary;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Http2;

namespace Cheops.Tests.Fuzz.Http2;

/// <summary>A frame that a session has sent. A header block is decoded, as lines of <c>name: value</c>.</summary>
public sealed record SentFrame(int Type, int Flags, int Stream, byte[] Payload, string Fields)
{
    public bool EndsStream => Type <= Frames.HeadersType && (Flags & Frames.EndStream) != 0;

    /// <summary>The code of RST_STREAM or GOAWAY.</summary>
    public Http2Error Error => (Http2Error)BinaryPrimitives.ReadUInt32BigEndian(Payload.AsSpan(Type == Frames.GoAwayType ? 4 : 0));

    public int Number => BinaryPrimitives.ReadInt32BigEndian(Payload);
}

/// <summary>Writes and reads frames by hand, without the product's codec.</summary>
public static class Frames
{
    public const int DataType = 0, HeadersType = 1, PriorityType = 2, ResetType = 3, SettingsType = 4, PushType = 5, PingType = 6;
    public const int GoAwayType = 7, WindowType = 8, ContinuationType = 9;
    public const int EndStream = 1, EndHeaders = 4, Padded = 8;

    public static readonly string[] Get = [":method: GET", ":scheme: http", ":path: /", ":authority: shop"];
    public static readonly string[] Post = [":method: POST", .. Get[1..]];

    public static readonly string[] Call =
        [":method: POST", ":scheme: http", ":path: /shop.Shop/Price", ":authority: shop", "content-type: application/grpc", "te: trailers"];

    /// <summary>What a client sends first.</summary>
    public static byte[] Opening => [.. Http2Session.Preface, .. Settings()];

    public static byte[] Frame(int type, int flags, int stream, params byte[] payload) =>
        [.. Number(payload.Length)[1..], (byte)type, (byte)flags, .. Number(stream), .. payload];

    public static byte[] Headers(int stream, bool ends, params string[] fields) =>
        Blocks(stream, ends, [.. fields.SelectMany(field => Literal(field))]);

    /// <summary>A header block in as many frames as it needs.</summary>
    public static byte[] Blocks(int stream, bool ends, byte[] block)
    {
        var pieces = block.Chunk(16_384).DefaultIfEmpty([]).ToArray();
        return
        [
            .. pieces.SelectMany((piece, i) => Frame(
                i == 0 ? HeadersType : ContinuationType, (i == 0 && ends ? EndStream : 0) | (i == pieces.Length - 1 ? EndHeaders : 0),
                stream, piece)),
        ];
    }

    public static byte[] Data(int stream, bool ends, string text) =>
        Frame(DataType, ends ? EndStream : 0, stream, Encoding.Latin1.GetBytes(text));

    public static byte[] Settings(params (int Name, long Value)[] settings) =>
        Frame(SettingsType, 0, 0, [.. settings.SelectMany(one => (byte[])[0, (byte)one.Name, .. Number(one.Value)])]);

    public static byte[] Reset(int stream, Http2Error error) => Frame(ResetType, 0, stream, Number((long)error));

    public static byte[] Window(int stream, long increment) => Frame(WindowType, 0, stream, Number(increment));

    public static byte[] GoAway(int last) => Frame(GoAwayType, 0, 0, [.. Number(last), 0, 0, 0, 0]);

    public static byte[] Ping() => Frame(PingType, 0, 0, new byte[8]);

    /// <summary>A field <c>name: value</c> as a literal; with the first byte 0x40 it enters the dynamic table.</summary>
    public static byte[] Literal(string field, byte first = 0)
    {
        var colon = field.IndexOf(": ", 1, StringComparison.Ordinal);
        return [first, .. Text(field[..colon]), .. Text(field[(colon + 2)..])];
    }

    /// <summary>Takes all that a session has to send.</summary>
    public static byte[] TakeBytes(Http2Session session)
    {
        var output = session.TakeOutput();
        if (output.Array is null) return [];
        byte[] bytes = [.. output];
        BufferPool.Return(output.Array);
        return bytes;
    }

    /// <summary>The same as frames. Each must be whole and small enough, and a header block is one frame here.</summary>
    public static List<SentFrame> Take(Http2Session session)
    {
        List<SentFrame> frames = [];
        ReadOnlySpan<byte> rest = TakeBytes(session);
        if (rest.StartsWith(Http2Session.Preface)) rest = rest[Http2Session.Preface.Length..];
        while (!rest.IsEmpty)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(rest) >> 8;
            FuzzException.Demand(length <= 16_384, "a frame is too large");
            var frame =
                new SentFrame(rest[3], rest[4], BinaryPrimitives.ReadInt32BigEndian(rest[5..]), rest.Slice(9, length).ToArray(), "");
            rest = rest[(9 + length)..];
            if (frame.Type == ContinuationType)
            {
                frame = frames[^1] with { Flags = frames[^1].Flags | frame.Flags, Payload = [.. frames[^1].Payload, .. frame.Payload] };
                frames.RemoveAt(frames.Count - 1);
            }

            frames.Add(
                frame.Type == HeadersType && (frame.Flags & EndHeaders) != 0 ? frame with { Fields = FieldsOf(frame.Payload) } : frame);
        }

        return frames;
    }

    /// <summary>Reads all that a stream has, in pieces of a size.</summary>
    public static string Read(Http2Session session, Http2Stream stream, int size = 4096)
    {
        var (text, buffer) = (new StringBuilder(), new byte[size]);
        while (stream.IsReadable) text.Append(Encoding.Latin1.GetString(buffer, 0, session.Read(stream, buffer)));
        return text.ToString();
    }

    // The agent writes only literals that are never indexed.
    private static string FieldsOf(ReadOnlySpan<byte> block)
    {
        List<string> fields = [];
        if (block is [0x20, ..]) block = block[1..];
        while (!block.IsEmpty)
        {
            var first = block[0];
            block = block[1..];
            var name = first switch
            {
                0x10 => TakeText(ref block),
                0x11 => ":authority",
                0x12 => ":method",
                0x14 => ":path",
                0x16 => ":scheme",
                0x18 => ":status",
                _ => throw new FuzzException($"a field begins with {first}"),
            };
            fields.Add($"{name}: {TakeText(ref block)}");
        }

        return string.Join('\n', fields);
    }

    private static string TakeText(ref ReadOnlySpan<byte> block)
    {
        var (length, at) = ((int)block[0], 1);
        for (var (shift, goesOn) = (0, length == 127); goesOn; shift += 7)
        {
            length += (block[at] & 127) << shift;
            goesOn = block[at++] > 127;
        }

        var text = Encoding.Latin1.GetString(block.Slice(at, length));
        block = block[(at + length)..];
        return text;
    }

    private static byte[] Number(long value) => [(byte)(value >> 24), (byte)(value >> 16), (byte)(value >> 8), (byte)value];

    private static List<byte> Text(string text)
    {
        List<byte> bytes = [(byte)Math.Min(text.Length, 127)];
        for (var rest = text.Length - 127; rest >= 0; rest = rest < 128 ? -1 : rest >> 7) bytes.Add((byte)(rest < 128 ? rest : rest | 128));
        bytes.AddRange(Encoding.Latin1.GetBytes(text));
        return bytes;
    }
}
