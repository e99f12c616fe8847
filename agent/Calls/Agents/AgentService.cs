using System.Buffers;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Calls.Agents;

/// <summary>A call from another site's agent.</summary>
/// <param name="Site">The calling site, as its link proves it.</param>
/// <param name="Target">The request's target.</param>
/// <param name="Body">The request's body; null when it is larger than the service accepts.</param>
internal readonly record struct AgentRequest(string Site, string Target, ReadOnlyMemory<byte>? Body);

/// <summary>The response to another site's agent.</summary>
internal readonly record struct AgentResponse(int Status, string MediaType = "", ReadOnlyMemory<byte> Body = default)
{
    public static AgentResponse Binary(ReadOnlyMemory<byte> body) => new(200, "application/octet-stream", body);

    public static AgentResponse Text(int status, string text) => new(status, "text/plain", Encoding.UTF8.GetBytes(text));
}

/// <summary>The serving side of <see cref="AgentClient"/>, for calls whose request and response fit into memory.</summary>
internal abstract class AgentService(string name, int requestSizeMax) : IAgentService
{
    /// <inheritdoc/>
    public string Name => name;

    /// <inheritdoc/>
    public virtual async ValueTask ServeAsync(Exchange exchange)
    {
        await Scheduling.Yield();
        var target = Encoding.ASCII.GetString(exchange.Target);
        var response = await HandleAsync(new AgentRequest(exchange.Origin.Link!.FromSite, target, await ReadBodyAsync(exchange)));
        await exchange.RespondAsync(response.Status, response.MediaType, response.Body);
    }

    /// <summary>Handles one call. It runs off the socket thread.</summary>
    protected abstract Task<AgentResponse> HandleAsync(AgentRequest request);

    private async ValueTask<ReadOnlyMemory<byte>?> ReadBodyAsync(Exchange exchange)
    {
        var body = new ArrayBufferWriter<byte>();
        exchange.ArmBody();
        for (ReadOnlyMemory<byte> piece; !(piece = await exchange.Body.ReadAsync()).IsEmpty; exchange.ArmBody())
        {
            if (body.WrittenCount + piece.Length > requestSizeMax) return Absent.Bytes;
            body.Write(piece.Span);
        }

        exchange.Disarm();
        return body.WrittenMemory;
    }
}
