using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Http2;
using Cheops.Tests.Fuzz.Http2;
using static Cheops.Tests.Fuzz.Http2.Frames;

namespace Cheops.Tests.Unit.Http2;

/// <summary>The errors of RFC 9113, windows, and floods.</summary>
public sealed class SessionBoundsTests
{
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

    private static readonly byte[] Open = Headers(1, false, Post);

    private static readonly Dictionary<string, (byte[] Frames, int Stream, Http2Error Error)> Violations = new()
    {
        ["a frame that is too large"] = (Frame(DataType, 0, 1, new byte[16_385]), 0, Http2Error.FrameSizeError),
        ["DATA on the connection"] = (Data(0, false, "x"), 0, Http2Error.ProtocolError),
        ["DATA on an idle stream"] = (Data(1, false, "x"), 0, Http2Error.ProtocolError),
        ["DATA after the end"] = ([.. Headers(1, true, Get), .. Data(1, false, "x")], 1, Http2Error.StreamClosed),
        ["DATA after a reset"] = ([.. Open, .. Reset(1, Http2Error.Cancel), .. Data(1, false, "x")], 1, Http2Error.StreamClosed),
        ["DATA beyond the window"] = ([.. Open, .. Full(1), .. Data(1, false, "x")], 1, Http2Error.FlowControlError),
        ["padding beyond the frame"] = ([.. Open, .. Frame(DataType, Padded, 1, 2, 0)], 0, Http2Error.ProtocolError),
        ["an even stream"] = (Headers(2, true, Get), 0, Http2Error.ProtocolError),
        ["a lower stream"] = ([.. Headers(5, true, Get), .. Headers(3, true, Get)], 0, Http2Error.ProtocolError),
        ["a stream again"] = ([.. Open, .. Reset(1, Http2Error.Cancel), .. Open], 0, Http2Error.StreamClosed),
        ["trailers without an end"] = ([.. Open, .. Headers(1, false, "a: b")], 1, Http2Error.ProtocolError),
        ["trailers with a path"] = ([.. Open, .. Headers(1, true, ":path: /")], 1, Http2Error.ProtocolError),
        ["a frame within a header block"] = ([.. Frame(HeadersType, 0, 1, 0x82), .. Ping()], 0, Http2Error.ProtocolError),
        ["CONTINUATION alone"] = (Frame(ContinuationType, EndHeaders, 1), 0, Http2Error.ProtocolError),
        ["a push"] = ([.. Open, .. Frame(PushType, EndHeaders, 1, 0, 0, 0, 2)], 0, Http2Error.ProtocolError),
        ["a short PING"] = (Frame(PingType, 0, 0, 1), 0, Http2Error.FrameSizeError),
        ["a small frame size"] = (Frames.Settings((5, 100)), 0, Http2Error.ProtocolError),
        ["a large initial window"] = (Frames.Settings((4, 1L << 31)), 0, Http2Error.FlowControlError),
        ["no credit"] = (Window(0, 0), 0, Http2Error.ProtocolError),
        ["too much credit"] = (Window(0, int.MaxValue), 0, Http2Error.FlowControlError),
        ["too much credit for a stream"] = ([.. Open, .. Window(1, int.MaxValue)], 1, Http2Error.FlowControlError),
    };

    // What is sent for a number, and how many of them are taken at most.
    private static readonly Dictionary<string, (Func<int, byte[]> Frames, int CountMax)> Floods = new()
    {
        ["streams"] = (i => Headers((2 * i) + 1, false, Post), Http2Session.StreamCountMax + FloodBudget.BurstMax),
        ["resets"] = (i => [.. Headers((2 * i) + 1, true, Get), .. Reset((2 * i) + 1, Http2Error.Cancel)], FloodBudget.BurstMax),
        ["provoked resets"] = (i => [.. Headers((2 * i) + 1, true, Get), .. Window((2 * i) + 1, 0)], FloodBudget.BurstMax),
        ["empty CONTINUATION"] = (i => Frame(i == 0 ? HeadersType : ContinuationType, 0, 1), FrameReader.BlockFramesMax),
        ["full CONTINUATION"] = (i => Frame(i == 0 ? HeadersType : ContinuationType, 0, 1, new byte[16_384]), 8),
        ["unread PING"] = (_ => Ping(), FloodBudget.BurstMax + 1),
        ["unread SETTINGS"] = (_ => Frames.Settings(), FloodBudget.BurstMax + 1),
        ["empty DATA"] = (i => i == 0 ? Open : Data(1, false, ""), FloodBudget.BurstMax + 1),
        ["PRIORITY"] = (_ => Frame(PriorityType, 0, 3, 0, 0, 0, 0, 1), FloodBudget.BurstMax),
    };

    private readonly SessionEnd _server = new();

    public static TheoryData<string> ViolationNames => [.. Violations.Keys];

    public static TheoryData<string> FloodNames => [.. Floods.Keys];

    private static byte[] Full(int stream) => [.. new byte[65_535].Chunk(16_384).SelectMany(piece => Frame(DataType, 0, stream, piece))];

    [Theory, MemberData(nameof(ViolationNames))]
    public void A_violation_ends_its_stream_or_the_connection(string name)
    {
        var (frames, stream, error) = Violations[name];
        _server.Send(frames);
        Assert.Equal([(stream, error)], _server.Errors());
    }

