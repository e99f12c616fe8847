using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Http2;

namespace Cheops.Agent.Transport.Http2;

/// <summary>Runs a <see cref="Http2Session"/> over a channel: reads, sends, wakes the streams, and keeps the connection's times.</summary>
/// <remarks>
/// <see cref="Gate"/> guards the session and its streams. Whoever waits for a stream is resumed inline, and never under the lock. The
/// channel is read whatever the streams do, since their windows bound what is held.
/// </remarks>
internal sealed class Http2Connection : IBatchedSender, ITimed
{
    /// <summary>After so many reads without a wait, the thread is left to other connections.</summary>
    private const int ReadsInTurnMax = 4;

    /// <summary>Most reads whose bytes are dropped while the peer's end is awaited.</summary>
    private const int LingerReadsMax = 256;

    // What _awaited is, where it is not the stream whose header block has begun.
    private const int Nothing = 0, Settings = -1, Request = -2, PeersEnd = -3;

    private readonly Channel _channel;
    private readonly Deadlines _deadlines;
    private readonly Deadline _peer;
    private readonly Deadline _stall;
    private readonly Action<Http2Transport>? _serve;
    private readonly TaskCompletionSource<bool> _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource? _sent;
    private int _awaited;
    private int _lingerReads;
    private bool _isDeferred;
    private bool _isSending;
    private bool _isOutputEnded;

    /// <param name="channel">The connection, of which nothing was consumed. Its owner disposes of it after <see cref="RunAsync"/>.</param>
    /// <param name="serve">Takes each stream that a client opens; null where this side is the client.</param>
    /// <param name="refused">Told, under the lock, of what the peer is refused.</param>
    public Http2Connection(Channel channel, Deadlines deadlines, Action<Http2Transport>? serve, Action<Http2Error, string>? refused = null)
    {
        (_channel, _deadlines, _serve) = (channel, deadlines, serve);
        Session = new Http2Session(isServer: serve is not null, refused);
        _peer = deadlines.Register(this);
        _stall = deadlines.Register(() => Break($"nothing was read for {Bounds.WriteStallTimeMaxMs / 1000} s"));
    }

    public Lock Gate { get; } = new();

    public Http2Session Session { get; }

    public TimeProvider Time => _deadlines.Time;

    /// <summary>True once the peer's SETTINGS have come; false when the connection has ended without them.</summary>
    public Task<bool> Ready => _ready.Task;

    /// <summary>Runs until the connection has ended. By then all its streams have failed or finished.</summary>
    public async Task RunAsync()
    {
        var reason = "the connection was closed";
        try
        {
            lock (Gate) Watch();
            SendSoon();
            for (var reads = 0; ;)
            {
                var reading = _channel.Input.ReadAsync();
                reads = reading.IsCompleted ? reads + 1 : 0;
                if (!Take(await reading)) break;
                if (reads >= ReadsInTurnMax) await Scheduling.YieldToAll();
            }
        }
        catch (IOException e)
        {
            reason = e.Message;
        }
        finally
        {
            await FinishAsync(reason);
        }
    }

    /// <summary>Opens a stream for a gRPC call; null when the connection takes no further one.</summary>
    /// <param name="isSecure">Whether the connection has TLS.</param>
    public Channel? TryOpen(bool isSecure)
    {
        lock (Gate)
        {
            if (Session.Open(isSecure) is not { } stream) return null;
            Watch();
            return new BufferedChannel(new Http2Transport(this, stream));
        }
    }

    /// <summary>Lets the open streams finish, and then ends.</summary>
    public void GoAway()
    {
        lock (Gate) Session.GoAway();
        SendSoon();
    }

    /// <summary>Fails the open streams. What was written is still sent, if the peer takes it soon.</summary>
    public void End(string reason)
    {
        lock (Gate)
        {
            Session.End(Http2Error.NoError, reason);
            Watch();
        }

        WakeAll();
        SendSoon();
    }

    /// <summary>Has the session's output sent: at the end of this thread's batch, or else now. Not under the lock.</summary>
    public void SendSoon()
    {
        lock (Gate)
        {
            if (_isSending || (_isDeferred && !Session.IsFull)) return;
            if (!Session.IsFull && SendBatch.TryDefer(this))
            {
                _isDeferred = true;
                return;
            }

            _isSending = true;
        }

        _ = SendAsync();
    }

    /// <summary>Whether the session has anything for <see cref="SendSoon"/> that is not yet arranged. Under the lock.</summary>
    public bool NeedsSending => !_isSending && (Session.IsFull || (!_isDeferred && (Session.HasOutput || Session.IsIdle)));

    void IBatchedSender.Flush()
    {
        lock (Gate)
        {
            _isDeferred = false;
            if (_isSending) return;
            _isSending = true;
        }

        _ = SendAsync();
    }

