using System.Threading.Tasks.Sources;
using Cheops.Proto.Http;
using Cheops.Proto.Http2;

namespace Cheops.Agent.Transport.Http2;

/// <summary>The peer has refused a stream, and has done nothing with it.</summary>
internal sealed class StreamRefusedException(string message) : IOException(message);

/// <summary>One stream of a <see cref="Http2Connection"/>, as the bytes of one exchange of HTTP/1.1.</summary>
/// <remarks>
/// The end of the peer's message is no end of the input: a read after it waits, and fails when the peer resets the stream. A request's
/// end therefore does not look like a client that has gone.
/// </remarks>
internal sealed class Http2Transport : ByteTransport, IValueTaskSource<int>, IValueTaskSource
{
    /// <summary>How long a response's head waits for what follows it, while the client may be waiting for it to go on.</summary>
    internal const int HoldInDialogueMs = 25;

    /// <summary>The same after the request has ended. A busy etcd sent an error's trailers up to 32 ms after its headers.</summary>
    internal const int HoldMs = 250;

    private readonly Http2Connection _connection;
    private readonly Http2Stream _stream;
    private ManualResetValueTaskSourceCore<int> _receiving;
    private ManualResetValueTaskSourceCore<bool> _sending;
    private Memory<byte> _buffer;
    private ReadOnlyMemory<byte> _unsent;
    private Action? _whenReset;
    private ITimer? _hold;
    private bool _isReceiving;
    private bool _isEnded;

    /// <summary>Becomes the stream's owner. Under the connection's lock.</summary>
    public Http2Transport(Http2Connection connection, Http2Stream stream)
    {
        (_connection, _stream) = (connection, stream);
        stream.Owner = this;
    }

    /// <summary>Whether it is a gRPC call.</summary>
    public bool IsGrpc => _stream.IsGrpc;

    public override bool IsQuiet => !_stream.IsReadable;

    private Http2Session Session => _connection.Session;

    internal override void WhenReset(Action action) => _whenReset = action;

    public override ValueTask<int> ReceiveAsync(Memory<byte> buffer)
    {
        int count;
        bool needsSending;
        lock (_connection.Gate)
        {
            if (!TryRead(buffer, out count))
            {
                _receiving.Reset();
                (_buffer, _isReceiving) = (buffer, true);
                return new(this, _receiving.Version);
            }

            needsSending = _connection.NeedsSending;
        }

        if (needsSending) _connection.SendSoon();
        return count < 0 ? ValueTask.FromException<int>(Error()) : new(count);
    }

    public override ValueTask SendAsync(ReadOnlyMemory<byte> data)
    {
        ValueTask sending;
        bool needsSending, hasFailed;
        lock (_connection.Gate)
        {
            _unsent = data;
            _sending.Reset();
            sending = !TryWrite(out var isWritten) ? new(this, _sending.Version) : isWritten ? default : ValueTask.FromException(Error());
            (needsSending, hasFailed) = (_connection.NeedsSending, _stream.Failure is not null);
        }

        if (needsSending) _connection.SendSoon();
        if (hasFailed) Wake();
        return sending;
    }

    /// <summary>The message has ended its stream already. Reads end too from now on.</summary>
    public override ValueTask EndSendAsync()
    {
        lock (_connection.Gate) _isEnded = _stream.IsSent;
        if (_isEnded) Wake();
        else Abort();
        return _isEnded ? default : ValueTask.FromException(Error());
    }

    public override bool TryConclude()
    {
        lock (_connection.Gate)
        {
            if (_stream is not { IsSent: true, IsReceived: true }) return false;

            // Waking a read that only watches for the peer's going would cost an exception for each request.
            _isReceiving = false;
            return true;
        }
    }

    internal override void EndCall(GrpcCode code, string message)
    {
        lock (_connection.Gate) Session.EndCall(_stream, code, message);
        _connection.SendSoon();
    }

    public override void Abort() => Abort(_stream.IsServed ? Http2Error.InternalError : Http2Error.Cancel);

    /// <summary>Tells the client that nothing of its request was done, so that it may send it again.</summary>
    public void Refuse() => Abort(Http2Error.RefusedStream);

    /// <summary>Finishes the read and the write that wait, as far as they can be. Not under the lock.</summary>
    public void Wake()
    {
        var count = 0;
        var isWritten = false;
        bool hasRead, hasWritten, needsSending;
        Action? whenReset = null;
        lock (_connection.Gate)
        {
            hasWritten = !_unsent.IsEmpty && TryWrite(out isWritten);
            hasRead = _isReceiving && TryRead(_buffer, out count);
            if (hasRead) (_isReceiving, _buffer) = (false, default);
            if (_stream is { Failure: not null, IsSent: false }) (whenReset, _whenReset) = (_whenReset, null);
            if (_stream.HoldsResponse) _hold ??= Hold();
            needsSending = _connection.NeedsSending;
        }

        if (needsSending) _connection.SendSoon();
        whenReset?.Invoke();
        if (hasWritten && isWritten) _sending.SetResult(true);
        else if (hasWritten) _sending.SetException(Error());
        if (hasRead && count >= 0) _receiving.SetResult(count);
        else if (hasRead) _receiving.SetException(Error());
    }

    protected override void Dispose(bool disposing) => Abort();

    private void Abort(Http2Error error)
    {
        lock (_connection.Gate)
        {
            if (_stream.IsAborted) return;
            _whenReset = null;

            // The response is whole, and only the rest of the request is not wanted (RFC 9113 8.1).
            Session.Abort(_stream, _stream is { IsServed: true, IsSent: true } ? Http2Error.NoError : error);
            _hold?.Dispose();
        }

        Wake();
    }

    private ITimer Hold() => _connection.Time.CreateTimer(
        static state => ((Http2Transport)state!).ReleaseHead(), this,
        TimeSpan.FromMilliseconds(_stream.IsSent ? HoldMs : HoldInDialogueMs), Timeout.InfiniteTimeSpan);

    private void ReleaseHead()
    {
        lock (_connection.Gate) Http2Session.ReleaseHead(_stream);
        Wake();
    }

    // False while the read must wait. The count is -1 for an error.
    private bool TryRead(Memory<byte> buffer, out int count)
    {
        count = _stream.IsReadable ? buffer.IsEmpty ? 0 : Session.Read(_stream, buffer.Span) : _isEnded ? 0 : -1;
        return count >= 0 || _stream.Failure is not null;
    }

    // False while the write must wait.
    private bool TryWrite(out bool isWritten)
    {
        _unsent = _unsent[Session.Write(_stream, _unsent.Span)..];
        isWritten = _unsent.IsEmpty;
        if (!isWritten && _stream is { Failure: null, IsSent: false }) return false;
        _unsent = default;
        return true;
    }

    private IOException Error() => _stream.Failure switch
    {
        { IsUnprocessed: true } refusal => new StreamRefusedException(refusal.Reason),
        var failure => new IOException(failure?.Reason ?? "the stream has ended"),
    };

    int IValueTaskSource<int>.GetResult(short token) => _receiving.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _receiving.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _receiving.OnCompleted(continuation, state, token, flags);

    void IValueTaskSource.GetResult(short token) => _sending.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _sending.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _sending.OnCompleted(continuation, state, token, flags);
}
