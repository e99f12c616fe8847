using Cheops.Proto.Http;

namespace Cheops.Proto.Http2;

/// <summary>
/// One connection of HTTP/2 (RFC 9113), as a server or a client, without I/O. Frames go in and out on one side. On the other, each stream
/// is read and written as one exchange of HTTP/1.1. Not safe for several threads.
/// </summary>
/// <remarks>
/// After any call there may be bytes for <see cref="TakeOutput"/>, and streams for <see cref="TakeChanged"/>. As a client it carries
/// only gRPC calls.
/// </remarks>
public sealed class Http2Session
{
    /// <summary>Most streams that a client may have open on one connection.</summary>
    public const int StreamCountMax = 1_000;

    /// <summary>Most bytes of a stream that are received and not read: the default, and what a connection of HTTP/1.1 holds.</summary>
    internal const int StreamWindowSize = 65_535;

    /// <summary>Most bytes that may wait to be sent. Streams stop far below it, so only a peer that reads nothing gets there.</summary>
    internal const int OutputSizeMax = 512 * 1024;

    /// <summary>
    /// After so many resets a client opens no further stream, and its open ones stay below the 1,000 resets at which nghttp2 ends a
    /// connection. Some clients' cancellations would otherwise end the calls of others.
    /// </summary>
    internal const int ResetCountMax = 500;

    private static readonly StreamFailure Responded = new("the response has ended");
    private static readonly StreamFailure Aborted = new("the stream was aborted");

    private readonly FrameWriter _frames = new();
    private readonly FloodBudget _budget = new();
    private readonly StreamTable _streams;
    private readonly StreamEvents _events;
    private readonly FrameReader _reader;
    private readonly Action<Http2Error, string>? _refused;
    private bool _hasSaidGoAway;

    /// <summary>Begins a connection. Its first frames are in the output.</summary>
    /// <param name="isServer">Whether the peer opens the streams.</param>
    /// <param name="refused">Told when a stream or the connection ends for something that the peer has sent.</param>
    public Http2Session(bool isServer, Action<Http2Error, string>? refused = null)
    {
        _refused = refused;
        _streams = new StreamTable(_frames);
        _events = new StreamEvents(_streams, _frames, _budget, isServer, reason => refused?.Invoke(Http2Error.ProtocolError, reason));
        _reader = new FrameReader(_events, isServer);
        if (!isServer) _frames.WritePreface();
        _frames.WriteSettings(
            isServer ? (Setting.MaxConcurrentStreams, StreamCountMax) : (Setting.EnablePush, 0),
            (Setting.MaxHeaderListSize, Bounds.HeadSizeMax));
        _streams.NoteUnread(0);
    }

    /// <summary>What a client sends first (RFC 9113 3.4).</summary>
    public static ReadOnlySpan<byte> Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    /// <summary>Whether the peer's first SETTINGS have come, so that it is known to speak HTTP/2.</summary>
    public bool HasSettings => _reader.HasSettings;

    /// <summary>The stream whose header block has begun and not ended; 0 for none.</summary>
    public int UnfinishedHeaders => _reader.BlockStreamId;

    /// <summary>Why the connection has ended with all its streams; null while it has not.</summary>
    public string? Failure { get; private set; }

    /// <summary>How many streams are open.</summary>
    public int StreamCount => _streams.Count;

    /// <summary>Whether <see cref="Open"/> gives a stream. Many clients share a connection, and none may hold up another.</summary>
    public bool TakesStreams => !_events.IsGoingAway && _streams.Count < Math.Min(_streams.PeerCountMax, StreamTable.UnreadCountMax)
        && _streams.ResetCount < ResetCountMax && _streams.LastId + (2L * (_streams.Count + 1)) <= int.MaxValue;

    /// <summary>Whether no stream is open.</summary>
    public bool IsIdle => _streams.Count == 0;

    /// <summary>Whether no stream is open, and none will be.</summary>
    public bool IsOver => Failure is not null || (_events.IsGoingAway && IsIdle);

    /// <summary>Whether there is something to send.</summary>
    public bool HasOutput => _frames.Length > 0;

    /// <summary>Whether so much is to be sent that streams wait.</summary>
    public bool IsFull => !_frames.HasRoom;

    /// <summary>Takes what the peer has sent.</summary>
    /// <param name="nowMs">A time that does not go back.</param>
    /// <returns>How many bytes were taken. The rest is a part of a frame, and must be given again with what follows it.</returns>
    public int Receive(ReadOnlySpan<byte> input, long nowMs)
    {
        if (Failure is not null) return input.Length;
        _events.NowMs = nowMs;
        try
        {
            var taken = _reader.Read(input);
            ConnectionErrorException.ThrowIf(_frames.Length > OutputSizeMax, Http2Error.EnhanceYourCalm, "too many frames are not read");
            return taken;
        }
        catch (ConnectionErrorException e)
        {
            End(e.Error, e.Message);
            _refused?.Invoke(e.Error, e.Message);
            return input.Length;
        }
    }

