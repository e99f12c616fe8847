using System.Text;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>How <see cref="ReplicaReader"/> reads.</summary>
[Flags]
internal enum ReadOptions
{
    /// <summary>In JSON, with the user's own credential only.</summary>
    None = 0,

    /// <summary>After a 401, another credential may stand in, as <see cref="InstanceClient"/> decides.</summary>
    WithFallback = 1,

    /// <summary>In the encoding of the operation's body, so that the two can be compared or merged.</summary>
    InBodyEncoding = 2,

    /// <summary>By a HEAD, which only asks whether the resource exists.</summary>
    HeadOnly = 16,

    /// <summary>Of a body that is too large for memory, an outline will do (<see cref="BufferedResponse.IsOutline"/>).</summary>
    Outline = 4,

    /// <summary>With all of the operation's own headers, but for those of its body.</summary>
    WithHeaders = 8,

    /// <summary>
    /// For the agent alone: where the service refuses an asserted user the read, the agent reads as itself. A role may allow a change
    /// without the read. Such a response <see cref="BufferedResponse.IsAgents"/>.
    /// </summary>
    ForAgent = 32,
}

/// <summary>The resources that have a natural key.</summary>
/// <param name="Ids">Their ids, as far as the list was read.</param>
/// <param name="ReachedEnd">Whether the last page was read.</param>
/// <param name="IsExhaustive">Whether, beyond that, every page was understood and the list's own total agrees.</param>
/// <param name="LastReply">The reply for the last page that was requested.</param>
internal readonly record struct KeyMatches(List<string> Ids, bool ReachedEnd, bool IsExhaustive, ServiceReply LastReply);

/// <summary>Reads from this site's services, always on behalf of an operation's user. Replication sends no other GET.</summary>
internal sealed class ReplicaReader(ReplicationContext context, InstanceClient client, IdTranslation translation)
{
    private static readonly byte[] AcceptJson = "Accept: application/json\r\n"u8.ToArray();

    /// <summary>Sends a GET. A failure is reported in the reply, not thrown.</summary>
    /// <param name="onBehalfOf">Supplies the service, the user and the client's address.</param>
    /// <param name="target">The target, with this site's ids. Parents may have meta-ids, as in a replicant's key.</param>
    /// <param name="options">How to read.</param>
    /// <param name="cancellation">Aborts the request.</param>
    /// <param name="receive">Gets the body of a 200 piece by piece; with null, the body is buffered in the reply.</param>
    /// <param name="transfer">Counts the bytes that <paramref name="receive"/> gets.</param>
    public Task<ServiceReply> GetAsync(
        DecodedOperation onBehalfOf,
        string target,
        ReadOptions options,
        CancellationToken cancellation,
        Func<ReadOnlyMemory<byte>, ValueTask>? receive = null,
        Transfer? transfer = null)
    {
        target = WithLocalParents(onBehalfOf.Replicant, target);
        return ViewedReads.ViewOf(onBehalfOf, target) is { } view
            ? GetViewedAsync(onBehalfOf, target, view, options, receive, cancellation)
            : PathEndings.MayLackSlash(onBehalfOf, target)
                ? GetOrWithSlashAsync(onBehalfOf, target, options, receive, transfer, cancellation)
            : SendAsync(onBehalfOf, target, options, receive, transfer, cancellation);
    }

    /// <summary>Streams a list or a watch in a media type. A failure is reported in the reply, not thrown.</summary>
    public Task<ServiceReply> StreamAsync(
        DecodedOperation onBehalfOf,
        string target,
        string mediaType,
        bool isWatch,
        Func<ReadOnlyMemory<byte>, ValueTask> receive,
        CancellationToken cancellation)
    {
        target = WithLocalParents(onBehalfOf.Replicant, target);
        var accept = Encoding.ASCII.GetBytes($"Accept: {mediaType}\r\n");
        return client.SendAsync(
            onBehalfOf,
            mayFallBack: true,
            caller => Task.FromResult((
                InstanceRequest.For(onBehalfOf, caller, "GET", target, accept) with { IsWatch = isWatch }, (IAsyncDisposable?)null)),
            cancellation,
            receive);
    }

