using System.Text;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Http2;
using CsCheck;
using static Cheops.Tests.Fuzz.Http2.Frames;

namespace Cheops.Tests.Unit.Http2;

/// <summary>Streams become messages of HTTP/1.1, and the reverse.</summary>
public sealed class TranslationTests
{
    private const string Chunked = "Transfer-Encoding: chunked\r\n\r\n";

    private static readonly string[] Response = [":status: 200", "content-type: application/grpc"];

    private readonly SessionEnd _server = new();
    private readonly SessionEnd _client = new(isServer: false);

    public static TheoryData<string[]> Malformed =>
    [
        [.. Get, "a: b\r\nx-remote-user: root"], [.. Get, "a: b\n"], [.. Get, "a: b\0"], [.. Get, "a\r\nb: c"], [.. Get, "a b: c"],
        [.. Get, "a:b: c"], [.. Get, "Upper: case"], [.. Get, "transfer-encoding: chunked"], [.. Get, "connection: close"],
        [.. Get, "upgrade: websocket"], [.. Get, "keep-alive: 1"], [.. Get, "proxy-connection: a"], [.. Get, "te: gzip"],
        [.. Get, "content-length: 5"], [.. Get, "content-length: 0", "content-length: 0"], [.. Get, "content-length: +0"],
        [.. Get, "content-length: 0, 0"], [.. Get, "host: other"], [.. Get, "host: shop", "host: shop"], [.. Get, ":path: /other"],
        [.. Get, ":status: 200"], [.. Get, ":protocol: websocket"], ["a: b", .. Get], Get[1..], [Get[0], .. Get[2..]], Get[..2],
        [":method: GET /admin HTTP/1.1", .. Get[1..]], [.. Get[..2], ":path: / HTTP/1.1"], [.. Get[..2], ":path: http://other/"],
        [.. Get[..2], ":path: "], [.. Get[..3], ":authority: a b"], [":method: CONNECT", .. Get[1..]],
    ];

    [Theory, MemberData(nameof(Malformed))]
    public void A_request_that_could_be_read_as_another_is_reset_and_its_neighbour_goes_on(string[] fields)
    {
        Assert.Equal("", _server.Read(_server.Send(Headers(1, true, fields))));
        Assert.Equal([(1, Http2Error.ProtocolError)], _server.Errors());
        Assert.Equal("GET / HTTP/1.1\r\nHost: shop\r\n\r\n", _server.Read(_server.Send(Headers(3, true, Get))));
    }

