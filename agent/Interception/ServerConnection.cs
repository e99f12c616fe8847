using Cheops.Agent.Applications;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Agent.Tracing;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store;

namespace Cheops.Agent.Interception;

/// <summary>What server connections share.</summary>
/// <param name="Handler">Carries requests out.</param>
/// <param name="Deadlines">Ends what takes too long.</param>
/// <param name="Counters">Counts.</param>
/// <param name="Time">The clock.</param>
/// <param name="Site">This site.</param>
/// <param name="SiteLine">The encoded <c>Cheops-Site</c> field of this site.</param>
/// <param name="Log">Told of every refused or failed request.</param>
public sealed record ServerContext(
    IExchangeHandler Handler,
    Deadlines Deadlines,
    InterceptionCounters Counters,
    TimeProvider Time,
    string Site,
    byte[] SiteLine,
    IRequestLog Log)
{
    /// <summary>Whether the agent finishes what is under way and takes nothing new.</summary>
    public Func<bool> IsDraining { get; init; } = static () => false;

    /// <summary>In which form the clients of a service read errors.</summary>
    public Func<string, IErrorFormat> ErrorsOf { get; init; } = static _ => ProblemErrors.Instance;

    /// <summary>The form that a request shows its client to read, for a service with the default form; null when it shows none.</summary>
    public Func<RequestHead, IErrorFormat?> ErrorsExpectedBy { get; init; } = static _ => null;

    /// <summary>Makes the spans of requests; null for none.</summary>
    internal ServerSpans? Spans { get; init; }

    internal DateLine Date { get; } = new(Time);
}

/// <summary>Told of every request that Cheops itself refused or failed, once.</summary>
public interface IRequestLog
{
    /// <summary>
    /// A request was answered by Cheops, or through no doing of its client's not at all or not to the end: <see cref="Exchange.Failure"/>
    /// tells why.
    /// </summary>
    void Failed(Exchange exchange);

    /// <summary>An error that nobody expected.</summary>
    void Unexpected(Exchange exchange, Exception error);
}

/// <summary>
/// The agent's side of one client's connection, or of one stream of HTTP/2 or from another site's agent: reads a request, has it
/// carried out, and goes on to the next. A connection that begins as HTTP/2 is handed to a <see cref="Http2Server"/>.
/// </summary>
public sealed class ServerConnection
{
    /// <summary>How long what a client still sends is read and dropped after it was answered.</summary>
    private const int LingerTimeMaxMs = 30_000;

    /// <summary>Most bytes that are read and dropped after a connection's last answer.</summary>
    private const long LingerSizeMax = 64L * 1024 * 1024;

    /// <summary>How long the same is done on a stream of HTTP/2, whose client can then be told to stop.</summary>
    private const int StreamLingerTimeMaxMs = 500;

    private readonly Channel _channel;
    private readonly ServerContext _context;
    private readonly Exchange _exchange;
    private readonly bool _isSecure;
    private HeadParser _parser;
    private HttpRefusal _refusal;
    private bool _headBegun;
    private bool _served;
    private bool _serving;
    private long _active;
    private long _readBefore;
    private volatile Http2Server? _http2;

    /// <summary>Takes over <paramref name="channel"/>.</summary>
    public ServerConnection(Channel channel, ExchangeOrigin origin, ServerContext context)
    {
        _channel = channel;
        _context = context;
        _exchange = new Exchange(channel, origin, context);
        _isSecure = origin.Scheme == "https";
    }

    /// <summary>The span of the request that the agent sends to itself over this connection.</summary>
    internal TraceSpan? Within
    {
        init => _exchange.Trace = value;
    }

    /// <summary>Where the streams are counted if the client speaks HTTP/2; null where it may not.</summary>
    internal IStreamSlots? Streams { private get; init; }

    /// <summary>Whether ALPN has chosen HTTP/2.</summary>
    internal bool SpeaksHttp2 { private get; init; }

    /// <summary>Whether it waits for a request of which nothing has come.</summary>
    internal bool IsIdle => _exchange.IsIdle;

    /// <summary>The stream, where another site's agent has opened it; else null.</summary>
    internal InboundStream? Link => _exchange.Origin.Link;

    /// <summary>Whether the time or a drain has ended it while it waited.</summary>
    internal bool IsEnded => _exchange.IsEnded;

    /// <summary>Ends the connection when it next waits for a request; at once if it does.</summary>
    public void Drain()
    {
        if (_http2 is { } http2) http2.Drain();
        else if (IsIdle && !BringsRequest) _exchange.EndIdle();
    }

