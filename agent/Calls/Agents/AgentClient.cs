using System.Globalization;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Agents;

/// <summary>Makes declared calls at other sites. Each is one HTTP exchange on a stream of the site's link.</summary>
internal sealed class AgentClient(IMesh mesh, Deadlines deadlines)
{
    /// <summary>Makes a call, unless its declaration excludes the site. A failure is a result, and no exception.</summary>
    /// <exception cref="OperationCanceledException">The caller has stopped waiting. The call goes on.</exception>
    public async Task<CallResult<T>> SendAsync<T>(string site, OutgoingCall<T> call, CancellationToken cancellation = default)
        where T : class
    {
        var declared = call.Declaration;
        if (declared.OnlyIfUp && mesh.Sites.Named(site) is not { State: SiteState.Up }) return new(site, CallOutcome.Down);
        if (call.Discloses && WhyNotAmong(call.DisclosedService, site) is { } reason) return new(site, CallOutcome.NotAllowed, reason);
        try
        {
            await WakeAsync(site, declared.TimeoutCoversLink ? call.Limits.TimeMaxMs : null, cancellation);
            if (declared.Feature is { } feature && Lacks(site, feature)) return new(site, CallOutcome.TooOld);
            var request = new OwnRequest(declared.Method, call.Target, Headers(declared.Endpoint.Name)) { Content = call.Body };
            var exchange = ExchangeAsync(site, declared, request, call.Limits);
            await exchange.OrCancelled(cancellation);
            var response = await exchange;
            if (response.Status != 200) return new(site, CallOutcome.Refused) { Response = response };
            var value = call.Response.Decode(response.Body);
            return new(site, value is null ? CallOutcome.Malformed : CallOutcome.Succeeded) { Value = value, Response = response };
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return new(site, CallOutcome.Lost, e is TimeoutException ? $"{site} was not reached in time" : null) { Error = e };
        }
    }

    /// <summary>Streams a body that may not fit into memory, from an offset on. The timeout applies to each piece.</summary>
    /// <returns>The response's status; <paramref name="receive"/> gets the body only when it is 206.</returns>
    /// <exception cref="IOException">The site is unreachable, or the body stalls or breaks off.</exception>
    public async Task<int> DownloadAsync(
        string site, string service, string path, long offset, bool compresses, Func<ReadOnlyMemory<byte>, ValueTask> receive)
    {
        var headers = Headers(service).Add("Range"u8, string.Create(CultureInfo.InvariantCulture, $"bytes={offset}-"));
        await mesh.WakeAsync(site);
        await using var connection = Connect(site, service, compresses);
        await connection.AskAsync(
            new("GET", path, headers), Bounds.BodyStallTimeMaxMs, piece => connection.Answer.Status == 206 ? receive(piece) : default);
        return connection.Answer.Status;
    }

    private static FieldLines Headers(string service) => new FieldLines().Add("Host"u8, service);

    private string? WhyNotAmong(string? service, string site) =>
        mesh.IsNarrowed() ? mesh.WhyNotAmong(service, site, [mesh.Sites.First(static one => one.IsSelf).Name]) : null;

    // A site that is neither linked nor was ever heard may have any version, and the call fails for what it is.
    private bool Lacks(string site, PeerFeature feature) =>
        mesh.Sites.Named(site) is { } known and ({ EntryVersion: > 0 } or { State: SiteState.Up, IsIdle: false }) && !known.Has(feature);

    private Task WakeAsync(string site, int? timeoutMs, CancellationToken cancellation)
    {
        var waking = mesh.WakeAsync(site).AsTask();
        return timeoutMs is { } ms
            ? waking.OrCancelled(TimeSpan.FromMilliseconds(ms) + mesh.Sites.ReachTime(site), deadlines.Time, cancellation)
            : waking;
    }

    private async Task<BufferedResponse> ExchangeAsync(string site, AgentCall call, OwnRequest request, CallLimits limits)
    {
        await using var connection = Connect(site, call.Endpoint.Name, call.Compresses);
        return await connection.AskAsync(request, limits);
    }

    private UpstreamConnection Connect(string site, string service, bool compresses)
    {
        var opening = new StreamOpening { Service = service, Compressed = compresses && mesh.Sites.Named(site).GainsByCompression() };
        return new(mesh.OpenStream(site, opening), deadlines);
    }
}
