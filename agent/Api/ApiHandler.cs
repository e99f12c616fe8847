using System.Buffers;
using Cheops.Agent.Interception;
using Cheops.Agent.Support;
using Cheops.Proto;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Api;

/// <summary>Serves the API behind a listener.</summary>
/// <param name="api">What it answers.</param>
/// <param name="changes">Decides who may change something, and see what is <see cref="Confidential"/>.</param>
internal sealed class ApiHandler(AgentApi api, ChangeGuard changes) : IExchangeHandler
{
    /// <inheritdoc/>
    public ValueTask HandleAsync(Exchange exchange) => IsRead(exchange) && AgentApi.IsSameForAll(exchange.Path) && !IsScrape(exchange)
        ? RespondAsync(exchange, api.Answer(exchange.Request.Method, exchange.Target))
        : HandleForUserAsync(exchange);

    private static bool IsRead(Exchange exchange) => exchange.Request.Method is HttpMethod.Get or HttpMethod.Head;

    // A scrape takes the groups' locks and asks the disk, which the thread of the sockets must not wait for.
    private static bool IsScrape(Exchange exchange) => System.Text.Ascii.Equals(exchange.Path, AgentApi.MetricsPath);

    // Who asks is looked up in files and databases of the system, for which no other connection should wait.
    private async ValueTask HandleForUserAsync(Exchange exchange)
    {
        await Scheduling.Yield();
        if (IsRead(exchange) && IsScrape(exchange))
        {
            await RespondAsync(exchange, api.Answer(exchange.Request.Method, exchange.Target));
            return;
        }

        var refusal = changes.Refuse(exchange.Request, exchange.Origin);
        var body = refusal is null ? await BodyAsync(exchange) : default;
        await RespondAsync(exchange, refusal is null || IsRead(exchange)
            ? await api.AnswerAsync(exchange.Request.Method, exchange.Target, mayChange: refusal is null, body)
            : refusal);
    }

    // Of a body that is longer than any has to be the rest is not looked at.
    private static async ValueTask<ReadOnlyMemory<byte>> BodyAsync(Exchange exchange)
    {
        if (exchange.Body.IsComplete) return default;
        var body = new ArrayBufferWriter<byte>();
        exchange.ArmBody();
        for (ReadOnlyMemory<byte> piece;
            !(piece = await exchange.Body.ReadAsync()).IsEmpty && body.WrittenCount <= Bounds.ApiBodySizeMax; exchange.ArmBody())
            body.Write(piece.Span);
        exchange.Disarm();
        return body.WrittenMemory;
    }

    // What the agent itself could not do has a line in the log, as for a service's requests.
    private static ValueTask RespondAsync(Exchange exchange, ApiAnswer answer) => answer.Problem is { Status: >= 500 } problem
        ? exchange.RespondAsync(problem)
        : exchange.RespondAsync(answer.Status, answer.MediaType, answer.Body, answer.Fields);
}
