using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Interception;

/// <summary>What an <see cref="Exchange"/> has beyond a request and a response when it is a gRPC call: a deadline and a status.</summary>
internal sealed class GrpcCall
{
    private const long NotSent = long.MinValue;

    private static readonly byte[] TimeoutField = Grpc.TimeoutField.ToArray();

    private readonly RequestHead _request;
    private readonly TimeProvider _time;
    private readonly long? _timeoutMs;
    private readonly long _begun;
    private long _sentAt = NotSent;

    public GrpcCall(RequestHead request, TimeProvider time)
    {
        (_request, _time) = (request, time);
        if (!request.TryGet(Grpc.TimeoutField, out var line)) return;
        _timeoutMs = Grpc.ReadTimeout(request.Value(line));
        _begun = time.GetTimestamp();
    }

    /// <summary>The header by which another site's agent learns that a request is a gRPC call.</summary>
    public static ReadOnlySpan<byte> LinkField => "cheops-grpc"u8;

    /// <summary>The code with which the call has ended; null until then, and when its client has cancelled it.</summary>
    public GrpcCode? Code { get; private set; }

    /// <summary>When the site that is being tried had the whole request, as a timestamp; null until then.</summary>
    public long? SentAt => _sentAt == NotSent ? null : _sentAt;

    public bool IsOverdue => _timeoutMs <= SpentMs;

    /// <summary>How long either side may be silent. A stream may pause for as long as its deadline allows, or else a tunnel may.</summary>
    public int WaitMs => _timeoutMs is { } timeout ? (int)Math.Clamp(timeout - SpentMs, 0, int.MaxValue) : Bounds.TunnelIdleTimeMaxMs;

    private long SpentMs => _timeoutMs is null ? 0 : _time.GetElapsedTime(_begun).Ticks / TimeSpan.TicksPerMillisecond;

    /// <summary>Whether a request that has come in is a gRPC call.</summary>
    public static bool Is(RequestHead request, ExchangeOrigin origin) => origin.IsGrpc
        || (origin.Link is not null && request.Has(KnownField.Cheops) && request.TryGet(LinkField, out _) && request.HasGrpcType);

    /// <summary>Prepares the head for the next hop, which gets only the time that is left.</summary>
    public void Prepare(HeadEdits edits, bool isForSite)
    {
        _sentAt = NotSent;
        if (isForSite) edits.Added.Add(LinkField, "?1"u8);
        if (_timeoutMs is not { } timeout || SpentMs is not (> 0 and var spent)) return;
        edits.RemovedNames.Add(TimeoutField);
        edits.Added.Add(TimeoutField, Grpc.WriteTimeout(Math.Max(1, timeout - spent)));
    }

    public void NoteSent() => _sentAt = _time.GetTimestamp();

    /// <summary>Notes the code of a response that is an error as a whole.</summary>
    public void NoteHead(ResponseHead head) => Code = Grpc.CodeIn(head);

    public void NoteTrailers(ReadOnlySpan<byte> trailers)
    {
        if (FieldLines.TryFind(trailers, Grpc.StatusField, out var value)) Code = Grpc.CodeOf(value);
    }

    /// <summary>Ends the call with an error of the agent.</summary>
    /// <param name="isCut">Whether its response has begun.</param>
    public (GrpcCode Code, string Message) Fail(Problem problem, bool isCut)
    {
        var code = Grpc.CodeOf(problem, _request.IsGrpcRead, IsOverdue);

        // That is what a reset of the stream gives. etcd's clients resume a watch after it, and give up after UNKNOWN.
        Code = code = isCut && code == GrpcCode.Unknown ? GrpcCode.Internal : code;
        return (code, $"Cheops at {problem.Site}: {problem.Title}: {Quotes.Shown(problem.Detail)} ({problem.Kind})");
    }
}
