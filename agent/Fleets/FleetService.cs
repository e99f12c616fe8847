using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>Serves <see cref="FleetCalls"/> to members, over their links.</summary>
internal sealed class FleetService(FleetParts parts, FleetCalls calls, IMesh mesh) : AgentServer(Endpoint, mesh)
{
    // A person waits for a command, and the other site's service is asked.
    private const int CommandTimeoutMs = Bounds.OperationWaitMaxMs - Bounds.MemberAnswerTimeMaxMs;

    private static readonly AgentEndpoint Endpoint = new("cheops.fleets", Edition.ContentSizeMax + Bounds.HeadSizeMax)
    {
        Malformed = AgentResponse.Forbidden,
        UnknownPath = AgentResponse.Forbidden,
    };

    // In the order of FleetCall.
    private static readonly AgentCall<Payload, Payload>[] Declarations =
    [
        Declare("/news"), Declare("/labels"), Declare("/objects"), Declare("/reports"), Declare("/awake"),
        Declare("/status", CommandTimeoutMs), Declare("/restore", CommandTimeoutMs), Declare("/repair", CommandTimeoutMs),
        Declare("/here", CommandTimeoutMs), Declare("/history"), Declare("/command", CommandTimeoutMs),
    ];

    public static AgentCall<Payload, Payload> DeclarationOf(FleetCall call) => Declarations[(int)call];

    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
        [.. Declarations.Select((declared, call) => declared.HandledBy((site, request) => HandleAsync(site, (FleetCall)call, request)))];

    /// <inheritdoc/>
    protected override AgentResponse? Admit(CallingSite caller) => parts.Trust.IsProven(caller.Site) ? null : AgentResponse.Forbidden;

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) =>
        error is IOException or OperationCanceledException ? AgentResponse.Unavailable : null;

    private static AgentCall<Payload, Payload> Declare(string path, int timeoutMs = Bounds.MemberAnswerTimeMaxMs) => new(Endpoint, path)
    {
        Request = Codec.Bytes,
        Response = Codec.Bytes,

        // Only members are admitted. What each may ask depends on the fleet, and on who the admins are.
        Right = CallRights.JudgedByServer,
        Limits = new(EditionTransfer.ResponseSizeMax, timeoutMs),
        Feature = PeerFeature.Fleets,
    };

    private async Task<CallReply<Payload>> HandleAsync(string site, FleetCall call, Payload request) =>
        await calls.ServeAsync(site, call, request.Bytes) is { } response ? new Payload(response) : AgentResponse.Forbidden;
}
