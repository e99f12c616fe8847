using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Support;

namespace Cheops.Agent.Calls.Agents;

/// <summary>A call from another site's agent.</summary>
/// <param name="Site">The calling site, as its link proves it.</param>
/// <param name="Target">The request's target.</param>
/// <param name="Body">The request's body; null when it is larger than the service accepts.</param>
internal readonly record struct AgentRequest(string Site, string Target, ReadOnlyMemory<byte>? Body);

/// <summary>Serves calls that have no <see cref="AgentCall"/>. A new service derives from <see cref="AgentServer"/>.</summary>
internal abstract class AgentService(string name, int requestSizeMax) : IAgentService
{
    /// <inheritdoc/>
    public string Name => name;

    /// <inheritdoc/>
    public async ValueTask ServeAsync(Exchange exchange)
    {
        await Scheduling.Yield();
        var target = Encoding.ASCII.GetString(exchange.Target);
        var body = await AgentServer.ReadBodyAsync(exchange, requestSizeMax);
        var response = await HandleAsync(new AgentRequest(exchange.Origin.Link!.FromSite, target, body));
        await exchange.RespondAsync(response.Status, response.MediaType, response.Body);
    }

    /// <summary>Handles one call. It runs off the socket thread.</summary>
    protected abstract Task<AgentResponse> HandleAsync(AgentRequest request);
}
