using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Transport;
using Cheops.Agent.Transport.Http2;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Store;

namespace Cheops.Agent.Calls;

/// <summary>How sending a call failed.</summary>
internal enum CallFailure : byte
{
    /// <summary>It did not.</summary>
    None,
    /// <summary>The connection ended before any byte of an answer.</summary>
    ClosedBeforeAnswer,
    /// <summary>The connection ended within an answer.</summary>
    AnswerLost,
    /// <summary>The answer is no acceptable HTTP.</summary>
    AnswerInvalid,
    /// <summary>No answer came in time.</summary>
    AnswerLate,
    /// <summary>The client went away.</summary>
    ClientGone,
    /// <summary>The client's body is no acceptable HTTP.</summary>
    BodyRefused,
}

/// <summary>
/// One try at one place: 1. the request is sent as that place gets it, and its answer's head read; 2. whoever made the call
/// looks at <see cref="Outcome"/>; 3. the answer is relayed to the client (<see cref="AnswerClientAsync"/>), read by the agent
/// itself (<see cref="OpenAnswer"/>, <see cref="KeepAnswerAsync"/>), or left unread; 4. the call is released.
/// </summary>
/// <remarks>
/// Any number may be under way for one request of a client; all end with it. An answer that nobody reads costs no memory:
/// back-pressure holds it where it is. A call belongs to its connection and is used again with it, so it must not be
/// touched once it is released. The type is long because each connection has one, and sending, relaying and the time-out end each other:
/// parts of it would be as many objects more.
/// Only a call that carries the client's own request relays interim responses (100, 103). A call lets go of its client before the client
/// has the last of the response, so a client that leaves at once costs no connection to the service.
/// </remarks>
internal sealed class Call : IForClient, ITimed
{
    /// <summary>What must be left of a body so that it passes between two sockets without being read.</summary>
    private const int PassedSizeMin = 128 * 1024;

    private enum Awaited
    {
        Nothing,
        Head,
        Body,
    }

    private readonly UpstreamConnection? _connection;
    private readonly Deadline? _deadline;
    private Exchange _exchange;
    private UpstreamPool? _pool;
    private Rewriting? _rewriting;
    private Question? _question;
    private bool _asFrontProxy;
    private bool _isLate;
    private bool _isForClient;

    private volatile Awaited _awaited;

    /// <summary>Makes the calls of one connection.</summary>
    public Call(UpstreamConnection connection, Deadlines deadlines)
    {
        _connection = connection;
        _deadline = deadlines.Register(this);
        _deadline.Line = connection.Line;
        _exchange = null!;
    }

    /// <summary>A call that could not be sent, since its place was not reached.</summary>
    /// <param name="exchange">For whom.</param>
    /// <param name="problem">Why; null when the client is gone.</param>
    public Call(Exchange exchange, Problem? problem) => (_exchange, Problem) = (exchange, problem);

    /// <summary>A call that is not sent, since its service is known not to respond.</summary>
    public static Call PassedOver(Exchange exchange, string reason) => new(exchange, CallProblems.Unreachable(reason)) { WasLeft = true };

    /// <summary>Whether this agent has passed the place over, or has stopped waiting for it. The place might still respond.</summary>
    public bool WasLeft { get; private set; }

    /// <summary>Whether it goes to another site, whose 403 may mean that its service does not know the credential.</summary>
    public bool MayForbidStranger { get; private set; }

    /// <summary>What the request's head becomes for this place.</summary>
    public HeadEdits Edits { get; } = new();

    /// <summary>What came of it, for whoever decides what is done next.</summary>
    public AttemptOutcome Outcome { get; private set; }

    /// <summary>The code of a gRPC call whose response is an error as a whole; null for any other response, and for none.</summary>
    public GrpcCode? Code => HasAnswer && _connection.IsGrpc ? Grpc.CodeIn(Answer) : null;

    /// <summary>What the outcome says of the service's health. Of gRPC's errors only UNAVAILABLE tells against it.</summary>
    public AttemptOutcome Health =>
        Outcome.Kind == AttemptKind.Answered && Code is not (null or GrpcCode.Unavailable) ? AttemptOutcome.Answered(200) : Outcome;

    /// <summary>What to answer when there is no answer; null when there is one, or the client is gone.</summary>
    public Problem? Problem { get; private set; }

    /// <summary>Whether an answer is there: the application's, or what another site's agent says in its place.</summary>
    [MemberNotNullWhen(true, nameof(_connection))]
    public bool HasAnswer { get; private set; }