    /// <summary>Resumes whoever can go on, and hands on new streams. Not under the lock.</summary>
    public void WakeAll()
    {
        while (true)
        {
            Http2Transport transport;
            bool isNew;
            lock (Gate)
            {
                if (Session.TakeChanged() is not { } stream) return;
                isNew = stream.Owner is null;

                // A request that was reset in the same breath costs no more work.
                if (isNew && stream.Failure is not null) continue;
                transport = (Http2Transport?)stream.Owner ?? new Http2Transport(this, stream);
            }

            if (isNew) _serve!(transport);
            else transport.Wake();
        }
    }

    // False when nothing more is to be read.
    private bool Take(ReadResult read)
    {
        var isOwnBatch = SendBatch.TryOpen();
        try
        {
            int taken;
            lock (Gate)
            {
                taken = Session.Receive(read.Buffer.FirstSpan, _deadlines.NowMs);
                if (Session.HasSettings && !_ready.Task.IsCompleted) _ready.TrySetResult(true);
                if (Session.Failure is not null) _ready.TrySetResult(false);
                if (_awaited == PeersEnd && ++_lingerReads > LingerReadsMax) return false;

                // A client that is still reading its last response gives credit.
                if (_awaited == PeersEnd && Session.Failure is null) _awaited = Nothing;
                Watch();
            }

            _channel.Input.AdvanceTo(read.Buffer.GetPosition(taken), read.Buffer.End);
            WakeAll();
            SendSoon();
            return !read.IsCompleted;
        }
        finally
        {
            if (isOwnBatch) SendBatch.Close();
        }
    }

    private async Task SendAsync()
    {
        try
        {
            while (TakeOutput(out var frames))
            {
                // Closing with unread input would reset the connection, and the peer might lose its last responses and the GOAWAY.
                if (frames.Array is null) await SendOrStallAsync(_channel.CompleteOutputAsync());
                else await SendFramesAsync(frames);
            }
        }
        catch (IOException e)
        {
            Break(e.Message);
            lock (Gate)
            {
                _isOutputEnded = true;
                TakeOutput(out _);
            }
        }
    }

    [AsyncMethodBuilder(typeof(ReusedMethodBuilder))]
    private async ValueTask SendFramesAsync(ArraySegment<byte> frames)
    {
        var sending = _channel.Output.WriteAsync(frames);
        var isSlow = !sending.IsCompleted;
        if (isSlow) _stall.Arm(Bounds.WriteStallTimeMaxMs);
        WakeAll();
        await sending;
        if (isSlow) _stall.Disarm();
        BufferPool.Return(frames.Array!);
    }

    private async Task SendOrStallAsync(ValueTask sending)
    {
        _stall.Arm(Bounds.WriteStallTimeMaxMs);
        await sending;
        _stall.Disarm();
    }

    // True with no frames when the output is to be ended; false when nothing is left to send.
    private bool TakeOutput(out ArraySegment<byte> frames)
    {
        lock (Gate)
        {
            frames = Session.TakeOutput();
            if (!_isOutputEnded && frames.Array is not null) return true;
            if (!_isOutputEnded && Session.IsOver) return _isOutputEnded = true;
            if (frames.Array is not null) BufferPool.Return(frames.Array);
            _isSending = false;
            _sent?.TrySetResult();
            Watch();
            return false;
        }
    }

    // Arms the time-out for what the peer owes now, unless that runs already. Under the lock.
    private void Watch()
    {
        var awaited = Session.Failure is not null || _isOutputEnded ? PeersEnd
            : !Session.HasSettings ? Settings
            : Session.UnfinishedHeaders is > 0 and var stream ? stream
            : Session.IsIdle ? Request
            : Nothing;
        if (awaited == _awaited) return;
        _awaited = awaited;
        if (awaited == Nothing) _peer.Disarm();
        else _peer.Arm(awaited switch
        {
            PeersEnd => Bounds.LingerStallTimeMaxMs,
            Request => _serve is null ? Bounds.PoolIdleTimeMaxMs : Bounds.IdleTimeMaxMs,
            _ => Bounds.HeadTimeMaxMs,
        });
    }

    void ITimed.OnDeadline()
    {
        int awaited;
        lock (Gate) awaited = _awaited;
        if (awaited == Request) GoAway();
        else if (awaited == PeersEnd) _channel.Abort();
        else if (awaited != Nothing) End($"settings or headers did not arrive within {Bounds.HeadTimeMaxMs / 1000} s");
    }

    /// <summary>Fails the open streams, and resets the connection.</summary>
    public void Break(string reason)
    {
        lock (Gate) Session.End(Http2Error.NoError, reason);
        _channel.Abort();
        WakeAll();
    }

    private async Task FinishAsync(string reason)
    {
        End(reason);
        _ready.TrySetResult(false);
        lock (Gate) _sent = _isSending || _isDeferred ? new(TaskCreationOptions.RunContinuationsAsynchronously) : null;

        // The time for the peer's end bounds this.
        if (_sent is not null) await _sent.Task;
        _peer.Dispose();
        _stall.Dispose();
    }
}
