using static Cheops.Proto.Http2.ConnectionErrorException;

namespace Cheops.Proto.Http2;

/// <summary>Applies a peer's frames to the streams of its connection: their states, windows and limits (RFC 9113 5).</summary>
/// <param name="refused">Told of each malformed message.</param>
internal sealed class StreamEvents(StreamTable streams, FrameWriter frames, FloodBudget budget, bool isServer, Action<string> refused)
{
    /// <summary>Most bytes in the heads of a connection's open requests. A few bytes of HPACK can stand for a large head.</summary>
    internal const int HeadSizesMax = 4 * 1024 * 1024;

    /// <summary>A reset counts as useless if it comes so soon, and before the response. The limit of streams bounds later ones.</summary>
    private const int RapidResetMs = 100;

    private readonly HpackDecoder _decoder = new();
    private readonly HeaderBlock _block = new();

    // The last ids that the peer has left out, between two that it has used.
    private (int After, int Before) _skipped;

    public long NowMs { get; set; }

    /// <summary>Whether no further stream begins, since either side has sent GOAWAY.</summary>
    public bool IsGoingAway { get; set; }

    /// <summary>The last stream of the peer that was taken.</summary>
    public int LastTakenId { get; private set; }

    public void OnUseless(string what) => budget.Spend(NowMs, what);

    public void OnPing(ReadOnlySpan<byte> payload) => Reply(FrameType.Ping, payload);

    public void OnSettings(int? window, int? streamCountMax)
    {
        Reply(FrameType.Settings, default);
        streams.PeerCountMax = streamCountMax ?? streams.PeerCountMax;
        if (window is not { } size) return;
        foreach (var stream in streams.Open)
        {
            stream.SendWindow += size - streams.InitialWindow;
            ThrowIf(stream.SendWindow > int.MaxValue, Http2Error.FlowControlError, "a window is too large");
            streams.NoteChanged(stream);
        }

        streams.InitialWindow = size;
    }

    public void OnGoAway(int lastId, Http2Error error)
    {
        OnUseless("GOAWAY frames");
        IsGoingAway = true;
        if (!isServer) streams.FailAbove(lastId, new($"the service is closing its connection ({NameOf(error)})", IsUnprocessed: true));
    }

    public void OnWindowUpdate(int id, int increment)
    {
        if (id == 0)
        {
            ThrowIf(increment == 0, Http2Error.ProtocolError, "WINDOW_UPDATE gives no credit");
            ThrowIf((streams.SendWindow += increment) > int.MaxValue, Http2Error.FlowControlError, "a window is too large");
        }
        else if (Find(id) is { } stream)
        {
            if (increment == 0) Refuse(stream, Http2Error.ProtocolError, "WINDOW_UPDATE gives no credit");
            else if ((stream.SendWindow += increment) > int.MaxValue) Refuse(stream, Http2Error.FlowControlError, "a window is too large");
            else streams.NoteChanged(stream);
        }
    }

    public void OnReset(int id, Http2Error error)
    {
        if (Find(id) is not { } stream) return;
        var isUnprocessed = error == Http2Error.RefusedStream && !stream.Incoming.HasHead;
        streams.Fail(stream, new($"the stream was reset ({NameOf(error)})", isUnprocessed));
        if (isServer && !stream.Outgoing.HasHead && NowMs - stream.OpenedMs < RapidResetMs) OnUseless("streams that are reset at once");
    }

    public void OnData(FrameHead frame, ReadOnlySpan<byte> data)
    {
        var isEnd = frame.Has(FrameHead.EndStream);
        streams.NoteReceived(frame.Length);
        if (data.IsEmpty && !isEnd) OnUseless("empty DATA frames");
        if (Find(frame.StreamId) is not { } stream) OnClosed(frame.StreamId);
        else if (stream.IsReceived) Refuse(stream, Http2Error.StreamClosed, "DATA comes after the end of its stream");
        else if ((stream.ReceiveWindow -= frame.Length) < 0) Refuse(stream, Http2Error.FlowControlError, "DATA exceeds its window");
        else TakeData(stream, data, isEnd, padding: frame.Length - data.Length);
        streams.NoteUnread(0);
    }

    public void OnHeaders(FrameHead frame, ReadOnlySpan<byte> block, bool dependsOnItself)
    {
        // Every block changes the table, also one that nobody needs.
        _block.Reset(isRequest: isServer);
        _decoder.Decode(block, _block);
        var (id, isEnd) = (frame.StreamId, frame.Has(FrameHead.EndStream));
        if (_block.IsTooLarge) OnUseless("headers that are too large");
        if (isServer && id > streams.LastId && id % 2 == 1) Open(id, isEnd, dependsOnItself);
        else if (Find(id) is { } stream) Continue(stream, isEnd);
        else if (isServer && _block.HasMethod) throw Reused(id);
        else OnClosed(id);
        _block.Reset(isRequest: isServer);
    }