    /// <summary>The answer's head, where <see cref="HasAnswer"/>.</summary>
    public ResponseHead Answer => _connection!.Answer;

    /// <summary>What the client is told of the version that the answer shows; null for nothing.</summary>
    public ShownVersion? Version { get; set; }

    /// <summary>Whether the answer is that of a current replica under <c>&amp;&amp;</c>, here or at another site.</summary>
    public bool ShowsVersion => HasAnswer && (Version is not null || (_pool is null && Answer.TryGet(ShownVersion.Field, out _)));

    private Deadline Time => _deadline!;

    /// <summary>Begins a call on a connection that is free.</summary>
    /// <param name="request">The request.</param>
    /// <param name="rewriting">What it becomes there; null when it passes as it is.</param>
    /// <param name="pool">Where the connection goes back to; null for a stream to another site.</param>
    /// <param name="asFrontProxy">Which kind of the pool's connections it is.</param>
    public void Begin(in PlannedRequest request, Rewriting? rewriting, UpstreamPool? pool, bool asFrontProxy)
    {
        MayForbidStranger = pool is null && request.User is null && UserProblems.MayForbidStrangers(request.Profile);
        (_exchange, _question, _rewriting, _pool, _asFrontProxy) = (request.Exchange, request.Question, rewriting, pool, asFrontProxy);
        (Outcome, Problem, HasAnswer, _isLate, _bodyRefusal) = (default, null, false, false, HttpRefusal.None);
        Version = null;
        Edits.Clear();
    }

    /// <summary>An answer is there.</summary>
    public Call Answered(AttemptOutcome outcome)
    {
        (Outcome, HasAnswer) = (outcome, true);
        return this;
    }

    /// <summary>None is, and none will come.</summary>
    /// <param name="failure">How it failed.</param>
    /// <param name="service">The service, for a person.</param>
    public Call Failed(CallFailure failure, string service)
    {
        Problem = CallProblems.Of(failure, service, _connection!, _bodyRefusal);
        Outcome = _connection!.Error is LinkException { NothingExecuted: true } or StreamRefusedException
            ? AttemptOutcome.NotReached
            : AttemptOutcome.Lost;
        return Close();
    }

    /// <summary>It was sent, and its answer is awaited no longer.</summary>
    public Call Left(string reason)
    {
        (Problem, Outcome, WasLeft) = (CallProblems.Late(reason), AttemptOutcome.Lost, true);
        return Close();
    }

    private Call Close()
    {
        Detach();
        _ = _connection!.CloseAsync();
        return this;
    }

    // ---- the place's time, and the client's presence ----------------------------------------------------------------

    /// <summary>From now on the next piece of the answer's body is waited for by the agent itself.</summary>
    /// <param name="ms">For so many milliseconds, until this is called again, or the call is released.</param>
    public void AwaitBody(int ms) => Await(Awaited.Body, ms);

    private void AwaitHead()
    {
        if (!_hasHead) Await(Awaited.Head, _question?.TimeMaxMs ?? _exchange.Grpc?.WaitMs ?? Bounds.ResponseTimeMaxMs);
    }

    private void Await(Awaited what, int ms)
    {
        _awaited = what;
        Time.Arm(ms);
    }

    /// <summary>Nothing is waited for any more.</summary>
    public void StopWaiting()
    {
        _awaited = Awaited.Nothing;
        Time.Disarm();
    }

    void ITimed.OnDeadline()
    {
        // The answer may have begun just as the time passed, or while whoever sends the body gave it more.
        if (_awaited == Awaited.Nothing || (_awaited == Awaited.Head && _hasHead)) return;
        _isLate = true;
        _connection!.Abort();
    }

    void IForClient.End() => Break();

    /// <summary>Breaks the connection off: whoever reads the answer reads no further.</summary>
    public void Break() => _connection!.Abort();

    // ---- the answer -------------------------------------------------------------------------------------------------

    /// <summary>Gives the client what came of it: the answer, or why there is none. The call is released.</summary>
    /// <param name="otherwise">What to answer if the answer cannot be begun; null for one that was lost.</param>
    [AsyncMethodBuilder(typeof(ReusedMethodBuilder))]
    public async ValueTask AnswerClientAsync(Problem? otherwise = null)
    {
        var exchange = _exchange;
        if (!HasAnswer)
        {
            if (Problem is not null) await exchange.RespondAsync(Problem);
            return;
        }

        var failure = await RelayAsync(exchange, _connection);
        var (detail, framing) = (_connection.Detail, Answer.Framing);
        if (failure == CallFailure.AnswerInvalid)
            otherwise = CallProblems.Of(failure, exchange.Origin.Service, _connection, HttpRefusal.None);
        Release();
        if (failure is CallFailure.None or CallFailure.ClientGone) return;

        // Part of the answer is out: the client must see that it is incomplete.
        if (exchange.AnswerStarted) await exchange.CutAsync(Problems.Cut(detail), framing);
        else
            await exchange.RespondAsync(
                failure == CallFailure.AnswerInvalid ? otherwise! : (otherwise ?? CallProblems.Lost()) with { Detail = detail });
    }