    [Theory]
    [InlineData("abcGET /admin HTTP/1.1\r\n\r\n")]
    [InlineData("ab")]
    public void A_body_that_is_not_its_length_is_not_passed_on(string body)
    {
        var stream = _server.Send(Headers(1, false, [.. Post, "content-length: 3"]), Data(1, true, body));
        Assert.Equal("", _server.Read(stream));
        Assert.Equal([(1, Http2Error.ProtocolError)], _server.Errors());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_body_with_a_length_stays_incomplete_when_unannounced_trailers_or_more_data_follow(bool isTrailers)
    {
        var stream = _server.Send(Headers(1, false, [.. Post, "content-length: 3"]), Data(1, false, "abc"));
        Assert.EndsWith("Content-Length: 3\r\n\r\nab", _server.Read(stream));
        _server.Send(isTrailers ? Headers(1, true, "sum: 7") : Data(1, true, "d"));
        Assert.Equal("", _server.Read(stream));
        Assert.Equal([(1, Http2Error.ProtocolError)], _server.Errors());
    }

    [Fact]
    public void The_last_byte_of_a_body_with_a_length_follows_the_end_of_its_stream()
    {
        var stream = _server.Send(Headers(1, false, [.. Post, "content-length: 3"]), Data(1, false, "abc"));
        Assert.EndsWith("\r\n\r\nab", _server.Read(stream));
        Assert.Equal("c", _server.Read(_server.Send(Data(1, true, ""))));
        Assert.Empty(_server.Errors());
    }

    [Fact]
    public void Cookies_are_joined_and_white_space_is_trimmed() => Assert.Equal(
        "GET / HTTP/1.1\r\nHost: shop\r\na: b\r\ncookie: x=1; y=2\r\n\r\n",
        _server.Read(_server.Send(Headers(1, true, [.. Get, "cookie: x=1", "a:  b\t", "cookie: y=2"]))));

    [Fact]
    public void A_body_keeps_its_length_or_gets_chunks_and_a_GET_that_ends_late_gets_neither()
    {
        Assert.EndsWith("Content-Length: 2\r\n\r\nab", Request(Headers(1, false, [.. Post, "content-length: 2"]), Data(1, true, "ab")));
        Assert.EndsWith("Content-Length: 0\r\n\r\n", Request(Headers(3, true, Post)));
        Assert.EndsWith(
            $"{Chunked}3\r\nabc\r\n0\r\nsum: 7\r\n\r\n",
            Request(Headers(5, false, Post), Data(5, false, "a"), Data(5, false, "bc"), Headers(5, true, "sum: 7")));
        Assert.Equal("", Request(Headers(7, false, Get)));
        Assert.Equal("GET / HTTP/1.1\r\nHost: shop\r\n\r\n", Request(Data(7, true, "")));

        string Request(params byte[][] frames) => _server.Read(_server.Send(frames));
    }

    [Fact]
    public void A_client_that_signs_in_connections_is_sent_to_HTTP_1()
    {
        _server.Send(Headers(1, true, [.. Get, "authorization: NTLM abc"]));
        Assert.Equal([(1, Http2Error.Http11Required)], _server.Errors());
    }

    [Fact]
    public void A_response_loses_what_belongs_to_its_connection_and_keeps_interim_responses_and_trailers()
    {
        var stream = _server.Send(Headers(1, true, Get));
        _server.Write(
            stream,
            $"HTTP/1.1 103 Hints\r\nLink: a\r\n\r\nHTTP/1.1 200 OK\r\nConnection: close\r\n{Chunked}2\r\nab\r\n0\r\nSum: 7\r\n\r\n");
        Assert.Equal(
            [(":status: 103\nlink: a", false), (":status: 200", false), ("", false), ("sum: 7", true)],
            _server.Sent().Select(frame => (frame.Fields, frame.EndsStream)));
        Assert.True(_server.Session.IsIdle);
    }

    [Fact]
    public void The_response_to_HEAD_ends_with_its_head()
    {
        _server.Write(_server.Send(Headers(1, true, [":method: HEAD", .. Get[1..]])), "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n");
        Assert.Equal([(":status: 200\ncontent-length: 9", true)], _server.Sent().Select(frame => (frame.Fields, frame.EndsStream)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_error_before_any_message_has_a_status_inside_and_reaches_the_client_in_the_services_frames(bool isOneFrame)
    {
        var call = _client.Call();
        string[] error = ["grpc-status: 5", "grpc-message: gone"];
        _client.Send(isOneFrame ? Headers(1, true, [.. Response, .. error]) : [.. Headers(1, false, Response), .. Headers(1, true, error)]);
        var inside = _client.Read(call);
        Assert.StartsWith("HTTP/1.1 404 ", inside);

        _server.Write(_server.Send(Headers(1, false, Call), Data(1, true, "x")), inside);
        string[][] expected = isOneFrame ? [[.. Response, .. error]] : [Response, error];
        var sent = _server.Sent();
        Assert.Equal(expected.Select(fields => fields.Order()), sent.Select(frame => frame.Fields.Split('\n').Order()));
        Assert.True(sent[^1].EndsStream);
    }

    [Fact]
    public void A_response_that_ends_without_a_status_keeps_its_two_frames()
    {
        var call = _client.Call();
        _client.Send(Headers(1, false, Response), Data(1, true, ""));
        _server.Write(_server.Send(Headers(1, true, Call)), _client.Read(call));
        Assert.Equal([(HeadersType, false), (DataType, true)], _server.Sent().Select(frame => (frame.Type, frame.EndsStream)));
    }

    [Fact]
    public void A_call_that_ends_before_its_request_tells_the_client_to_stop_and_takes_what_was_under_way()
    {
        _server.Write(_server.Send(Headers(1, false, Call)), "HTTP/1.1 403 No\r\ngrpc-status: 7\r\nContent-Length: 0\r\n\r\n");
        _server.Send(Data(1, false, "late"), Headers(1, true, "a: b"));
        Assert.Equal([(1, Http2Error.NoError)], _server.Errors());
    }

    [Fact]
    public void Only_what_a_service_has_surely_not_seen_counts_as_unprocessed()
    {
        Http2Stream[] calls = [_client.Call(), _client.Call(), _client.Call(), _client.Call(), _client.Session.Open(isSecure: false)!];
        _client.Send(Reset(1, Http2Error.RefusedStream), Reset(3, Http2Error.InternalError), GoAway(5));
        Assert.Null(calls[2].Failure);
        Assert.Null(_client.Session.Open(isSecure: false));
        _client.Session.End(Http2Error.NoError, "lost");
        Assert.Equal([true, false, false, true, true], calls.Select(call => call.Failure!.IsUnprocessed));
    }

    [Fact]
    public void A_service_is_given_no_more_streams_than_it_allows()
    {
        var client = new SessionEnd(isServer: false, (3, 2));
        var first = client.Call();
        client.Call();
        Assert.Null(client.Session.Open(isSecure: false));
        client.Session.Abort(first, Http2Error.Cancel);
        Assert.Equal([(1, Http2Error.Cancel)], client.Errors());
        Assert.NotNull(client.Session.Open(isSecure: false));
    }

    [Fact]
    public void Calls_cross_two_sessions_whole_in_pieces_of_any_size() =>
        Gen.Select(Gen.OneOf(Gen.Int[1, 40], Gen.Int[1, 90_000]).List[0, 3].List[1, 4], Gen.Int).Sample(
            sample =>
            {
                var (calls, chance) = (sample.Item1, new Random(sample.Item2));
                var (client, server) = (new Http2Session(isServer: false), new Http2Session(isServer: true));
                var flows =
                    calls.Select((sizes, i) => new Flow(client, client.Open(isSecure: true)!, $"POST /a/{i} HTTP/1.1", sizes)).ToList();
                List<(Http2Session Session, Http2Stream Stream, StringBuilder Text)> readers =
                    [.. flows.Select(one => (client, one.Stream, new StringBuilder()))];
                List<byte> up = [], down = [];
                for (var step = 0; !(client.IsIdle && server.IsIdle && readers.TrueForAll(one => !one.Stream.IsReadable)); step++)
                {
                    Assert.True(step < 100_000, "the calls are stuck");
                    flows[chance.Next(flows.Count)].Write(Size());
                    Carry(client, server, up, Size());
                    Carry(server, client, down, Size());
                    while (server.TakeChanged() is { } stream)
                    {
                        if (readers.Exists(one => one.Stream == stream)) continue;
                        readers.Add((server, stream, new()));
                    }

                    var (session, read, text) = readers[chance.Next(readers.Count)];
                    var buffer = new byte[Size()];
                    if (read.IsReadable) text.Append(Encoding.Latin1.GetString(buffer, 0, session.Read(read, buffer)));
                    if (session == server && read is { IsReceived: true, IsReadable: false } && !flows.Exists(one => one.Stream == read))
                        flows.Add(new Flow(server, read, "HTTP/1.1 200 OK", calls[text["POST /a/".Length] - '0']));
                }

                var expected = calls.Select(sizes => Flow.BodyOf(sizes) + "sum: 7\r\n").ToArray();
                Assert.Equal(expected.Concat(expected).Order(), readers.Select(one => Decoded(one.Text.ToString())).Order());

                int Size() => chance.Next(2) == 0 ? chance.Next(1, 30) : chance.Next(1, 40_000);
            },
            iter: 60);

    private static void Carry(Http2Session from, Http2Session to, List<byte> line, int size)
    {
        line.AddRange(TakeBytes(from));
        line.RemoveRange(0, to.Receive([.. line.Take(size)], 0));
        Assert.Null(to.Failure);
    }

    private static string Decoded(string message)
    {
        var (chunks, body) = (new ChunkedDecoder(takesPadding: false), new StringBuilder());
        ReadOnlySpan<byte> rest =
            Encoding.Latin1.GetBytes(message[(message.IndexOf(Chunked, StringComparison.Ordinal) + Chunked.Length)..]);
        for (int taken; chunks.Step(rest, out taken, out var start, out var length, out _) == ChunkedStep.Data; rest = rest[taken..])
            body.Append(Encoding.Latin1.GetString(rest.Slice(start, length)));
        return body + Encoding.Latin1.GetString(chunks.Trailers);
    }

    // One message that is being written, with a head that needs CONTINUATION.
    private sealed class Flow(Http2Session session, Http2Stream stream, string firstLine, List<int> sizes)
    {
        private ReadOnlyMemory<byte> _left = Encoding.Latin1.GetBytes(
            $"{firstLine}\r\nLong: {new string('x', Bounds.JoinedSendSizeMax)}\r\n{Chunked}"
            + string.Concat(sizes.Select(size => $"{size:x}\r\n{BodyOf([size])}\r\n")) + "0\r\nSum: 7\r\n\r\n");

        public Http2Stream Stream => stream;

        public static string BodyOf(List<int> sizes) =>
            string.Concat(sizes.SelectMany(size => Enumerable.Range(size, size)).Select(number => (char)(number % 251)));

        public void Write(int size) => _left = _left[session.Write(stream, _left.Span[..Math.Min(size, _left.Length)])..];
    }
}
