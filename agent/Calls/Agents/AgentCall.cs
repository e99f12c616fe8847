using Cheops.Agent.Mesh;

namespace Cheops.Agent.Calls.Agents;

/// <summary>A service that agents offer each other, with what holds for all its calls.</summary>
/// <param name="name">It begins with <c>cheops.</c>, which no application's name can.</param>
/// <param name="requestSizeMax">Bytes of a request's body. With 0, a body is ignored.</param>
/// <remarks>Released agents expect the refusals that an endpoint sets. A new one keeps the defaults.</remarks>
internal sealed class AgentEndpoint(string name, int requestSizeMax)
{
    public string Name => name;

    public int RequestSizeMax => requestSizeMax;

    public AgentResponse Malformed { get; init; } = new(400);

    public AgentResponse Oversized { get => field ?? Malformed; init; }

    public AgentResponse UnknownPath { get; init; } = new(404);
}

/// <summary>What a call declares apart from the types of its bodies.</summary>
internal abstract class AgentCall(AgentEndpoint endpoint, string path)
{
    public AgentEndpoint Endpoint => endpoint;

    public string Path => path;

    public string Method { get; init; } = "POST";

    /// <summary>Whether it also serves the paths that no other call of its endpoint has.</summary>
    public bool ServesAnyPath { get; init; }

    /// <summary>The response's size and the timeout, which counts from the last progress and grows with the link's delay.</summary>
    public required CallLimits Limits { get; init; }

    /// <summary>Whether the timeout also bounds the wait for a link that is made on demand.</summary>
    public bool TimeoutCoversLink { get; init; }

    /// <summary>Whether a site is called only while it is known to be up.</summary>
    public bool OnlyIfUp { get; init; }

    /// <summary>An agent without this feature is not called.</summary>
    public PeerFeature? Feature { get; init; }

    /// <summary>Whether bodies may be compressed, both ways. Not for those with credentials, or with the headers of a request.</summary>
    public bool Compresses { get; init; }
}

/// <summary>The one declaration of a call between agents. <see cref="AgentClient"/> and <see cref="AgentServer"/> both follow it.</summary>
/// <remarks>The bodies are classes, so that all calls share their machine code.</remarks>
internal sealed class AgentCall<TRequest, TResponse>(AgentEndpoint endpoint, string path) : AgentCall(endpoint, path)
    where TRequest : class
    where TResponse : class
{
    public required Codec<TRequest> Request { get; init; }

    public required Codec<TResponse> Response { get; init; }

    /// <summary>Gives the refusal of a caller that may not make a request, and else null. See also <see cref="CallRights"/>.</summary>
    /// <remarks>It precedes the handler and cannot see this site's data, so its refusal tells nothing of what exists.</remarks>
    public required Func<CallingSite, TRequest, AgentResponse?> Right { get; init; }

    /// <summary>Gives the response to a malformed request, in place of the endpoint's.</summary>
    public Func<CallingSite, AgentResponse>? Malformed { get; init; }

    /// <summary>
    /// Names the service whose data a request carries, or null for any. It is then sent only between sites that may both write to it.
    /// </summary>
    public Func<TRequest, string?>? Discloses { get; init; }

    /// <summary>Encodes a request, once for any number of sites.</summary>
    /// <param name="request">The request.</param>
    /// <param name="timeoutMs">Replaces the declared timeout.</param>
    public OutgoingCall<TResponse> With(TRequest request, int? timeoutMs = null) => new(this, Response)
    {
        Target = Request.TargetOf(request) ?? Path,
        Body = Request.Encode(request),
        Limits = Limits with { TimeMaxMs = timeoutMs ?? Limits.TimeMaxMs },
        Discloses = Discloses is not null,
        DisclosedService = Discloses?.Invoke(request),
    };

    /// <summary>Binds a handler. It gets the calling site and a request that has passed the limit, the codec and the right.</summary>
    public CallRoute HandledBy(Func<string, TRequest, Task<CallReply<TResponse>>> handle) => new(this, async (caller, target, body) =>
    {
        if (Request.Decode(body, target) is not { } request) return Malformed?.Invoke(caller) ?? Endpoint.Malformed;
        return Right(caller, request) ?? (await handle(caller.Site, request)).ToResponse(Response);
    });

    /// <summary>Binds a handler that need not wait.</summary>
    public CallRoute HandledBy(Func<string, TRequest, CallReply<TResponse>> handle) =>
        HandledBy((site, request) => Task.FromResult(handle(site, request)));
}

/// <summary>An encoded request, for <see cref="AgentClient.SendAsync"/>.</summary>
internal sealed class OutgoingCall<TResponse>(AgentCall declaration, Codec<TResponse> response)
    where TResponse : class
{
    public AgentCall Declaration => declaration;

    public Codec<TResponse> Response => response;

    public required string Target { get; init; }

    public required ReadOnlyMemory<byte> Body { get; init; }

    public required CallLimits Limits { get; init; }

    public required bool Discloses { get; init; }

    public required string? DisclosedService { get; init; }
}