    // A service may know a path only with a trailing slash, which no profile says. Its 404 would pass for a replica's loss.
    private async Task<ServiceReply> GetOrWithSlashAsync(
        DecodedOperation onBehalfOf,
        string target,
        ReadOptions options,
        Func<ReadOnlyMemory<byte>, ValueTask>? receive,
        Transfer? transfer,
        CancellationToken cancellation)
    {
        var reply = await SendAsync(onBehalfOf, target, options, receive, transfer, cancellation);
        if (reply.Response is not { Status: 404 } absent) return reply;
        var mayBeOfRouter = onBehalfOf.ResourceProfile is { Collection.IsConvention: true } || !JsonTree.IsObject(absent.Body.Span);
        if (!onBehalfOf.Path.EndsWith('/') && !(mayBeOfRouter && translation.IsReplicaAt(onBehalfOf.Replicant.Service, target)))
            return reply;

        var whole = (options & ~ReadOptions.HeadOnly) | ReadOptions.Outline;
        var other = await SendAsync(onBehalfOf, $"{target}/", whole, null, null, cancellation);
        if (other.Response is not { Status: not (429 or 502 or 503 or 504) } shown) return other;
        if (shown.Status != 200 || !JsonTree.IsObject(shown.Body.Span)) return reply;
        return receive is null && !shown.IsOutline
            ? other
            : await SendAsync(onBehalfOf, $"{target}/", options, receive, transfer, cancellation);
    }

    // A wrapper can be taken off only a whole response.
    private async Task<ServiceReply> GetViewedAsync(
        DecodedOperation onBehalfOf,
        string target,
        ResourceView view,
        ReadOptions options,
        Func<ReadOnlyMemory<byte>, ValueTask>? receive,
        CancellationToken cancellation)
    {
        options &= ~(ReadOptions.HeadOnly | (receive is null ? 0 : ReadOptions.Outline));
        var reply = ViewedReads.Apply(view, await SendAsync(onBehalfOf, target, options, null, null, cancellation), IsReplica);
        if (receive is not null && reply.Response is { Status: 200 } item) await receive(item.Body);
        return reply;

        bool IsReplica() => onBehalfOf.Kind != OperationKind.Create && translation.IsReplicaAt(onBehalfOf.Replicant.Service, target);
    }

    private Task<ServiceReply> SendAsync(
        DecodedOperation onBehalfOf,
        string target,
        ReadOptions options,
        Func<ReadOnlyMemory<byte>, ValueTask>? receive,
        Transfer? transfer,
        CancellationToken cancellation)
    {
        var profile = onBehalfOf.Profile;
        if (profile.Paths.Has(PathFeatures.ReadAt))
            target = ResourcePaths.ReadPathOf(onBehalfOf.MatchedPath.MatchOf(Encoding.UTF8.GetBytes(target))) ?? target;

        var takesOutline = options.HasFlag(ReadOptions.Outline);
        var accept = options.HasFlag(ReadOptions.InBodyEncoding) && onBehalfOf.BinaryFormat is { } format
            ? Encoding.ASCII.GetBytes($"Accept: {format.MediaType}, application/json\r\n")
            : onBehalfOf.ResourceProfile is { IsVerbatim: true } kind ? Encoding.ASCII.GetBytes($"Accept: {kind.Verbatim}\r\n")
            : AcceptJson;
        var method = options.HasFlag(ReadOptions.HeadOnly) ? "HEAD" : "GET";
        var reading = options.HasFlag(ReadOptions.WithHeaders) ? ReadAs(onBehalfOf, [.. OwnHeaders(), .. accept])
            : onBehalfOf is { User: "", Credentials.IsEmpty: true, IsSiteOperation: false } ? OrWithHeadersAsync()
            : ReadAs(onBehalfOf, accept);
        return options.HasFlag(ReadOptions.ForAgent) && onBehalfOf.User.Length > 0 && Principal.HasOperators(profile)
            ? OrAsAgentAsync()
            : reading;

        Task<ServiceReply> ReadAs(DecodedOperation reader, byte[] added) => client.SendAsync(
            reader,
            options.HasFlag(ReadOptions.WithFallback),
            caller => Task.FromResult((
                InstanceRequest.For(reader, caller, method, target, added) with { TakesOutline = takesOutline, Transfer = transfer },
                (IAsyncDisposable?)null)),
            cancellation,
            receive);

        byte[] OwnHeaders() =>
            HeaderLines.Where(onBehalfOf.Headers.Span, name => IsOwn(name) && profile.Rules.FrontProxy?.IsUserHeader(name) != true);

        // The user's credential may be a header whose name does not say so.
        async Task<ServiceReply> OrWithHeadersAsync()
        {
            var reply = await ReadAs(onBehalfOf, accept);
            return reply.Response is { Status: 401 or 403 } && OwnHeaders() is { Length: > 0 } own
                ? await ReadAs(onBehalfOf, [.. own, .. accept])
                : reply;
        }

        async Task<ServiceReply> OrAsAgentAsync()
        {
            if (await reading is { Response: null or { Status: not 403 } } reply) return reply;
            var agent = Principal.Operator(onBehalfOf.Replicant.Service, profile);
            var reader = onBehalfOf with { User = agent.User, UserGroups = agent.Groups, Headers = agent.Headers };
            reply = await ReadAs(reader with { Origin = context.Site, IsOriginProven = true }, accept);
            return reply.Response is { } response ? reply with { Response = response with { IsAgents = true } } : reply;
        }
    }

