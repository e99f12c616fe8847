using System.Net;
using Cheops.Agent.Mesh;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Interception;

/// <summary>Where a request came in.</summary>
public sealed record ExchangeOrigin
{
    /// <summary>The service in front of which it was taken.</summary>
    public required string Service { get; init; }

    /// <summary><c>http</c> or <c>https</c>: how the client reached the first agent.</summary>
    public required string Scheme { get; init; }

    /// <summary>Whether the request is a stream of HTTP/2.</summary>
    public bool IsHttp2 { get; init; }

    /// <summary>Whether that stream is a gRPC call.</summary>
    public bool IsGrpc { get; init; }

    /// <summary>The listener's scope, for requests that bring none; null for none.</summary>
    public Scope? Scope { get; init; }

    /// <summary>The client's address without its port; empty when it is not known.</summary>
    public string ClientAddress { get; init; } = "";

    /// <summary><see cref="ClientAddress"/> as it is written into a field.</summary>
    internal byte[] ClientAddressBytes => field ??= System.Text.Encoding.ASCII.GetBytes(ClientAddress);

    /// <summary>The client's port, 0 when it is not known: with the address it finds the owner of the socket.</summary>
    public int ClientPort { get; init; }

    /// <summary>What is known of the service that owns the client's socket; null until that is asked.</summary>
    internal KnownCaller? Caller { get; set; }

    /// <summary>The address to which the client has connected, as it knows it; null when it is not known.</summary>
    public IPEndPoint? Reached { get; init; }

    /// <summary>The user that a verified client certificate names.</summary>
    public UserIdentity? CertificateUser { get; init; }

    /// <summary>The proxies before the agent that are believed, when the client is one of them; null when it is not.</summary>
    public TrustedProxies? Proxies { get; init; }

    /// <summary>The client as another site's agent tells of it, when it signs in connections; null else.</summary>
    public SignedInClient? SignedIn { get; init; }

    /// <summary>The stream, for a request that another site's agent sent on; null for a client's.</summary>
    public InboundStream? Link { get; init; }
}

/// <summary>Which of this site's services a connection comes from.</summary>
/// <param name="Service">Its name; null for none.</param>
/// <param name="FirstMs">When that was first looked for.</param>
/// <param name="LastMs">When it was last looked for.</param>
internal sealed record KnownCaller(string? Service, long FirstMs, long LastMs);

/// <summary>Carries requests out; the one step between taking a request and answering it.</summary>
public interface IExchangeHandler
{
    /// <summary>Carries out one request and answers it through <paramref name="exchange"/>.</summary>
    ValueTask HandleAsync(Exchange exchange);
}
