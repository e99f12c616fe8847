using System.Text;
using Cheops.Proto.Http2;
using Cheops.Tests.Fuzz.Http2;

namespace Cheops.Tests.Unit.Http2;

/// <summary>A session whose peer is the test, after both sides' SETTINGS.</summary>
internal sealed class SessionEnd
{
    public SessionEnd(bool isServer = true, params (int Name, long Value)[] settings)
    {
        Session = new Http2Session(isServer);
        Send([.. isServer ? Http2Session.Preface : [], .. Frames.Settings(settings)]);
        Sent();
    }

    public Http2Session Session { get; }

    public long NowMs { get; set; }

    /// <summary>Gives the session frames in one piece, and returns the stream that has changed last.</summary>
    public Http2Stream Send(params byte[][] frames)
    {
        byte[] all = [.. frames.SelectMany(frame => frame)];
        Assert.Equal(all.Length, Session.Receive(all, NowMs));
        Http2Stream? last = null;
        while (Session.TakeChanged() is { } stream) last = stream;
        return last!;
    }

    /// <summary>Opens a stream, as a client, with a gRPC call whose request has not ended.</summary>
    public Http2Stream Call()
    {
        var stream = Session.Open(isSecure: false)!;
        Write(stream, "POST /shop.Shop/Price HTTP/1.1\r\nHost: shop\r\nTransfer-Encoding: chunked\r\n\r\n");
        return stream;
    }

    public int Write(Http2Stream stream, string text) => Session.Write(stream, Encoding.Latin1.GetBytes(text));

    public string Read(Http2Stream stream) => Frames.Read(Session, stream, size: 1 << 17);

    public List<SentFrame> Sent() => Frames.Take(Session);

    /// <summary>The resets and GOAWAYs that it has sent, by stream; 0 for the connection.</summary>
    public (int Stream, Http2Error Error)[] Errors() =>
        [.. Sent().Where(frame => frame.Type is Frames.ResetType or Frames.GoAwayType).Select(frame => (frame.Stream, frame.Error))];
}
