using System.Collections.Immutable;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Support;
using Cheops.Agent.Tracing;
using Cheops.Agent.Workflows;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Calls;

/// <summary>A client's request and what is known of it once it is planned: all that a call to any place needs.</summary>
internal readonly struct PlannedRequest
{
    /// <summary>The request and its answer.</summary>
    public required Exchange Exchange { get; init; }

    /// <summary>The service that is addressed.</summary>
    public required string Service { get; init; }

    /// <summary>Its profile; several services may share one.</summary>
    public required ServiceProfile Profile { get; init; }

    /// <summary>What the request's path names.</summary>
    public PathMatch Match => Exchange.MatchIn(Profile);

    /// <summary>Whether what is sent is a gRPC call. A question on its behalf is none.</summary>
    public bool IsGrpc => Exchange.Grpc is not null && Question is null;

    /// <summary>The workflow it belongs to; null when it has no scope.</summary>
    public Workflow? Workflow { get; init; }

    /// <summary>The word that encloses its service's location in the scope.</summary>
    public ScopeMode Mode => Workflow is { Scope: { HasMode: true } scope } ? scope.ModeOf(Service) : ScopeMode.Plain;

    /// <summary>Whether its scope itself names sites for its service.</summary>
    public bool NamesSites => Workflow?.Scope.LocationOf(Service) is not null;

    /// <summary>Whether its scope places a whole application: <c>deep</c> around <c>%</c>.</summary>
    public bool IsPlacing => Mode == ScopeMode.Deep && Workflow!.Scope.LocationOf(Service)!.Spreads;

    /// <summary>Fields to set, so that services carry the workflow on.</summary>
    public ImmutableArray<OutgoingField> Fields { get; init; }

    /// <summary>The span of the call that is made with it; null while tracing is off.</summary>
    public TraceSpan? CallSpan { get; init; }

    /// <summary>The path prefix that was taken off; null for none.</summary>
    public string? Prefix { get; init; }

    /// <summary>The user to act for through the front proxy; null to pass credentials on as they came.</summary>
    public UserIdentity? User { get; init; }

    /// <summary>Whether the request is about a replicant: another site carries it out as one on that, and not at its site alone.</summary>
    public bool Replicate { get; init; }

    /// <summary>
    /// Which of its scope's alternatives a change is carried out by, so that a site that it is handed to does not choose another; null
    /// where there is no choice.
    /// </summary>
    public Plan? Chosen { get; init; }

    /// <summary>Whether its path names a replicant of <c>&amp;&amp;</c>, or its scope has that operator.</summary>
    public bool IsStrong { get; init; }

    /// <summary>Whether its <c>If-Match</c> has the agent's own tag, which holds, and which the service would not know.</summary>
    public bool IsTagChecked { get; init; }

    /// <summary>Whether it is sent only to measure the site: nobody gets the response.</summary>
    public bool IsProbe { get; init; }

    /// <summary>Whether another site joins the list that is asked for with others, and must know which elements are shared.</summary>
    public bool ForJoining { get; init; }

    /// <summary>
    /// Whether the request runs here only because nothing says otherwise: what it names may be a replicant of other sites.
    /// </summary>
    public bool MayBeElsewhere { get; init; }

    /// <summary>Whether a client's own scope names the service's sites, so that it sees replicants as aggregates.</summary>
    public bool ReadsAggregates { get; init; }

    /// <summary>The scope's <c>&amp;</c>, where a client's request names one resource that any of its sites may have; else null.</summary>
    public AllPlan? ReadAmong { get; init; }

    /// <summary>The body as it is kept for further places; null when it goes to one only, straight from the client.</summary>
    public ReplayableBody? Kept { get; init; }

    /// <summary>What becomes of the body on its way, in as many bytes; null for nothing.</summary>
    public Func<BodySource, BodySource>? Edit { get; init; }

    /// <summary>What a place is asked instead of what the client asks; null for the request itself.</summary>
    public Question? Question { get; init; }

    /// <summary>When a site is left for the scope's next alternative; null for never.</summary>
    public Impatience? Impatience { get; init; }

    /// <summary>The body from its start, for one sending.</summary>
    public BodySource OpenBody()
    {
        if (Question is not null) return NoBody.Instance;
        var body = Kept is null ? Exchange.Body : Kept.NewReader();
        return Edit is null || body.Framing == BodyFraming.None ? body : Edit(body);
    }
}

/// <summary>
/// What the agent asks a place on behalf of a client, beside or before the client's own request: a GET with the client's
/// fields, so as the same user, whose answer the agent reads.
/// </summary>
/// <param name="Target">What is asked for, in origin form.</param>
internal sealed record Question(ReadOnlyMemory<byte> Target)
{
    /// <summary>The media types that the agent reads.</summary>
    public string Accept { get; init; } = "application/json";

    /// <summary>Whether it is a HEAD, which only asks whether the place has the resource.</summary>
    public bool IsHead { get; init; }

    /// <summary>Whether it is asked as nobody: without the client's headers, any of which may be a credential.</summary>
    public bool IsAnonymous { get; init; }

    /// <summary>Whether a list is asked for whose elements are to tell which sites share them.</summary>
    public bool Shared { get; init; }

    /// <summary>Ends the question when others have answered and it has not; null when it has its own time only.</summary>
    public Patience? Patience { get; init; }

    /// <summary>How long the place has until the answer's head, in milliseconds.</summary>
    public int TimeMaxMs { get; init; } = Bounds.ResponseTimeMaxMs;
}