    /// <summary>
    /// The answer's body as clients are to see it, for an agent that reads it itself; <see cref="AwaitBody"/> bounds the time.
    /// </summary>
    public BodySource OpenAnswer()
    {
        // What edited the request's head has done so, and is cleared: it is the answer's turn.
        return _rewriting?.Answer(Answer, _connection!.Body, Edits) ?? _connection!.Body;
    }

    /// <summary>Reads the whole answer. The call is released.</summary>
    /// <param name="limits">How much and how long.</param>
    /// <exception cref="IOException">It broke off, took too long, or is too large.</exception>
    public async Task<BufferedResponse> KeepAnswerAsync(CallLimits limits)
    {
        try
        {
            AwaitBody(limits.TimeMaxMs);
            var body = await OpenAnswer().ReadAllAsync(limits.SizeMax);
            return new BufferedResponse(Answer.Status, BufferedResponse.HeadersOf(Answer, Edits), body);
        }
        finally
        {
            Release();
        }
    }

    /// <summary>
    /// Lets go of the connection: back to its pool if it can be used again. Nothing happens when there is none, or a second time.
    /// </summary>
    public void Release()
    {
        if (!HasAnswer) return;
        HasAnswer = false;
        Detach();
        if (_pool is not null) _pool.Release(_connection, _asFrontProxy);
        else _ = _connection.CloseAsync();
    }

    // The client's fate is no longer this call's, and what it still sends is for nobody here.
    private void Detach()
    {
        StopWaiting();
        if (_question is null) _exchange.Disarm();
        LetGoOfClient();
        _isDiscarding = true;
    }

    // Before the client has the last of the answer: many go at once when they have it, and that must not cost the service's connection.
    private void LetGoOfClient()
    {
        if (!_isForClient) return;
        _isForClient = false;
        _exchange.Detach(this);
    }

    /// <summary>Ends the calls of a connection.</summary>
    public void End() => Time.Dispose();

    // ---- sending, and reading up to the response's head -------------------------------------------------------------

    private HttpRefusal _bodyRefusal;
    private volatile bool _isDiscarding;
    private volatile bool _hasHead;

    /// <summary>
    /// Sends the request with <paramref name="body"/> and reads the answer up to its head: a service may answer before it has read the
    /// body.
    /// </summary>
    public ValueTask<CallFailure> SendAsync(BodySource body)
    {
        var (exchange, connection) = (_exchange, _connection!);
        exchange.Attach(this);
        _isForClient = true;
        _question?.Patience?.Attach(this, connection.Line);
        _hasHead = _isDiscarding = false;
        if (_question is null)
        {
            connection.Begin(
                exchange.Request.Method, exchange.Request.IsUpgrade && body.Framing != BodyFraming.None, exchange.Request.SignsIn);
            if (_rewriting is { } other)
                HeadWriter.WriteRequest(
                    connection.Output, exchange.Request, other.Target, Edits, body.Framing, other.BodyLength, connection.DefaultHost);
            else
                HeadWriter.WriteRequest(connection.Output, exchange.Request, exchange.Target, Edits, connection.DefaultHost);
        }
        else
        {
            var isHead = _question.IsHead;
            connection.Begin(isHead ? Proto.Http.HttpMethod.Head : Proto.Http.HttpMethod.Get, false, exchange.Request.SignsIn);
            HeadWriter.WriteGet(
                connection.Output, exchange.Request, _rewriting?.Target ?? _question.Target.Span, Edits, connection.DefaultHost, isHead);
        }

        Edits.Clear();
        return SendCoreAsync(exchange, connection, body);
    }

