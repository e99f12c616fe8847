using System.Globalization;
using System.Security.Cryptography;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Pinging;

/// <summary>Answers another site's <see cref="LinkMeter"/>: <c>POST /N</c> reads the body, and gives N random bytes.</summary>
internal sealed class Echoes(IMesh mesh) : AgentService(LinkService, Bounds.PingBodySizeMax)
{
    /// <summary>The service's name.</summary>
    public const string LinkService = "cheops.ping";

    /// <inheritdoc/>
    protected override Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var isNumber = int.TryParse(request.Target.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out var size);

        // A site that may read nothing here is not to run up the bill of this one's line.
        return Task.FromResult(
            !isNumber || size > Bounds.PingBodySizeMax || request.Body is null ? new AgentResponse(400)
            : size > 0 && mesh.GrantTo(request.Site).Most < Access.Read ? new AgentResponse(403)
            : AgentResponse.Binary(RandomNumberGenerator.GetBytes(size)));
    }
}
