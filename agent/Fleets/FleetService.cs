using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>Serves <see cref="FleetCalls"/> to members, over their links.</summary>
internal sealed class FleetService(FleetParts parts, FleetCalls calls)
    : AgentService(ServiceName, Edition.ContentSizeMax + Bounds.HeadSizeMax)
{
    public const string ServiceName = "cheops.fleets";

    private static readonly string[] Paths =
        ["/news", "/labels", "/objects", "/reports", "/awake", "/status", "/restore", "/repair", "/here"];

    public static string PathOf(FleetCall call) => Paths[(int)call];

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var call = Array.IndexOf(Paths, request.Target);
        if (call < 0 || request.Body is not { } body || !parts.Trust.IsProven(request.Site)) return new(403);
        try
        {
            return await calls.ServeAsync(request.Site, (FleetCall)call, body) is { } response ? AgentResponse.Binary(response) : new(403);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return new(503);
        }
    }
}
