using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance;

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

    /// <summary>With the operation's own headers, by which a client may act for another user. Those of its body are left out.</summary>
    WithHeaders = 8,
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
    public Task<ServiceReply> GetAsync(
        Operation onBehalfOf,
        string target,
        ReadOptions options,
        CancellationToken cancellation,
        Func<ReadOnlyMemory<byte>, ValueTask>? receive = null)
    {
        target = WithLocalParents(onBehalfOf.Replicant, target);
        target = ResourcePaths.ReadPathOf(context.ProfileOf(onBehalfOf.Replicant).Paths.Match(Encoding.UTF8.GetBytes(target))) ?? target;
        var address = options.HasFlag(ReadOptions.WithHeaders)
            ? HeaderLines.Where(onBehalfOf.Headers.Span, IsOfCaller)
            : HeaderLines.Pick(onBehalfOf.Headers, OperationHeaders.Address);
        var takesOutline = options.HasFlag(ReadOptions.Outline);
        var accept = options.HasFlag(ReadOptions.InBodyEncoding) && context.BinaryFormatOf(onBehalfOf) is { } format
            ? Encoding.ASCII.GetBytes($"Accept: {format.MediaType}, application/json\r\n")
            : context.ResourceOf(onBehalfOf) is { IsVerbatim: true } kind ? Encoding.ASCII.GetBytes($"Accept: {kind.Verbatim}\r\n")
            : AcceptJson;
        var method = options.HasFlag(ReadOptions.HeadOnly) ? "HEAD" : "GET";
        return client.SendAsync(onBehalfOf, options.HasFlag(ReadOptions.WithFallback), Build, cancellation, receive);

        Task<(InstanceRequest, IAsyncDisposable?)> Build(Caller caller)
        {
            var withCredentials = Encoding.ASCII.GetBytes(QueryCredentials.Add(target, caller.Query));
            byte[] headers = [.. address, .. accept, .. caller.Headers.Span];
            var request = new InstanceRequest(onBehalfOf.Replicant.Service, method, withCredentials, headers);
            request = request with { AsFrontProxy = caller.AsFrontProxy, TakesOutline = takesOutline };
            return Task.FromResult((request, (IAsyncDisposable?)null));
        }
    }

    private static bool IsOfCaller(string name) => !OperationHeaders.IsForAgents(name)
        && !Array.Exists(["Accept", "Content-", "If-", "Range"], start => name.StartsWith(start, StringComparison.OrdinalIgnoreCase));

    /// <summary>Pages through a list, at most <see cref="Bounds.LookupPagesMax"/> pages, for the resources with a natural key.</summary>
    /// <param name="onBehalfOf">Supplies the service, the user and the client's address.</param>
    /// <param name="search">The key, and the target of the first page.</param>
    /// <param name="options">How to read.</param>
    /// <param name="cancellation">Aborts the requests.</param>
    /// <param name="isExcluded">Ids that do not count.</param>
    /// <param name="stopsAtFirst">Whether one match is enough.</param>
    public async Task<KeyMatches> FindByKeyAsync(
        Operation onBehalfOf,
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

            var next = NextPage.Of(context.RulesOf(onBehalfOf).Fields, target, list.Header("Link"), list.Body);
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

    // Only a unique id is certainly a meta-id. A name may be both one replicant's meta-id and another's local id.
    private string WithLocalParents(ReplicantKey key, string target)
    {
        var profile = context.ProfileOf(key);
        if (!translation.IsNeeded(profile, key.Service)) return target;
        var slash = target.Split('?')[0].TrimEnd('/').LastIndexOf('/');
        return slash > 0 && target[..slash].Split('/').Any(static segment => IdShape.IsUnique(segment))
            ? translation.Translate(target[..slash], profile, key.Service, Direction.ToLocal) + target[slash..]
            : target;
    }
}
