using System.Buffers;
using System.IO.Pipelines;
using Cheops.Agent.Interception;
using Cheops.Agent.Transport;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Calls;

/// <summary>What reading towards an answer's head came to.</summary>
internal enum HeadStep
{
    /// <summary>Not all of it is there.</summary>
    More,
    /// <summary>An interim answer (1xx).</summary>
    Interim,
    /// <summary>The head is there, and the body begins.</summary>
    Head,
    /// <summary>It is no acceptable HTTP.</summary>
    Refused,
    /// <summary>The connection ended before it.</summary>
    End,
}

/// <summary>Has connections that wait for another request.</summary>
internal interface IConnectionKeeper
{
    /// <summary>The service has closed a connection, or says something on it that nobody asked for.</summary>
    void Drop(UpstreamConnection connection);
}

/// <summary>
/// The agent's side of one connection to a service instance, or of one stream to another site's agent: one call or one request
/// of the agent's own at a time.
/// </summary>
public sealed class UpstreamConnection : IAsyncDisposable, IInputOwner
{
    private readonly Channel _channel;
    private HeadParser _parser;
    private bool _offeredUpgradeWithBody;
    private bool _signedIn;
    private OwnConnection? _own;
    private ConnectionLife _life;
    private AwaitedHeads.Batch? _batch;
    private volatile bool _sent;

    internal UpstreamConnection(Channel channel, Deadlines deadlines)
    {
        _channel = channel;
        Input = new InputWatch(channel.Input, this);
        Body = new HttpBody(Input, isAnswer: true);
        Call = new Call(this, deadlines);
    }

    /// <summary>What carries clients' requests over it, one after another.</summary>
    internal Call Call { get; }

    internal InputWatch Input { get; }

    internal PipeWriter Output => _channel.Output;

    internal ILine? Line => _channel.Line;

    /// <summary>Where large bodies come from without being read here; null where they must be.</summary>
    internal ReactorSocket? Socket => _channel.BareSocket;

    /// <summary>The head of the answer.</summary>
    internal ResponseHead Answer { get; } = new();

    /// <summary>The answer's body.</summary>
    internal HttpBody Body { get; }

    /// <summary>Whether it carries a gRPC call, and so no other request after it.</summary>
    internal bool IsGrpc { get; init; }

    /// <summary>Whether it carried a request before this one.</summary>
    internal bool IsReused { get; private set; }

    /// <summary>What broke, in words for a person.</summary>
    internal string Detail { get; private set; } = "";

    /// <summary>The exception that ended the request; a link's tells whether anything can have been executed.</summary>
    internal Exception? Error { get; private set; }

    /// <summary>Whether anything of an answer came.</summary>
    internal bool HasAnswerBegun { get; private set; }

    /// <summary>Whether the whole request was sent.</summary>
    internal bool IsSent
    {
        get => _sent;
        set => _sent = value;
    }

    /// <summary>Whether another request may follow on this connection.</summary>
    /// <remarks>
    /// Not after an upgrade with a body that was not taken up: services are known that look for no body in such a request
    /// and would take it for the next one.
    /// </remarks>
    private bool IsReusable => Answer.KeepAlive && Body.IsComplete && _sent && !_offeredUpgradeWithBody && (!_signedIn || _own is not null);

    private bool IsExchanged => _sent && Body.IsComplete && Answer is { KeepAlive: true, Status: >= 200 };

    /// <summary>Until when it may carry another request.</summary>
    internal ConnectionLife Life
    {
        get => _life;
        init => _life = value;
    }

    /// <summary>What Host says when the client names none; empty when another site's agent is to decide.</summary>
    internal byte[] DefaultHost { get; init; } = [];

    /// <summary>Counts its requests' waits; null where nobody watches them.</summary>
    internal AwaitedHeads? Heads { get; init; }

    /// <summary>Who has it while it waits for another request, and drops it when something comes instead; null when nobody does.</summary>
    internal IConnectionKeeper? Keeper { private get; set; }

    void IInputOwner.OnEarlyInput() => Keeper?.Drop(this);

    internal bool HasInput => Input.IsReady;

    /// <summary>Resets the connection; what is under way fails.</summary>
    internal void Abort() => _channel.Abort();

    /// <summary>Waits for another request, if there may be one.</summary>
    internal bool TryFallQuiet(long nowMs)
    {
        if (IsGrpc || !IsReusable || !_life.FallQuiet(nowMs, KeepAliveOffer.Of(Answer), isOwn: _own is not null)) return false;
        IsReused = true;
        Body.End();
        Answer.Reset();
        Input.Post();
        return true;
    }

    /// <summary>From now on it carries the requests of one client only, who signs in connections.</summary>
    internal void BecomeOwn(OwnConnection own) => _own = own;

    /// <summary>Ends the client's turn on it; null when it is nobody's own, or the turn has ended.</summary>
    internal OwnConnection? EndOwnTurn() => _own is null ? null : Interlocked.Exchange(ref _own, null);

    // ---- one request -------------------------------------------------------------------------------------------------

    /// <summary>Begins a request; its head is written next.</summary>
    /// <param name="method">Its method, by which the answer is read.</param>
    /// <param name="offersUpgradeWithBody">Whether it asks for another protocol and has a body.</param>
    /// <param name="signsIn">Whether it signs in the connection.</param>
    internal void Begin(HttpMethod method, bool offersUpgradeWithBody, bool signsIn)
    {
        HasAnswerBegun = _sent = false;
        _signedIn |= signsIn;
        _offeredUpgradeWithBody = offersUpgradeWithBody;
        Answer.RequestMethod = method;
        _batch = Heads?.Begin();
    }