    [Theory, MemberData(nameof(FloodNames))]
    public void A_flood_is_refused_after_a_fixed_number_of_frames(string name)
    {
        var (frames, countMax) = Floods[name];
        for (var i = 0; i < countMax; i++) _server.Send(frames(i));
        Assert.Null(_server.Session.Failure);
        _server.Send(frames(countMax));
        Assert.Equal((0, Http2Error.EnhanceYourCalm), _server.Errors()[^1]);
        Assert.True(_server.Session.IsOver);
    }

    [Fact]
    public void Pings_whose_replies_are_read_are_no_flood()
    {
        for (var i = 0; i < 10 * FloodBudget.BurstMax; i++)
        {
            _server.Send(Ping());
            Assert.Equal(PingType, Assert.Single(_server.Sent()).Type);
        }
    }

    [Theory]
    [InlineData("after its response began")]
    [InlineData("after a while")]
    [InlineData("beside others that finish")]
    public void A_client_may_cancel_any_number_of_calls(string when)
    {
        for (var id = 1; id < 20 * FloodBudget.BurstMax; id += 4)
        {
            var stream = _server.Send(Headers(id, true, Get));
            if (when == "after its response began") _server.Write(stream, "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n");
            else if (when == "after a while") _server.NowMs += 100;
            else _server.Write(_server.Send(Headers(id + 2, true, Get)), Ok);
            _server.Send(Reset(id, Http2Error.Cancel));
            Assert.Empty(_server.Errors());
        }
    }

    [Fact]
    public void A_small_block_that_stands_for_huge_headers_costs_one_head_and_only_its_own_request()
    {
        byte[] get = [0x82, 0x86, 0x84];
        var stream = _server.Send(Blocks(1, true, [.. get, .. Literal($"a: {new string('x', 4_000)}", 0x40), .. Indexed(100_000)]));
        var text = _server.Read(stream);
        Assert.InRange(text.Length, Bounds.HeadSizeMax, Bounds.HeadSizeMax + 8_192);
        new HeadParser().Parse(System.Text.Encoding.ASCII.GetBytes(text), new RequestHead(), out _, out var refusal);
        Assert.Equal(HttpRefusal.HeadTooLarge, refusal);

        // Heads just below the bound are bounded together.
        for (var id = 3; id < 200; id += 2) _server.Send(Blocks(id, true, [.. get, .. Indexed(15)]));
        Assert.InRange(_server.Session.StreamCount, 60, StreamEvents.HeadSizesMax / 60_000);
        Assert.All(_server.Errors(), error => Assert.Equal(Http2Error.RefusedStream, error.Error));

        static IEnumerable<byte> Indexed(int count) => Enumerable.Repeat((byte)0xbe, count);
    }

    [Fact]
    public void A_stream_gets_credit_only_when_it_is_read_and_unread_ones_leave_the_connection_its_window()
    {
        long credit = 0, window = 65_535 + Take(new Http2Session(isServer: true)).Single(frame => frame.Type == WindowType).Number;
        Http2Stream last = null!;
        for (var id = 1; id <= 2 * StreamTable.UnreadCountMax; id += 2) last = _server.Send(Headers(id, false, Post), Full(id));
        Assert.Empty(_server.Sent());
        for (var round = 1; round <= 200; round++)
        {
            _server.Read(last);
            var updates = _server.Sent();
            Assert.Equal(65_535, updates.Where(frame => frame.Stream != 0).Sum(frame => frame.Number));
            credit += updates.Where(frame => frame.Stream == 0).Sum(frame => frame.Number);
            Assert.True(window + credit >= (StreamTable.UnreadCountMax + round) * 65_535L);
            _server.Send(Full((2 * StreamTable.UnreadCountMax) - 1));
        }
    }

    [Fact]
    public void What_a_connection_holds_unread_is_bounded()
    {
        for (var id = 1; id < 4 * StreamTable.UnreadCountMax; id += 2) _server.Send(Headers(id, false, Post), Full(id));
        Assert.Equal([(0, Http2Error.FlowControlError)], _server.Errors());
    }

    [Fact]
    public void Data_waits_for_credit_and_streams_take_turns_for_that_of_the_connection()
    {
        var server = new SessionEnd(isServer: true, (4, 1_000_000));
        var body = new string('x', 100_000);
        Http2Stream[] streams = [server.Send(Headers(1, true, Get)), server.Send(Headers(3, true, Get))];
        foreach (var stream in streams) server.Write(stream, "HTTP/1.1 200 OK\r\nContent-Length: 900000\r\n\r\n");
        var first = server.Write(streams[0], body);
        server.Sent();
        Assert.Equal(65_535, first + server.Write(streams[0], body));
        Assert.Equal(0, server.Write(streams[1], body));
        server.Sent();
        for (var turn = 0; turn < 4; turn++)
        {
            server.Session.Receive(Window(0, 10), 0);
            Assert.Same(streams[turn % 2], server.Session.TakeChanged());
            Assert.Equal(10, server.Write(streams[turn % 2], body));
            Assert.Null(server.Session.TakeChanged());
        }
    }

    [Fact]
    public void After_GOAWAY_open_streams_finish_and_later_ones_are_refused()
    {
        var stream = _server.Send(Headers(1, true, Get));
        _server.Session.GoAway();
        Assert.Equal(1, Assert.Single(_server.Sent()).Number);
        _server.Send(Headers(3, false, Post), Data(3, true, "x"));
        Assert.Equal([(3, Http2Error.RefusedStream)], _server.Errors());
        Assert.False(_server.Session.IsOver);
        _server.Write(stream, Ok);
        Assert.True(_server.Session.IsOver);
    }
}
