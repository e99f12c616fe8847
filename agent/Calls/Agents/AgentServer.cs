using System.Buffers;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Calls.Agents;

/// <summary>A declared call with its handler.</summary>
/// <param name="call">The declaration.</param>
/// <param name="serve">Responds to a caller, its target and its body.</param>
internal sealed class CallRoute(AgentCall call, Func<CallingSite, string, ReadOnlyMemory<byte>, Task<AgentResponse>> serve)
{
    public AgentCall Call => call;

    public Task<AgentResponse> ServeAsync(CallingSite caller, string target, ReadOnlyMemory<byte> body) => serve(caller, target, body);
}

/// <summary>Serves the declared calls of one endpoint, off the socket thread.</summary>
/// <remarks>A request passes <see cref="Admit"/>, the size limit, the choice by path, the codec, the right and the handler.</remarks>
internal abstract class AgentServer(AgentEndpoint endpoint, IMesh mesh) : IAgentService
{
    private CallRoute[]? _routes;

    /// <inheritdoc/>
    public string Name => endpoint.Name;

    /// <inheritdoc/>
    public virtual async ValueTask ServeAsync(Exchange exchange)
    {
        await Scheduling.Yield();
        var caller = new CallingSite(mesh, exchange.Origin.Link!.FromSite, exchange.Site);
        var target = Encoding.ASCII.GetString(exchange.Target);
        var body = await ReadBodyAsync(exchange, endpoint.RequestSizeMax);
        AgentResponse response;
        try
        {
            response = Admit(caller) ?? await DispatchAsync(caller, target, body);
        }
        catch (Exception e) when (ResponseTo(e, caller) is { } failure)
        {
            response = failure;
        }

        if (response == AgentResponse.Abort) exchange.NoteClientGone();
        else await exchange.RespondAsync(response.Status, response.MediaType, response.Body);
    }

    /// <summary>Null for a body that is larger than the limit.</summary>
    private static async ValueTask<ReadOnlyMemory<byte>?> ReadBodyAsync(Exchange exchange, int sizeMax)
    {
        var body = new ArrayBufferWriter<byte>();
        exchange.ArmBody();
        for (ReadOnlyMemory<byte> piece; !(piece = await exchange.Body.ReadAsync()).IsEmpty; exchange.ArmBody())
        {
            if (body.WrittenCount + piece.Length > sizeMax) return Absent.Bytes;
            body.Write(piece.Span);
        }

        exchange.Disarm();
        return body.WrittenMemory;
    }

    /// <summary>Binds each call of the endpoint to its handler.</summary>
    protected abstract CallRoute[] Routes();

    /// <summary>Gives the refusal of a site that may make no call here, whatever it sends; else null.</summary>
    protected virtual AgentResponse? Admit(CallingSite caller) => null;

    /// <summary>The response to an exception that the handlers may throw; null for any other.</summary>
    protected virtual AgentResponse? ResponseTo(Exception error, CallingSite caller) => null;

    private Task<AgentResponse> DispatchAsync(CallingSite caller, string target, ReadOnlyMemory<byte>? body) =>
        body is null && endpoint.RequestSizeMax > 0 ? Task.FromResult(endpoint.Oversized)
        : RouteOf(target)?.ServeAsync(caller, target, body.GetValueOrDefault()) ?? Task.FromResult(endpoint.UnknownPath);

    private CallRoute? RouteOf(string target)
    {
        CallRoute? fallback = null;
        foreach (var route in _routes ??= Routes())
        {
            if (route.Call.Path == target) return route;
            if (route.Call.ServesAnyPath) fallback = route;
        }

        return fallback;
    }
}
