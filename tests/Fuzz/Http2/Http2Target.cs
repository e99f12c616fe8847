using System.Text;
using Cheops.Proto.Http;
using Cheops.Proto.Http2;
using Cheops.Tests.Fuzz.Http;
using static Cheops.Tests.Fuzz.FuzzException;
using static Cheops.Tests.Fuzz.Http2.Frames;

namespace Cheops.Tests.Fuzz.Http2;

/// <summary>What a peer sends after its SETTINGS, to a server and to a client.</summary>
internal sealed class Http2Target : IFuzzTarget
{
    private static readonly string[] Response = [":status: 200", "content-type: application/grpc"];

    public string Name => "http2";

    public string Purpose => "frames of HTTP/2: split or whole the same, and no stream becomes more than one message of HTTP/1.1";

    public IEnumerable<byte[]> Seeds =>
    [
        Headers(1, true, Get),
        [.. Headers(1, false, [.. Post, "content-length: 5"]), .. Data(1, false, "he"), .. Data(1, true, "llo")],
        [.. Headers(1, false, Call), .. Data(1, false, "hello"), .. Headers(1, true, "sum: 7"), .. Headers(3, true, [.. Get, "cookie: a"])],
        [.. Headers(1, false, Get), .. Frame(DataType, EndStream | Padded, 1, 2, 0, 0), .. Ping(), .. Window(1, 9), .. Settings((4, 1))],
        [.. Headers(1, false, Post), .. Reset(1, Http2Error.Cancel), .. Data(1, true, "x"), .. GoAway(1)],
        [.. Frame(HeadersType, EndStream, 1, 0x82, 0x86), .. Frame(ContinuationType, EndHeaders, 1, 0x84)],
        [.. Blocks(1, true, Convert.FromHexString("828684418cf1e3c2e5f23a6ba0ab90f4ff")), .. Blocks(3, true, [0x82, 0x86, 0x84, 0xbe])],
        [.. Headers(1, false, Response), .. Data(1, false, "hello"), .. Headers(1, true, "grpc-status: 0", "set-cookie: a")],
        [.. Headers(1, true, [.. Response, "grpc-status: 5"]), .. Headers(3, false, Response), .. Headers(3, true, "grpc-status: 14")],
    ];

    public IReadOnlyList<byte[]> Words { get; } =
    [
        .. ((string[])["\r\n", "\r\n\r\n", "\n", "\0", " ", ":", "0\r\n\r\n", "GET / HTTP/1.1\r\n"]).Select(HeadText.Bytes),
        .. ((string[])["content-length: 0", "transfer-encoding: chunked", "host: a", "trailer: a", ":path: *"]).Select(one => Literal(one)),
        [0xbe], [0x20], [0xff, 0xff, 0xff, 0x7f], Data(1, true, ""), Data(1, false, "x"), Headers(1, true), Headers(5, false, Post), Ping(),
    ];

    public int Run(byte[] input) => HashCode.Combine(Check(input, isServer: true), Check(input, isServer: false));

    private static int Check(byte[] input, bool isServer)
    {
        var (whole, shape) = Play(input, isServer, step: int.MaxValue);
        Equal(whole, Play(input, isServer, step: 1 + (input.Length % 7)).Outcome, "in pieces");
        return shape;
    }

    private static (string Outcome, int Shape) Play(byte[] input, bool isServer, int step)
    {
        var session = new Http2Session(isServer);
        session.Receive(isServer ? Opening : Settings(), 0);
        for (var i = 0; i < 2 && !isServer; i++) session.Write(session.Open(isSecure: false)!, "POST /a/b HTTP/1.1\r\nHost: a\r\n\r\n"u8);
        for (var (start, end) = (0, 0); end < input.Length;)
        {
            end += Math.Min(step, input.Length - end);
            start += session.Receive(input.AsSpan(start..end), 0);
        }

        var (outcome, shape) = (new StringBuilder(session.Failure), session.Failure?.Length ?? 0);
        while (session.TakeChanged() is { } stream)
        {
            var text = Read(session, stream, size: Math.Min(step, 1 << 20));
            outcome.Append(stream.Failure).Append(Essence(text, stream, isServer));
            shape = HashCode.Combine(shape, stream.Failure?.Reason.Length, stream.IsReceived, Math.Min(text.Length / 32, 4));
        }

        foreach (var frame in Take(session)) outcome.Append((frame.Type, frame.Stream, Convert.ToHexString(frame.Payload)));
        return (outcome.ToString(), shape);
    }

    // The message as the agent's parser reads it, which must end exactly where the stream does.
    private static string Essence(string text, Http2Stream stream, bool isServer)
    {
        if (text.Length == 0) return "";
        MessageHead head = isServer ? new RequestHead() : new ResponseHead { RequestMethod = Proto.Http.HttpMethod.Post };
        var bytes = HeadText.Bytes(text);
        var status = new HeadParser().Parse(bytes, head, out var taken, out var refusal);
        Demand(status != ParseStatus.NeedMore, "a head does not end");
        if (status == ParseStatus.Refused) return $"{refusal}";
        Demand(head.Framing != BodyFraming.UntilClose, "a response has no framing");
        var essence = text[..(int)taken];
        var rest = bytes.AsSpan((int)taken);
        if (head.Framing != BodyFraming.Chunked)
        {
            Demand(stream.IsReceived ? rest.Length == head.ContentLength : rest.Length <= head.ContentLength, "a body is not its length");
            return essence + HeadText.Text(rest.ToArray());
        }

        var (chunks, last) = (new ChunkedDecoder(takesPadding: false) { IsOfGrpc = !isServer }, ChunkedStep.NeedMore);
        while (!rest.IsEmpty && last != ChunkedStep.Done)
        {
            last = chunks.Step(rest, out var consumed, out var start, out var length, out refusal);
            if (last == ChunkedStep.Refused) return $"{refusal}";
            essence += HeadText.Text(rest.Slice(start, length).ToArray());
            rest = rest[consumed..];
        }

        Demand(rest.IsEmpty && (last == ChunkedStep.Done) == stream.IsReceived, "the chunks do not end with the stream");
        return essence + HeadText.Text(chunks.Trailers.ToArray());
    }
}
