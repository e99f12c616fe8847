namespace Cheops.Proto.Http2;

/// <summary>Why a stream has ended before both of its messages did.</summary>
/// <param name="Reason">For a person.</param>
/// <param name="IsUnprocessed">Whether the peer has surely done nothing with it (RFC 9113 8.7).</param>
public sealed record StreamFailure(string Reason, bool IsUnprocessed = false);

/// <summary>One stream of a <see cref="Http2Session"/>: one request and its response. Only its session changes it.</summary>
public sealed class Http2Stream
{
    // Fields, since they are changed in place.
    internal IncomingMessage Incoming;
    internal OutgoingMessage Outgoing = new();

    internal Http2Stream()
    {
    }

    /// <summary>Whatever the session's user keeps with it.</summary>
    public object? Owner { get; set; }

    /// <summary>Whether it is a gRPC call.</summary>
    public bool IsGrpc { get; internal init; }

    /// <summary>Whether the peer has opened it.</summary>
    public bool IsServed { get; internal init; }

    /// <summary>Whether this side has let go of it.</summary>
    public bool IsAborted { get; internal set; }

    /// <summary>Whether something can be read.</summary>
    public bool IsReadable => Incoming.IsReadable;

    /// <summary>Whether a response's head has come, and waits for <see cref="Http2Session.ReleaseHead"/> or for what follows.</summary>
    public bool HoldsResponse => Incoming.IsHeld && !IsServed;

    /// <summary>Whether the peer's message has come whole.</summary>
    public bool IsReceived => Incoming.IsEnded;

    /// <summary>Whether this side's message was written whole.</summary>
    public bool IsSent => Outgoing.IsEnded;

    /// <summary>Why nothing more comes, and nothing more can be written; null otherwise.</summary>
    public StreamFailure? Failure { get; internal set; }

    /// <summary>Its id; 0 while this side has opened it and written nothing.</summary>
    internal int Id { get; set; }

    /// <summary>Whether its request is a HEAD, whose response has no body.</summary>
    internal bool IsHead { get; init; }

    /// <summary>Whether this side's request goes by TLS.</summary>
    internal bool IsSecure { get; init; }

    internal int HeadSize { get; init; }

    internal long OpenedMs { get; init; }

    internal long SendWindow { get; set; }

    internal int ReceiveWindow { get; set; } = Http2Session.StreamWindowSize;

    /// <summary>Bytes that were read, and for which the peer has no new credit yet.</summary>
    internal int Uncredited { get; set; }

    internal bool IsClosed { get; set; }

    internal bool IsChanged { get; set; }

    /// <summary>The queue in which it waits to write; null for none.</summary>
    internal List<Http2Stream>? Queue { get; set; }
}