    // A stream was opened for a request, which is under way even when nothing of it has come.
    private bool BringsRequest => (_exchange.Origin.Link is not null || IsStream) && !_served;

    private bool IsStream => _exchange.Origin.IsHttp2;

    /// <summary>Resets the connection, whatever it does.</summary>
    public void Abort()
    {
        if (_http2 is { } http2) http2.Abort();
        else if (_serving) _exchange.Fail(Problems.AgentEnds());
        else _exchange.AbortClient();
    }

    /// <summary>Serves until the connection ends; never throws.</summary>
    public async Task RunAsync()
    {
        if (!IsStream) _context.Counters.ConnectionOpened();
        try
        {
            // One state machine for the connection's life: what waits in a loop of its own would be one more for each request.
            while (true)
            {
                _exchange.AwaitRequest();

                // Not before: a drain that came meanwhile had found nothing that it could end.
                if (_context.IsDraining() && !BringsRequest) break;
                HeadStep step;
                do
                {
                    step = TakeHead(await _exchange.Input.ReadAsync());
                }
                while (step == HeadStep.More);
                if (step != HeadStep.Taken)
                {
                    await (step == HeadStep.Http2 ? ServeHttp2Async() : RefuseOrEndAsync(step));
                    return;
                }

                var started = Begin();
                try
                {
                    await HandleAsync();
                    ThrowIfUnanswered();
                }
                catch (Exception e) when (DiskErrors.IsOfDisk(e))
                {
                    await _exchange.RespondAsync(Problems.OfDisk(e));
                }
                catch (Exception e) when (e is not (IOException or OutOfMemoryException))
                {
                    _context.Log.Unexpected(_exchange, e);
                    await _exchange.RespondAsync(Problems.Unexpected());
                }

                Ended(started);
                if (!IsFinished) await FinishAsync();
                if (!EndExchange()) break;
                if (_channel.TryConclude() || IsStream) return;
            }

            await LingerAsync();
        }
        catch (IOException)
        {
            // The client is gone: there is nobody to tell.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _context.Log.Unexpected(_exchange, e);
        }
        finally
        {
            if (_serving) Ended(_context.Time.GetTimestamp());
            if (!_exchange.TryTake()) await _exchange.EndedAsync();
            if (_exchange.HeadWasLate) TellOfLateHead();
            if (_exchange.Pump is { IsCompleted: false } pump)
            {
                // It reads from this channel: nothing of the channel is given back before it has stopped.
                _exchange.AbortClient();
                await pump.IgnoringErrors();
            }

            // What the body holds is the channel's: it lets go before the channel gives its buffer back.
            _exchange.RequestBody.End();
            await _channel.DisposeAsync();
            _exchange.End();
            if (!IsStream) _context.Counters.ConnectionClosed();
        }
    }

    // False when the connection is to be closed.
    private bool EndExchange()
    {
        var ends = _exchange.CloseAfter || _exchange.RequestBody.IsRefused;
        _exchange.RequestBody.End();
        _exchange.Request.Reset();
        _exchange.Disarm();
        return !ends || (IsStream && _exchange.RequestBody.IsComplete);
    }

    private async ValueTask ServeHttp2Async()
    {
        _exchange.Disarm();
        _http2 = new Http2Server(_channel, _exchange.Origin, _context, Streams!, _exchange.TellOfConnection);

        // A drain that came meanwhile had found nothing that it could end.
        if (_context.IsDraining()) _http2.Drain();
        await _http2.RunAsync();
    }

    private async ValueTask RefuseOrEndAsync(HeadStep step)
    {
        if (step == HeadStep.Refused) await RefuseAsync();
        await LingerAsync();
    }

    private enum HeadStep
    {
        More,
        Taken,
        Http2,
        Refused,
        End,
    }

    // As much of HTTP/2's preface as looks like a head.
    private static ReadOnlySpan<byte> Http2Line => "PRI * HTTP/2.0\r\n\r\n"u8;

