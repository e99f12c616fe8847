using System.Globalization;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Agents;

/// <summary>Calls one <see cref="IAgentService"/> at other sites. Each call is one HTTP exchange on a stream of the site's link.</summary>
/// <remarks>
/// A service's name begins with <c>cheops.</c>, which no application's name can. Time bounds count from the call's last progress, and
/// grow with the link's delay and queues (<see cref="ILine"/>).
/// </remarks>
internal sealed class AgentClient(string service, CallLimits limits, IMesh mesh, Deadlines deadlines)
{
    /// <summary>Whether bodies may be compressed, both ways. Not for those with credentials, or with the headers of a request.</summary>
    public bool Compresses { get; init; }

    /// <summary>Sends a GET and buffers the response.</summary>
    /// <exception cref="IOException">The site is unreachable, or its response is lost, late or too large.</exception>
    public Task<BufferedResponse> GetAsync(string site, string path) => SendAsync(site, new OwnRequest("GET", path, Headers()), limits);

    /// <summary>Sends a POST and buffers the response.</summary>
    /// <exception cref="IOException">The site is unreachable, or its response is lost, late or too large.</exception>
    public Task<BufferedResponse> PostAsync(string site, string path, ReadOnlyMemory<byte> body, CallLimits? ownLimits = null) =>
        SendAsync(site, new OwnRequest("POST", path, Headers()) { Content = body }, ownLimits ?? limits);

    /// <summary>Sends a POST whose time bound also applies to the wait for a link that is made on demand.</summary>
    /// <exception cref="IOException">The site is unreachable, or its response is lost, late or too large.</exception>
    /// <exception cref="TimeoutException">There was no link within the bound.</exception>
    public async Task<BufferedResponse> PostInTimeAsync(
        string site, string path, ReadOnlyMemory<byte> body, TimeProvider time, CancellationToken cancellation)
    {
        var most = TimeSpan.FromMilliseconds(limits.TimeMaxMs) + mesh.Sites.ReachTime(site);
        await mesh.WakeAsync(site).AsTask().OrCancelled(most, time, cancellation);
        var call = PostAsync(site, path, body);
        await call.OrCancelled(cancellation);
        return await call;
    }

    /// <summary>Streams a body from an offset on. The time bound applies to each piece.</summary>
    /// <returns>The response's status; <paramref name="receive"/> gets the body only when it is 206.</returns>
    /// <exception cref="IOException">The site is unreachable, or the body stalls or breaks off.</exception>
    public async Task<int> DownloadAsync(string site, string path, long offset, Func<ReadOnlyMemory<byte>, ValueTask> receive)
    {
        var headers = Headers().Add("Range"u8, string.Create(CultureInfo.InvariantCulture, $"bytes={offset}-"));
        await using var connection = await ConnectAsync(site);
        await connection.AskAsync(
            new OwnRequest("GET", path, headers), limits.TimeMaxMs, piece => connection.Answer.Status == 206 ? receive(piece) : default);
        return connection.Answer.Status;
    }

    private FieldLines Headers() => new FieldLines().Add("Host"u8, service);

    private async Task<BufferedResponse> SendAsync(string site, OwnRequest request, CallLimits bounds)
    {
        await using var connection = await ConnectAsync(site);
        return await connection.AskAsync(request, bounds);
    }

    private async ValueTask<UpstreamConnection> ConnectAsync(string site)
    {
        await mesh.WakeAsync(site);
        var opening = new StreamOpening { Service = service, Compressed = Compresses && mesh.Sites.Named(site).GainsByCompression() };
        return new(mesh.OpenStream(site, opening), deadlines);
    }
}