    private void EndWait(bool isHeard)
    {
        if (Interlocked.Exchange(ref _batch, null) is { } batch) Heads!.End(batch, isHeard);
    }

    /// <summary>Takes what was read towards the answer's head.</summary>
    internal HeadStep TakeHead(ReadResult read)
    {
        if (read.Buffer.IsEmpty) return HeadStep.End;
        HasAnswerBegun = true;
        switch (_parser.Parse(read.Buffer, Answer, out var consumed, out var refusal))
        {
            case ParseStatus.Refused:
                Detail = refusal.Describe();
                return HeadStep.Refused;
            case ParseStatus.NeedMore:
                Input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                return read.IsCompleted ? HeadStep.End : HeadStep.More;
        }

        Input.AdvanceTo(read.Buffer.GetPosition(consumed));
        if (Answer.IsInterim) return HeadStep.Interim;
        EndWait(isHeard: true);
        Body.Begin(Answer.Framing, Answer.ContentLength, IsGrpc);
        return HeadStep.Head;
    }

    /// <summary>Notes what broke; the first counts.</summary>
    internal void Note(Exception e)
    {
        Error ??= e;
        Note(e.Message);
    }

    /// <summary>Notes what broke; the first counts.</summary>
    internal void Note(string detail)
    {
        if (Detail.Length == 0) Detail = detail;
    }

    internal ValueTask<CallFailure> TunnelAsync(Exchange exchange) => Tunnel.RunAsync(exchange, _channel, Input);

    // ---- a request of the agent's own ---------------------------------------------------------------------------------

    /// <summary>Sends a request of the agent's own and keeps the whole answer.</summary>
    /// <param name="request">The request.</param>
    /// <param name="limits">How much and how long.</param>
    /// <exception cref="IOException">The answer was lost, late, too large, or no HTTP.</exception>
    internal async Task<BufferedResponse> AskAsync(OwnRequest request, CallLimits limits)
    {
        var kept = new ArrayBufferWriter<byte>();
        await AskAsync(request, limits.TimeMaxMs, piece =>
        {
            if (kept.WrittenCount + piece.Length > limits.SizeMax)
                throw new IOException($"the response is larger than {limits.SizeMax} bytes");
            kept.Write(piece.Span);
            return default;
        });
        return new BufferedResponse(Answer.Status, BufferedResponse.HeadersOf(Answer), kept.WrittenMemory);
    }

    /// <summary>Sends a request of the agent's own and hands on the answer's body, piece by piece.</summary>
    /// <param name="request">The request.</param>
    /// <param name="timeMaxMs">Milliseconds until the answer's head, and between two pieces of it.</param>
    /// <param name="take">Takes the pieces; <see cref="Answer"/> is there before the first.</param>
    /// <exception cref="IOException">The answer was lost, late, or no HTTP.</exception>
    internal async Task AskAsync(OwnRequest request, int timeMaxMs, Func<ReadOnlyMemory<byte>, ValueTask> take)
    {
        Call.AwaitBody(timeMaxMs);
        Begin(request.MethodKind, false, ConnectionSignIn.IsIn(request.Fields.Written));
        var sending = SendAsync(request);
        for (var step = HeadStep.More; step != HeadStep.Head;)
        {
            step = TakeHead(await Input.ReadAsync());
            if (step == HeadStep.Refused) throw new IOException(Detail);
            if (step == HeadStep.End)
                throw new IOException(
                    HasAnswerBegun
                        ? "the connection was closed in the middle of a response"
                        : "the connection was closed before a response");
        }

        for (ReadOnlyMemory<byte> piece; !(piece = await Body.ReadAsync()).IsEmpty; Call.AwaitBody(timeMaxMs)) await take(piece);
        Call.StopWaiting();

        // An answer may come before the whole request is taken; the connection is then of no further use.
        _sent = sending.IsCompletedSuccessfully;
    }

    private async Task SendAsync(OwnRequest request)
    {
        try
        {
            request.WriteTo(Output);

            // A body that is at hand leaves with its head, so that the service wakes once.
            if (request.Body is not MemoryBody { IsComplete: false }) await Output.FlushAsync();
            if (request.Body is not { } body) return;
            for (ReadOnlyMemory<byte> piece; !(piece = await body.ReadAsync()).IsEmpty;)
                await BodyWriter.WriteAsync(Output, body.Framing, piece);
            BodyWriter.WriteEnd(Output, body.Framing, default);
            if (Output.UnflushedBytes > 0) await Output.FlushAsync();
        }
        catch (IOException e)
        {
            // A service that has answered may close before it took everything; its answer is still read.
            Note(e);
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => new(CloseAsync());

    /// <summary>Resets and releases the connection.</summary>
    internal async Task CloseAsync()
    {
        Keeper = null;
        Call.End();
        EndWait(isHeard: false);
        if (!IsExchanged || !_channel.TryConclude()) _channel.Abort();
        EndOwnTurn()?.Leave();

        // What the body holds is the channel's: it lets go before the channel gives its buffer back.
        Body.End();
        await _channel.DisposeAsync();
        Answer.Reset();
    }
}