    private HeadStep TakeHead(System.IO.Pipelines.ReadResult read)
    {
        if (read.Buffer.IsEmpty) return HeadStep.End;
        if (!_served && Streams is not null && (SpeaksHttp2 || read.Buffer.FirstSpan.StartsWith(Http2Line)))
        {
            _exchange.Input.AdvanceTo(read.Buffer.Start);
            return _exchange.TryTake() ? HeadStep.Http2 : HeadStep.End;
        }

        switch (_parser.Parse(read.Buffer, _exchange.Request, out var consumed, out _refusal))
        {
            case ParseStatus.Done:
                _exchange.Input.AdvanceTo(read.Buffer.GetPosition(consumed));
                _headBegun = false;
                return _exchange.TryTake() ? HeadStep.Taken : HeadStep.End;
            case ParseStatus.Refused:
                _exchange.Input.AdvanceTo(read.Buffer.End);
                return _exchange.TryTake() ? HeadStep.Refused : HeadStep.End;
        }

        _exchange.Input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        if (read.IsCompleted) return HeadStep.End;
        if (!_headBegun) _exchange.Arm(Exchange.Phase.Head, Bounds.HeadTimeMaxMs);
        _headBegun = true;
        return HeadStep.More;
    }

    private void TellOfLateHead()
    {
        _exchange.ForgetHead();
        _context.Counters.HeadLate();
        _context.Log.Failed(_exchange);
    }

    // The head may be half parsed: nothing of it is used for the answer.
    private async ValueTask RefuseAsync()
    {
        _served = true;
        _context.Counters.Refused(_refusal);
        _exchange.BeginRefused();
        await _exchange.RespondAsync(Problems.Refused(_refusal));
        _context.Log.Failed(_exchange);
    }

    private long Begin()
    {
        _served = true;
        _serving = true;
        _active = _context.Counters.RequestBegun(_exchange.Request.Method, _isSecure);
        _exchange.Begin();
        if (_context.Spans is { } spans) _exchange.Trace = spans.Begin(_exchange.Request);
        _readBefore = _exchange.RequestBody.TotalRead;
        return _context.Time.GetTimestamp();
    }

    private ValueTask HandleAsync() =>
        _active > Bounds.ListenerRequestsMax
            ? _exchange.RespondAsync(Problems.TooBusy())
            : _context.Handler.HandleAsync(_exchange);

    private void ThrowIfUnanswered()
    {
        if (!_exchange.AnswerStarted && !_exchange.ClientGone)
            throw new InvalidOperationException("the handler returned without an answer");
    }

    private void Ended(long started)
    {
        _serving = false;
        _exchange.EndRequest();
        _context.Counters.Received(_exchange.RequestBody.TotalRead - _readBefore);
        _context.Counters.Sent(_exchange.BytesSent);
        var status = _exchange.ClientGone && !_exchange.AnswerStarted ? 0 : _exchange.Status;
        _context.Counters.RequestEnded(
            _exchange.Request.Method, _isSecure, status, _exchange.IsCut, _context.Time.GetElapsedTime(started), _exchange.Grpc?.Code);
        if (_exchange.Failure is not null) _context.Log.Failed(_exchange);
        _context.Spans?.End(_exchange);
    }

    private bool IsFinished => _exchange.RequestBody.IsComplete && _exchange.Pump is null or { IsCompleted: true };

    // What of the request's body was not read is read and dropped, or the client might never come to read the answer.
    private async ValueTask FinishAsync()
    {
        if (_exchange.ClientGone) throw new IOException("the client has disconnected");
        if (IsStream) _exchange.Arm(Exchange.Phase.Unwanted, StreamLingerTimeMaxMs);
        else _exchange.Arm(Exchange.Phase.Linger, LingerTimeMaxMs);
        if (_exchange.Pump is { IsCompleted: false } pump) await pump;
        try
        {
            while (_exchange.RequestBody is { IsComplete: false, IsRefused: false }) await _exchange.RequestBody.ReadAsync();
        }
        catch (HttpRefusalException)
        {
            // The answer is on its way; the connection ends after it.
        }
    }

    // Closing while the client still sends would reset the connection, and the answer might be lost with it.
    private async ValueTask LingerAsync()
    {
        if (_exchange.ClientGone) return;
        if (IsStream && _served)
        {
            await DropInputAsync(Exchange.Phase.Unwanted, StreamLingerTimeMaxMs);
            return;
        }

        if (_exchange.TryTake())
        {
            await _channel.CompleteOutputAsync();
            if (!_served) return;
        }
        else
        {
            await _exchange.EndedAsync();
        }

        await DropInputAsync(Exchange.Phase.Linger, Bounds.LingerStallTimeMaxMs);
    }

    private async ValueTask DropInputAsync(Exchange.Phase phase, int timeMaxMs)
    {
        _exchange.Arm(phase, timeMaxMs);
        for (long dropped = 0; dropped < LingerSizeMax && !(IsStream && _channel.TryConclude());)
        {
            var read = await _exchange.Input.ReadAsync();
            dropped += read.Buffer.Length;
            _exchange.Input.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted) return;
        }
    }
}
