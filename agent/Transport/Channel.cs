using System.IO.Pipelines;
using System.Net;
using Cheops.Agent.Support;
using Cheops.Proto.Http;

namespace Cheops.Agent.Transport;

/// <summary>
/// One bidirectional stream of bytes: an accepted or dialed socket, a TLS session, a stream over a link to another
/// site, or a pair in memory. Everything above (HTTP, pools, relays) is written against this type alone, and so runs
/// unchanged over each of them.
/// </summary>
/// <remarks>
/// Reading is pull-based: nothing is read from the network before <see cref="Input"/> is asked, which is what carries
/// back-pressure. An orderly end by the peer shows as <see cref="ReadResult.IsCompleted"/>; a reset, by the peer or
/// by <see cref="Abort"/>, as an <see cref="IOException"/> from the pending or next call, never as an orderly end.
/// Completions may run inline on the thread that polls the sockets: whoever awaits must not block.
/// </remarks>
public abstract class Channel : IDuplexPipe, IAsyncDisposable
{
    /// <summary>What the peer sends.</summary>
    public abstract PipeReader Input { get; }

    /// <summary>What is sent to the peer. A flush completes when the transport has taken the bytes.</summary>
    public abstract PipeWriter Output { get; }

    /// <summary>The peer's address; null where there is none (memory, links).</summary>
    public virtual EndPoint? RemoteEndPoint => null;

    /// <summary>The address the peer reached, while the channel is open; null where there is none.</summary>
    public virtual EndPoint? LocalEndPoint => null;

    /// <summary>
    /// The socket under it, where all that was read is consumed and all that was written is sent: bytes may then pass without being read.
    /// Null for any other channel.
    /// </summary>
    internal virtual ReactorSocket? BareSocket => null;

    /// <summary>The way to another site that it takes; null for none.</summary>
    internal virtual ILine? Line => null;

    /// <summary>The user that the peer's verified TLS certificate names; null without one.</summary>
    public virtual UserIdentity? PeerUser => null;

    /// <summary>Ends our direction in an orderly way after what was flushed; the other direction goes on.</summary>
    /// <exception cref="IOException">The channel was reset.</exception>
    public abstract ValueTask CompleteOutputAsync();

    /// <summary>Drops what was written to <see cref="Output"/> and not flushed; false where that cannot be told.</summary>
    public virtual bool TryDropUnsent() => false;

    /// <summary>
    /// Ends a channel that carries a single exchange, after a whole request and a whole response. The peer knows that as well, so nothing
    /// is sent. A pending read never completes.
    /// </summary>
    /// <returns>False for a channel that has to be ended as usual.</returns>
    public virtual bool TryConclude() => false;

    /// <summary>Has an action called once when the peer resets the stream, even while nobody reads it. Only streams can tell.</summary>
    internal virtual void WhenReset(Action action)
    {
    }

    /// <summary>Gives a client's gRPC call its status before the channel is aborted. Only a stream of HTTP/2 can.</summary>
    internal virtual void EndCall(GrpcCode code, string message)
    {
    }

    /// <summary>Tears both directions down at once. The peer sees a reset. Safe from any thread, more than once.</summary>
    public abstract void Abort();

    /// <summary>Releases the channel; one that was not ended in an orderly way is aborted.</summary>
    public abstract ValueTask DisposeAsync();
}