    /// <summary>Hands over what is to be sent. Its array goes to <see cref="BufferPool"/> after use; it is null for nothing.</summary>
    public ArraySegment<byte> TakeOutput() => _frames.Take();

    /// <summary>The next stream that is new, can be read or written further, or has failed; null for none.</summary>
    public Http2Stream? TakeChanged() => _streams.TakeChanged();

    /// <summary>Opens a stream for a gRPC call; null when the connection takes no further one.</summary>
    /// <param name="isSecure">Whether the connection has TLS.</param>
    public Http2Stream? Open(bool isSecure)
    {
        if (!TakesStreams) return null;
        var stream = new Http2Stream { IsGrpc = true, IsSecure = isSecure };
        _streams.Reserve(stream);
        return stream;
    }

    /// <summary>Reads from a stream that is <see cref="Http2Stream.IsReadable"/>. The peer gets credit for it.</summary>
    public int Read(Http2Stream stream, Span<byte> to)
    {
        var count = stream.Incoming.Read(to, out var dataSize);
        _events.Credit(stream, dataSize);
        _streams.NoteUnread(-dataSize);
        return count;
    }

    /// <summary>Lets a response's head be read although nothing has followed it.</summary>
    public static void ReleaseHead(Http2Stream stream) => stream.Incoming.ReleaseHead();

    /// <summary>Writes as much of a stream's message as the windows and the output take.</summary>
    /// <returns>How many bytes were taken. The rest must be given again when the stream has changed, unless it has failed.</returns>
    public int Write(Http2Stream stream, ReadOnlySpan<byte> message)
    {
        var rest = message;
        while (!rest.IsEmpty && stream is { IsClosed: false, IsSent: false } && TryGetTurn(stream))
        {
            var window = (int)Math.Min(stream.SendWindow, _streams.SendWindow);
            rest = rest[stream.Outgoing.Write(rest, stream, _streams, _frames, window, out var dataSize)..];
            stream.SendWindow -= dataSize;
            _streams.SendWindow -= dataSize;
            if (stream.IsSent) ConcludeSent(stream);
        }

        return message.Length - rest.Length;
    }

    /// <summary>Ends a client's gRPC call with a status, also in the middle of its response.</summary>
    public void EndCall(Http2Stream stream, GrpcCode code, string message)
    {
        if (stream is not { IsServed: true, IsGrpc: true, IsClosed: false, IsSent: false }) return;
        stream.Outgoing.EndWith(code, message, stream, _frames);
        ConcludeSent(stream);
    }

    /// <summary>Ends a stream in any state, and drops what it holds. One that is still open is reset.</summary>
    public void Abort(Http2Stream stream, Http2Error error)
    {
        if (stream is { IsClosed: false, Id: > 0 }) _streams.WriteReset(stream.Id, error);
        stream.Failure ??= Aborted;
        stream.IsAborted = true;
        _streams.Drop(stream);
        if (!stream.IsClosed) _streams.Close(stream);
    }

    /// <summary>Lets the open streams finish, and begins no other.</summary>
    public void GoAway()
    {
        _events.IsGoingAway = true;
        if (_hasSaidGoAway) return;
        _hasSaidGoAway = true;
        _frames.WriteGoAway(_events.LastTakenId, Http2Error.NoError, "");
    }

    /// <summary>Ends the connection with all its streams.</summary>
    public void End(Http2Error error, string reason)
    {
        if (Failure is not null) return;
        if (error != Http2Error.NoError || !_hasSaidGoAway) _frames.WriteGoAway(_events.LastTakenId, error, reason);
        (Failure, _events.IsGoingAway, _hasSaidGoAway) = (reason, true, true);
        _streams.FailAbove(0, new(error == Http2Error.NoError ? reason : $"HTTP/2: {reason}"));
        _reader.End();
    }

    private bool TryGetTurn(Http2Stream stream)
    {
        // A stream without credit of its own is woken by that credit.
        if (stream.Outgoing.NeedsWindow && stream.SendWindow <= 0) return false;
        if (!_frames.HasRoom || (stream.Outgoing.NeedsWindow && _streams.SendWindow <= 0))
        {
            _streams.Await(stream);
            return false;
        }

        return true;
    }

    private void ConcludeSent(Http2Stream stream)
    {
        if (stream.IsReceived)
        {
            _streams.Close(stream);
            _budget.NoteFinishedRequest();
        }
        else if (stream is { IsServed: true, IsGrpc: true })
        {
            // The client need not send the rest (RFC 9113 8.1). Others are told later: curl loses a response if a reset follows at once.
            _streams.WriteReset(stream.Id, Http2Error.NoError);
            _streams.Fail(stream, Responded);
        }
    }
}
