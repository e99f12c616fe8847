using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread.Asking;

/// <summary>Keeps the body of a request that several sites get.</summary>
internal static class KeptBodies
{
    /// <summary>The request's body, which can be read again; null when it has none.</summary>
    public static ReplayableBody? Of(Exchange exchange, IBodyStore bodies) =>
        exchange.Request.Framing == BodyFraming.None ? null : new ReplayableBody(exchange.Body, bodies);
}
