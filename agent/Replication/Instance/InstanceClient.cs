using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance;

/// <summary>The credential with which a request is sent.</summary>
/// <param name="Headers">The headers by which the service knows the user.</param>
/// <param name="AsFrontProxy">Whether the request needs a connection that presents the front proxy's certificate.</param>
/// <param name="IsOwn">Whether the credential is this site's own, and not the user's.</param>
internal readonly record struct Caller(ReadOnlyMemory<byte> Headers, bool AsFrontProxy, bool IsOwn)
{
    /// <summary>The credentials from the query of the user's request (<see cref="QueryCredentials"/>).</summary>
    public ImmutableArray<string> Query { get; init; }

    /// <summary>The site itself, with its own credential.</summary>
    public static Caller Site(ReadOnlyMemory<byte> headers) => new(headers, AsFrontProxy: false, IsOwn: true);
}

/// <summary>
/// Sends requests on behalf of an operation's user: as the user that the agent has verified, or with the credential that came with the
/// request. After a 401, <see cref="CredentialFallback"/> may choose another credential.
/// </summary>
/// <remarks>The site's own credential serves operators' commands, and the agent's own reads, such as of a terminating replica.</remarks>
internal sealed class InstanceClient(
    string site,
    IReplicaService service,
    CredentialSeal seal,
    IServiceCredentials credentials,
    ServiceLimiters limiters,
    ProfileSet profiles,
    TimeProvider time)
{
    private const string SiteCredentialRefused = "it does not take this site's own credential";

    private static readonly string[] SiteOperationHeaders = ["Host", "Accept", "Content-Type"];

    private readonly CredentialFallback _fallback = new(site, credentials, profiles, time);
    private readonly ConcurrentDictionary<OperationId, FallbackOptions> _fallbackOptions = new();
    private readonly ConcurrentDictionary<OperationId, ResponseSpools> _spools = new();

    /// <summary>Whether an operation is an operator's or the agent's own. A client's operation has the client's address.</summary>
    public static bool IsSiteOperation(Operation operation) =>
        operation.User.Length == 0 && operation.Credentials.IsEmpty
        && HeaderLines.Names(operation.Headers.Span).All(name =>
            OperationHeaders.IsForAgents(name) || SiteOperationHeaders.Contains(name, StringComparer.OrdinalIgnoreCase));

    /// <summary>Sets the fallbacks for all requests of an operation's attempt, reads included, until they are cleared.</summary>
    public void SetFallback(OperationId operation, FallbackOptions options) => _fallbackOptions[operation] = options;

    public void ClearFallback(OperationId operation) => _fallbackOptions.TryRemove(operation, out _);

    /// <summary>Has a large response to an operation kept whole for its client, until that is cleared.</summary>
    public void SetSpools(OperationId operation, ResponseSpools spools) => _spools[operation] = spools;

    public void ClearSpools(OperationId operation) => _spools.TryRemove(operation, out _);

    /// <summary>Sends a request. The reply's detail explains a 401 for which no fallback helped.</summary>
    /// <param name="operation">Supplies the user.</param>
    /// <param name="mayFallBack">Whether another credential may be tried after a 401.</param>
    /// <param name="build">Builds the request for each credential. The body that it returns is disposed of here.</param>
    /// <param name="cancellation">Aborts the requests.</param>
    /// <param name="receive">Gets the body of a 200 piece by piece; with null, the body is buffered in the reply.</param>
    public async Task<ServiceReply> SendAsync(
        Operation operation,
        bool mayFallBack,
        Func<Caller, Task<(InstanceRequest Request, IAsyncDisposable? Body)>> build,
        CancellationToken cancellation,
        Func<ReadOnlyMemory<byte>, ValueTask>? receive = null)
    {
        var (user, name) = (CallerOf(operation), operation.Replicant.Service);
        if (profiles.For(name).Resources.GetValueOrDefault(operation.Resource)?.Copy.Headers is { Length: > 0 } lines && operation.IsCopy())
            build = WithHeaders(build, lines);
        var reply = await SendAsAsync(operation.Id, user, build, receive, cancellation);

        // Some services hide a resource from a stranger instead of asking for a credential.
        if (reply.Response is { Status: 403 or 404 } && mayFallBack && HasSiteCredential(name) && IsSiteOperation(operation))
            return await SendAsSiteAsync(operation, reply, build, receive, cancellation);
        if (reply.Response is not { Status: 401 } || user.AsFrontProxy || !mayFallBack) return reply;
        if (IsSiteOperation(operation)) return await SendAsSiteAsync(operation, reply, build, receive, cancellation);

        var options = _fallbackOptions.GetValueOrDefault(operation.Id);
        var (found, reason) = await _fallback.FindAsync(operation, user, options, CallerOf, cancellation);
        if (found is not { } fallback) return reply with { Detail = reason };
        reply = await SendAsAsync(operation.Id, fallback, build, receive, cancellation);
        return reply.Response is not { Status: 401 } ? reply : reply with
        {
            Detail = fallback.IsOwn ? SiteCredentialRefused : profiles.For(operation.Replicant.Service).Rules.Identity!.DelegationAdvice,
        };
    }

    public bool HasSiteCredential(string name) => credentials.Has(name);

    private static Func<Caller, Task<(InstanceRequest Request, IAsyncDisposable? Body)>> WithHeaders(
        Func<Caller, Task<(InstanceRequest Request, IAsyncDisposable? Body)>> build, string lines) =>
        caller => build(caller with { Headers = (byte[])[.. caller.Headers.Span, .. Encoding.ASCII.GetBytes(lines)] });

    // The site acts as a member of the resource's project, so that the resource keeps its owner.
    private async Task<ServiceReply> SendAsSiteAsync(
        Operation operation,
        ServiceReply reply,
        Func<Caller, Task<(InstanceRequest Request, IAsyncDisposable? Body)>> build,
        Func<ReadOnlyMemory<byte>, ValueTask>? receive,
        CancellationToken cancellation)
    {
        var name = operation.Replicant.Service;
        if (!credentials.Has(name)) return reply with { Detail = credentials.WhyNone(name) };
        var project = credentials.KnowsUsers(name) ? ProjectResolver.ProjectOf(profiles.For(name), operation) : "";
        ReadOnlyMemory<byte> credential = default;

        // A cached credential may have been revoked, so it is renewed once. The refusal of a fresh one needs a person.
        for (var attempt = 0; attempt < 2; attempt++)
        {
            try
            {
                credential = project.Length > 0
                    ? await credentials.GetForAsync(name, project, cancellation)
                    : await credentials.GetAsync(name, credential, cancellation);
            }
            catch (IOException e)
            {
                return reply with { Detail = e.Message };
            }

            reply = await SendAsAsync(operation.Id, Caller.Site(credential), build, receive, cancellation);
            if (reply.Response is not { Status: 401 }) return reply;
        }

        return reply with { Detail = SiteCredentialRefused };
    }

    private async Task<ServiceReply> SendAsAsync(
        OperationId operation,
        Caller caller,
        Func<Caller, Task<(InstanceRequest Request, IAsyncDisposable? Body)>> build,
        Func<ReadOnlyMemory<byte>, ValueTask>? receive,
        CancellationToken cancellation,
        bool needsSlash = false)
    {
        ServiceReply reply;
        var (request, body) = await build(caller);

        // A change is executed whatever the size of its response, so that response must never count as lost.
        if (request.Method != "GET")
            request = request with { TakesOutline = true, Spools = request.Spools ?? _spools.GetValueOrDefault(operation) };
        await using (body)
        {
            if (needsSlash || TrailingSlash.IsInProfile(profiles.For(request.Service), request.Target.Span))
                request = TrailingSlash.AddTo(request);
            reply = receive is null
                ? await service.SendAsync(request, cancellation)
                : await service.ReadAsync(request, receive, cancellation);
            limiters.Of(request.Service).Report(reply);
        }

        return TrailingSlash.IsAskedFor(reply.Response, request.Target.Span)
            ? await SendAsAsync(operation, caller, build, receive, cancellation, needsSlash: true)
            : reply;
    }

    private Caller CallerOf(Operation operation)
    {
        if (operation.User.Length > 0 && profiles.For(operation.Replicant.Service).Rules.FrontProxy is { } proxy)
        {
            var headers = new FieldLines();
            proxy.AddUser(headers, new UserIdentity(operation.User, operation.UserGroups));

            // The user's other attributes are among the operation's headers, where the first release sends them too.
            headers.AddEncoded(HeaderLines.Where(operation.Headers.Span, proxy.IsUserHeader));
            return new Caller(headers.Written.ToArray(), AsFrontProxy: true, IsOwn: false);
        }

        foreach (var (recipient, @sealed) in operation.Credentials)
        {
            if (recipient == site) return Parse(seal.Open(@sealed, operation.Id));
        }

        return default;
    }

    // Header lines come first. Each query parameter follows on a line after a question mark, with which no header's name begins.
    private static Caller Parse(ReadOnlyMemory<byte> opened)
    {
        var end = opened.Span.StartsWith("?"u8) ? 0 : opened.Span.IndexOf("\r\n?"u8) is >= 0 and var found ? found + 2 : opened.Length;
        var parameters = Encoding.Latin1.GetString(opened.Span[end..]).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
        return new Caller(opened[..end], AsFrontProxy: false, IsOwn: false) { Query = [.. parameters.Select(line => line[1..])] };
    }
}
