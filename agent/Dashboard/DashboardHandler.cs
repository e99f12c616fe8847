using System.Text;
using Cheops.Agent.Interception;

namespace Cheops.Agent.Dashboard;

/// <summary>Serves the dashboard's files at the API's listener, and passes all other requests on.</summary>
/// <remarks>
/// The page needs a browser of 2024 or later, and no internet. Behind a proxy's path prefix, its URL must end with a slash.
/// </remarks>
/// <param name="site">This site.</param>
/// <param name="api">The API, from which the page reads its data.</param>
internal sealed class DashboardHandler(string site, IExchangeHandler api) : IExchangeHandler
{
    /// <inheritdoc/>
    public ValueTask HandleAsync(Exchange exchange)
    {
        if (DashboardFile.Find(Encoding.ASCII.GetString(exchange.Path)) is not { } file) return api.HandleAsync(exchange);
        var request = exchange.Request;
        var answer = file.Answer(site, request.Method, Header("Accept-Encoding"u8), Header("If-None-Match"u8));
        return exchange.RespondAsync(answer.Status, answer.MediaType, answer.Body, answer.Fields);

        string Header(ReadOnlySpan<byte> name) => request.TryGet(name, out var line) ? Encoding.ASCII.GetString(request.Value(line)) : "";
    }
}