    /// <summary>Gives the peer credit for what was read of a stream, once that is worth a frame.</summary>
    public void Credit(Http2Stream stream, int size)
    {
        if ((stream.Uncredited += size) < Http2Session.StreamWindowSize / 4 || stream.IsReceived || stream.IsClosed) return;
        frames.WriteWindowUpdate(stream.Id, stream.Uncredited);
        stream.ReceiveWindow += stream.Uncredited;
        stream.Uncredited = 0;
    }

    // A peer that waits for each reply before it asks again floods nobody, however often it asks.
    private void Reply(FrameType type, ReadOnlySpan<byte> payload)
    {
        if (frames.HasReply) OnUseless("PING and SETTINGS frames whose replies are not read");
        frames.WriteReply(type, payload);
    }

    // Null for a stream that is closed. The agent never pushes, and takes no push, so even ids stay idle.
    private Http2Stream? Find(int id)
    {
        ThrowIf(id > streams.LastId || id % 2 == 0, Http2Error.ProtocolError, "a frame is for a stream that was never opened");
        return streams.Find(id);
    }

    private ConnectionErrorException Reused(int id) => new(
        id > _skipped.After && id < _skipped.Before ? Http2Error.ProtocolError : Http2Error.StreamClosed,
        "a request has a stream id that is not higher than the last one");

    // A service may go on with a response for a long time before it sees the reset.
    private void OnClosed(int id)
    {
        if (!isServer || streams.WasReset(id)) return;
        streams.WriteReset(id, Http2Error.StreamClosed);
        OnUseless("frames for closed streams");
    }

    private void Open(int id, bool isEnd, bool dependsOnItself)
    {
        if (id > streams.LastId + 2) _skipped = (streams.LastId, id);
        streams.LastId = id;
        if (IsGoingAway || streams.Count >= Http2Session.StreamCountMax || streams.HeadSizes + _block.Size > HeadSizesMax)
        {
            streams.WriteReset(id, Http2Error.RefusedStream);
            OnUseless("streams beyond the limit");
            return;
        }

        var stream = new Http2Stream
        {
            IsServed = true,
            IsGrpc = _block.IsGrpc,
            IsHead = _block.Method.SequenceEqual("HEAD"u8),
            HeadSize = _block.Size,
            OpenedMs = NowMs,
        };
        streams.Add(stream, LastTakenId = id);

        // NTLM signs in a connection, and the streams of one may be those of many users.
        if (_block is { SignsIn: true, IsGrpc: false }) Reset(stream, Http2Error.Http11Required, "NTLM and Negotiate need HTTP/1.1");
        else Conclude(stream, dependsOnItself ? "a stream depends on itself" : stream.Incoming.BeginRequest(_block, isEnd));
    }

    private void Continue(Http2Stream stream, bool isEnd)
    {
        if (stream.IsReceived) Refuse(stream, Http2Error.StreamClosed, "HEADERS come after the end of their stream");
        else if (stream.Incoming.HasHead) Conclude(stream, isEnd ? stream.Incoming.End(_block) : "trailers do not end their stream");
        else if (_block.Status is >= 100 and < 200 && !isEnd) OnUseless("interim responses");
        else Conclude(stream, stream.Incoming.BeginResponse(_block, isEnd));
    }

    private void TakeData(Http2Stream stream, ReadOnlySpan<byte> data, bool isEnd, int padding)
    {
        var whyMalformed = stream.Incoming.AddData(data);
        if (whyMalformed is null) streams.NoteUnread(data.Length);
        Conclude(stream, whyMalformed ?? (isEnd ? stream.Incoming.End() : null));
        Credit(stream, padding);
    }

    private void Conclude(Http2Stream stream, string? whyMalformed)
    {
        if (whyMalformed is not null)
        {
            Refuse(stream, Http2Error.ProtocolError, whyMalformed);
            return;
        }

        streams.NoteChanged(stream);
        if (stream is not { IsReceived: true, IsSent: true }) return;
        streams.Close(stream);
        budget.NoteFinishedRequest();
    }

    private void Refuse(Http2Stream stream, Http2Error error, string reason)
    {
        refused(reason);
        Reset(stream, error, reason);
    }

    // A reset that the peer provokes frees its stream as one that it sends does.
    private void Reset(Http2Stream stream, Http2Error error, string reason)
    {
        streams.WriteReset(stream.Id, error);
        streams.Fail(stream, new($"HTTP/2: {reason}"));
        if (isServer) OnUseless("streams that had to be reset");
    }

    private static string NameOf(Http2Error error) => error switch
    {
        Http2Error.NoError => "NO_ERROR",
        Http2Error.ProtocolError => "PROTOCOL_ERROR",
        Http2Error.InternalError => "INTERNAL_ERROR",
        Http2Error.RefusedStream => "REFUSED_STREAM",
        Http2Error.Cancel => "CANCEL",
        Http2Error.EnhanceYourCalm => "ENHANCE_YOUR_CALM",
        _ => $"error {(uint)error}",
    };
}
