using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>How members call each other over their links. <see cref="MemberAnswers"/> answers.</summary>
internal static class MemberCalls
{
    /// <summary>
    /// Tells what is new of all sites, and compares what both know (<see cref="State.Telling"/>). The version before answers 403.
    /// </summary>
    public const string NewsPath = "/news";

    /// <summary>Gives all that one knows of all sites for all that the other does, as the version before asks.</summary>
    public const string CatalogPath = "/catalog";

    /// <summary>Asks for certificates to dial a site.</summary>
    public const string CertificatesPath = "/certificates";

    /// <summary>Has the other site invite one, for a site that others do not reach.</summary>
    public const string InvitePath = "/invite";

    /// <summary>Has the other site take this one out of the mesh, by a deed that released agents neither send nor read.</summary>
    public const string LeavePath = "/leave";

    /// <summary>Asks at which addresses the other site reaches this one.</summary>
    public const string ReachPath = "/reach";

    /// <summary>
    /// Asks for the <see cref="RenewalTurn"/>, and certificates for the keys that this site is going to have. While another site has the
    /// turn, the response is its name. An empty request gives the turn back. Earlier releases know no turn.
    /// </summary>
    public const string SuccessionPath = "/succession";

    /// <summary>Tells that it has these keys now.</summary>
    public const string SucceededPath = "/succeeded";

    /// <summary>The same with certificates of those keys, for a site that dials it. Earlier releases answer 403.</summary>
    public const string CertifiedPath = "/certified";

    public static readonly AgentEndpoint Endpoint = new("cheops.members", Bounds.CatalogSizeMax)
    {
        Malformed = AgentResponse.Forbidden,
        UnknownPath = AgentResponse.Forbidden,
    };

    private static readonly AgentCall<Payload, Payload>[] Declarations =
    [
        Declare(NewsPath), Declare(CatalogPath, compresses: true), Declare(CertificatesPath), Declare(LeavePath),
        Declare(SuccessionPath), Declare(SucceededPath), Declare(CertifiedPath),
        Declare(InvitePath, 2 * Bounds.JoinLineLengthMax, 3 * Bounds.JoinConnectTimeMaxMs),
        Declare(ReachPath, 64 * 1024, 2 * Bounds.JoinAnswerTimeMaxMs),
    ];

    public static AgentCall<Payload, Payload> DeclarationOf(string path) => Declarations.First(call => call.Path == path);

    /// <summary>Asks another member.</summary>
    /// <exception cref="IOException">It does not answer.</exception>
    public static async Task<BufferedResponse> CallAsync(this MembersParts parts, string other, string path, ReadOnlyMemory<byte> request)
    {
        // The member may ask another one before it answers, over the same line.
        var call = DeclarationOf(path);
        var timeoutMs = (int)parts.TimeFor(other, call.Limits.TimeMaxMs, roundTrips: 3).TotalMilliseconds;
        var result = await new AgentClient(parts.Mesh, parts.Deadlines).SendAsync(other, call.With(new(request), timeoutMs));
        return result.ThrowIfLost().Response!;
    }

    /// <summary>How long some round trips with a member may take.</summary>
    public static TimeSpan TimeFor(this MembersParts parts, string other, int leastMs, int roundTrips)
    {
        var least = TimeSpan.FromMilliseconds(leastMs);
        return parts.Mesh.Sites.FirstOrDefault(site => site.Name == other)?.Timeout(least, roundTrips) ?? least;
    }

    // The bodies are read against what this site has heard, so their users decode them.
    private static AgentCall<Payload, Payload> Declare(
        string path, int responseSizeMax = Bounds.CatalogSizeMax, int timeoutMs = Bounds.MemberAnswerTimeMaxMs, bool compresses = false) =>
        new(Endpoint, path)
        {
            Request = Codec.Bytes,
            Response = Codec.Bytes,

            // The catalog says who is a member.
            Right = CallRights.JudgedByServer,
            Limits = new(responseSizeMax, timeoutMs),
            Compresses = compresses,
        };
}