    [AsyncMethodBuilder(typeof(ReusedMethodBuilder<>))]
    private async ValueTask<CallFailure> SendCoreAsync(Exchange exchange, UpstreamConnection connection, BodySource body)
    {
        try
        {
            if (body.Framing == BodyFraming.None)
            {
                await connection.Output.FlushAsync();
                connection.IsSent = true;
                exchange.WatchClient();
                AwaitHead();
            }
            else
            {
                exchange.AddPump(PumpAsync(exchange, connection, body));
            }
        }
        catch (IOException e)
        {
            // The service may have answered, and closed, before it took the request: what it said is still read.
            connection.Note(e);
        }

        try
        {
            while (true)
            {
                switch (connection.TakeHead(await connection.Input.ReadAsync()))
                {
                    case HeadStep.Head:
                        _hasHead = true;
                        StopWaiting();
                        return CallFailure.None;
                    case HeadStep.Refused: return CallFailure.AnswerInvalid;
                    case HeadStep.End: return Ended(exchange, connection);
                    case HeadStep.Interim when _question is null:
                        await exchange.RelayInterimAsync(connection.Answer);
                        break;
                }
            }
        }
        catch (IOException e)
        {
            connection.Note(e);
            return Ended(exchange, connection);
        }
    }

    private CallFailure Ended(Exchange exchange, UpstreamConnection connection)
    {
        connection.Note("the connection was closed");
        return _bodyRefusal != HttpRefusal.None ? CallFailure.BodyRefused
            : exchange.ClientGone ? CallFailure.ClientGone
            : _isLate ? CallFailure.AnswerLate
            : connection.HasAnswerBegun ? CallFailure.AnswerLost
            : CallFailure.ClosedBeforeAnswer;
    }

    // Runs beside the reading of the answer. What it meets shows there: a client's failure aborts this connection.
    private async Task PumpAsync(Exchange exchange, UpstreamConnection connection, BodySource body)
    {
        while (true)
        {
            ReadOnlyMemory<byte> piece;
            try
            {
                if (!exchange.AnswerStarted) exchange.ArmBody();
                var reading = body.ReadAsync();

                // Nothing more is there yet, and the client may send nothing before it hears what the service says to this much: Expect, or
                // a dialogue.
                if (!reading.IsCompleted) await FlushGatheredAsync(connection);
                piece = await reading;
            }
            catch (BodyAbandonedException)
            {
                return;
            }
            catch (HttpRefusalException e)
            {
                _bodyRefusal = e.Refusal;
                connection.Abort();
                return;
            }
            catch (IOException e)
            {
                // What was kept of the body may be what cannot be read: the client is still there then, and is told.
                connection.Note(e);
                if (DiskErrors.IsOfDisk(e)) connection.Abort();
                else exchange.NoteClientGone();
                return;
            }

            if (_isDiscarding)
            {
                if (piece.IsEmpty) return;
                continue;
            }

            try
            {
                // From here it is the service that takes its time.
                if (!exchange.AnswerStarted) exchange.Disarm();
                AwaitHead();
                if (piece.IsEmpty)
                {
                    exchange.Grpc?.NoteSent();
                    BodyWriter.WriteEnd(connection.Output, body.Framing, body.Trailers);
                    await connection.Output.FlushAsync();
                    AwaitHead();

                    // The last that this call does with its connection: from now on the next one may have it.
                    connection.IsSent = true;
                    exchange.WatchClient();
                    return;
                }

                // Of small chunks that are there at once one send is made: each by itself would cost both sites, and the link, a message.
                if (body.Framing != BodyFraming.Chunked || !BodyWriter.TryGather(connection.Output, body.Framing, piece))
                    await BodyWriter.WriteAsync(connection.Output, body.Framing, piece);
            }
            catch (IOException)
            {
                // The service reads no further. It may have answered all the same, so the answer decides; what the
                // client still sends is dropped, or it would never come to read that answer.
                _isDiscarding = true;
            }
        }
    }

    private async ValueTask FlushGatheredAsync(UpstreamConnection connection)
    {
        if (_isDiscarding || connection.Output.UnflushedBytes == 0) return;
        try
        {
            await connection.Output.FlushAsync();
        }
        catch (IOException)
        {
            // As when a piece of the body cannot be sent.
            _isDiscarding = true;
        }
    }

    // ---- relay --------------------------------------------------------------------------------------------------------