    // The address, the user and the acting headers come with every request. An override of the method would make a write of the read.
    private static bool IsOwn(string name) => !OperationHeaders.IsForAgents(name) && !ActingHeaders.Has(name)
        && !name.Contains("Method", StringComparison.OrdinalIgnoreCase)
        && !OperationHeaders.Address.Contains(name, StringComparer.OrdinalIgnoreCase)
        && !Array.Exists(["Accept", "Content-", "If-", "Range"], start => name.StartsWith(start, StringComparison.OrdinalIgnoreCase));

    /// <summary>Pages through a list, at most <see cref="Bounds.LookupPagesMax"/> pages, for the resources with a natural key.</summary>
    /// <param name="onBehalfOf">Supplies the service, the user and the client's address.</param>
    /// <param name="search">The key, and the target of the first page.</param>
    /// <param name="options">How to read.</param>
    /// <param name="cancellation">Aborts the requests.</param>
    /// <param name="isExcluded">Ids that do not count.</param>
    /// <param name="stopsAtFirst">Whether one match is enough.</param>
    public async Task<KeyMatches> FindByKeyAsync(
        DecodedOperation onBehalfOf,
        (NaturalKey Key, string Target) search,
        ReadOptions options,
        CancellationToken cancellation,
        Predicate<string>? isExcluded = null,
        bool stopsAtFirst = false)
    {
        var (ids, target, listed, isUnderstood) = (new List<string>(), search.Target, 0L, true);
        ServiceReply reply = default;
        for (var pages = 0; pages < Bounds.LookupPagesMax && !(stopsAtFirst && ids.Count > 0); pages++)
        {
            reply = await GetAsync(onBehalfOf, target, options | ReadOptions.Outline, cancellation);
            if (reply.Response is not { Status: 200 } list) break;
            var found = search.Key.Search(isExcluded);
            if (!list.IsOutline) found.Feed(list.Body.Span);
            else if ((reply = await StreamAsync(found)).Response is not { Status: 200 }) break;
            ids.AddRange(found.Ids.Except(ids));
            listed += found.Count;
            isUnderstood &= found.IsWhole && found.Ids.Count < NaturalKeySearch.IdsMax;

            var next = NextPage.Of(onBehalfOf.Rules.Fields, target, list.Header("Link"), list.Body);
            if (next.Target is null || next.Target == target) return new(ids, true, isUnderstood && !(next.Total > listed), reply);
            target = next.Target;
        }

        return new(ids, false, false, reply);

        // The outline of a large page says how the list goes on. Its elements are searched in a second read.
        Task<ServiceReply> StreamAsync(NaturalKeySearch found) => GetAsync(onBehalfOf, target, options, cancellation, piece =>
        {
            found.Feed(piece.Span);
            return default;
        });
    }

    /// <summary>A target whose parents have this site's ids.</summary>
    /// <remarks>Only a unique id is certainly a meta-id. A name may be both one replicant's meta-id and another's local id.</remarks>
    public string WithLocalParents(ReplicantKey key, string target)
    {
        var profile = context.ProfileOf(key);
        if (!translation.IsNeeded(profile, key.Service)) return target;
        var path = target.AsSpan(0, target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var query ? query : target.Length);
        var slash = path.TrimEnd('/').LastIndexOf('/');
        return slash > 0 && target[..slash].Split('/').Any(static segment => IdShape.IsUnique(segment))
            ? translation.Translate(target[..slash], profile, key.Service, Direction.ToLocal) + target[slash..]
            : target;
    }
}
