using Cheops.Proto.Http;

namespace Cheops.Agent.Applications;

/// <summary>
/// Recognizes requests whose signature covers their method and target. Such a request is good only as it was sent: the agent can neither
/// edit it, nor read anything else as its user, nor keep it for a site that is away.
/// </summary>
public interface ISignedRequests
{
    /// <summary>Whether a request has such a signature.</summary>
    bool IsSigned(RequestHead request);

    /// <summary>Whether a signed read of a path certainly is about one resource, and so cannot be a list.</summary>
    bool NamesOneResource(ReadOnlySpan<byte> path);

    /// <summary>Whether a signed change can be replicated: it needs no read, and its record keeps all that is signed.</summary>
    bool IsReplicable(RequestHead request);
}