    // Streams the answer to the client, each piece as soon as it is there.
    [AsyncMethodBuilder(typeof(ReusedMethodBuilder<>))]
    private async ValueTask<CallFailure> RelayAsync(Exchange exchange, UpstreamConnection connection)
    {
        if (Answer.Status == 101) return await SwitchAsync(exchange, connection);
        var body = _rewriting?.Answer(Answer, connection.Body, exchange.ResponseEdits) ?? connection.Body;
        body = await exchange.FitAsync(Answer, body, isFromAgent: _pool is null);
        Version?.AddTo(exchange.ResponseEdits);
        var framing = exchange.StartAnswer(Answer, body.Framing, isFromAgent: _pool is null);
        var output = exchange.Output;
        var fromService = true;
        _wasToClient = false;
        var isSent = false;
        try
        {
            while (true)
            {
                fromService = true;
                var reading = body.ReadAsync();
                if (!reading.IsCompleted)
                {
                    // Nothing more is there yet: the client gets what was gathered, and its going away is noticed.
                    fromService = false;
                    isSent = true;
                    await output.FlushAsync();
                    fromService = true;
                    exchange.WatchClient();
                    exchange.Disarm();
                }

                var piece = await reading;
                if (piece.IsEmpty) break;
                fromService = false;
                exchange.Arm(Exchange.Phase.Write, Bounds.WriteStallTimeMaxMs);
                if (connection.Body.IsComplete) LetGoOfClient();

                // Of small chunks that are there at once one send is made; until then it can still be told that one of them is refused.
                if (body.Framing != BodyFraming.Chunked || !BodyWriter.TryGather(output, framing, piece))
                {
                    isSent = true;
                    await BodyWriter.WriteAsync(output, framing, piece);
                }

                exchange.BytesSent += piece.Length;
                if (connection.Body.LeftToPass < PassedSizeMin || body != connection.Body) continue;
                fromService = true;
                if (await TryPassRestAsync(exchange, connection)) break;
            }

            fromService = false;
            LetGoOfClient();
            exchange.EndAnswer(framing, body.Trailers);
            await output.FlushAsync();
            exchange.Disarm();
            _isDiscarding = true;
            return CallFailure.None;
        }
        catch (IOException e)
        {
            connection.Note(e);
            if (!fromService || _wasToClient) exchange.NoteClientGone();
            if (exchange.ClientGone) return CallFailure.ClientGone;
            return !isSent && exchange.TryTakeBack() && e is HttpRefusalException ? CallFailure.AnswerInvalid : CallFailure.AnswerLost;
        }
    }

    private async ValueTask<CallFailure> SwitchAsync(Exchange exchange, UpstreamConnection connection)
    {
        if (!exchange.Request.IsUpgrade || !Answer.IsSwitching)
        {
            connection.Note("the service switched protocols without being asked");
            return CallFailure.AnswerInvalid;
        }

        exchange.StartAnswer(Answer, BodyFraming.None, isFromAgent: _pool is null);
        var failure = await connection.TunnelAsync(exchange);
        if (failure == CallFailure.AnswerLost) connection.Note("the connection to the service broke after the upgrade");
        return failure;
    }

    // ---- large bodies between plain sockets -------------------------------------------------------------------------

    // Whether it was the client's side that was at work when passing failed.
    private bool _wasToClient;

    /// <summary>
    /// Passes the rest of a large body within the system, where both ends are plain sockets and nobody here has to see it. What was read
    /// before is relayed already.
    /// </summary>
    /// <returns>Whether the body has been passed to its end; false when it has to be read here.</returns>
    /// <exception cref="IOException">The service was lost, or the client.</exception>
    private async ValueTask<bool> TryPassRestAsync(Exchange exchange, UpstreamConnection connection)
    {
        var body = connection.Body;
        body.Release();
        if (connection.Socket is not { } from || exchange.Socket is not { } to || SystemPipe.Take() is not { } pipe) return false;
        var held = 0;
        try
        {
            while (body.LeftToPass > 0)
            {
                _wasToClient = false;
                if (!from.TryPassTo(pipe, (int)Math.Min(body.LeftToPass, Bounds.PassedSizeMax), out held))
                {
                    exchange.WatchClient();
                    exchange.Disarm();
                    await from.ReceiveAsync(Memory<byte>.Empty);
                    continue;
                }

                if (held == 0) throw new EndOfStreamException("the connection ended before the message did");
                body.Passed(held);
                if (body.IsComplete) LetGoOfClient();
                _wasToClient = true;
                while (held > 0)
                {
                    exchange.Arm(Exchange.Phase.Write, Bounds.WriteStallTimeMaxMs);
                    var sent = await to.SendFromAsync(pipe, held);
                    held -= sent;
                    exchange.BytesSent += sent;
                }
            }

            return true;
        }
        catch (NotSupportedException)
        {
            SystemPipe.IsSupported = false;
            return false;
        }
        finally
        {
            pipe.Return(isEmpty: held == 0);
        }
    }
}
