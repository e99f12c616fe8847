using System.Text;
using System.Text.Unicode;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Requests;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>What a request does to which replicant, as far as its head says.</summary>
/// <param name="Collection">The path of its collection.</param>
/// <param name="MetaId">The id in the path; empty for none.</param>
/// <param name="Kind">What the request does; null for a request that is never replicated.</param>
/// <param name="IsIdempotent">Whether executing it twice has the effect of once.</param>
internal sealed record RequestShape(ResourceProfile Resource, string Collection, string MetaId, OperationKind? Kind, bool IsIdempotent)
{
    // What is posted to a collection without items has this one id, so that all sites execute it in one order.
    private const string WholeCollection = "all";

    /// <summary>Classifies a request, or says why it cannot be replicated.</summary>
    /// <param name="known">The replicant that its path names; null for none.</param>
    /// <param name="asExecuted">Whether a dry run is classified as the request that it tries.</param>
    public static (RequestShape? Shape, Problem? Problem) Of(in PlannedRequest request, Replicant? known, bool asExecuted = false)
    {
        var head = request.Exchange.Request;
        var path = request.Exchange.ResourcePath;
        var match = request.Exchange.ResourceMatchIn(request.Profile);
        var contentType = head.TryGet(KnownField.ContentType, out var type) ? head.Value(type) : default;
        var rule = OperationRules.Of(match, head.MethodBytes, contentType, out var refusal);
        if (request.Exchange.About is not null && rule is not null
            && request.Match.Resource!.Instead is { Length: > 0 } instead)
        {
            return NotReplicable(head, Encoding.ASCII.GetString(request.Exchange.Path), instead);
        }

        var isDryRun = !asExecuted && IsDryRun(request, match);
        if (refusal is not null && !isDryRun) return NotReplicable(head, Encoding.ASCII.GetString(path), refusal);
        if (rule is null || isDryRun || AboutFinder.OnlyReads(request.Exchange, request.Profile))
            return (new RequestShape(match.Resource!, "", "", null, false), null);

        var text = Encoding.ASCII.GetString(path).TrimEnd('/');
        if (match is { Kind: PathKind.Collection, Resource.HasNoItems: true })
            return (new RequestShape(match.Resource, text, WholeCollection, OperationKind.Update, false), null);
        if (match.Kind == PathKind.Collection || (match.Kind == PathKind.Convention && head.Method == HttpMethod.Post))
            return (new RequestShape(match.Resource!, text, "", OperationKind.Create, false), null);

        return OfItem(request, match, text, known, rule);
    }

    /// <summary>Whether a request's query says that it changes nothing.</summary>
    public static bool IsDryRun(in PlannedRequest request, in PathMatch match) =>
        TargetParts.QueryOf(request.Exchange.Target) is { IsEmpty: false } query
        && match.Resource is { } kind && RequestMarks.AnyIn(kind, Encoding.ASCII.GetString(query));

    // The path names an item, or something below one.
    private static (RequestShape?, Problem?) OfItem(
        in PlannedRequest request, in PathMatch match, string path, Replicant? known, RequestOperation rule)
    {
        var head = request.Exchange.Request;
        var action = Encoding.ASCII.GetString(match.Action).TrimEnd('/');
        var item = path[..^(action.Length + match.Suffix.Length)];
        var slash = item.LastIndexOf('/');
        if ((known?.MetaId ?? DecodeId(item[(slash + 1)..])) is not { } id)
            return NotReplicable(head, item, "the id has control characters or invalid UTF-8, and a replicant's id must be text");

        if (match.Resource!.HasSlashes && request.Exchange.ResourcePath[^1] == '/')
            return NotReplicable(head, $"{item}/", "to replicate a name that ends in a slash, write that slash as %2F");

        var isPut = IsPutByPost(request);
        var operation = action.Length > 0 ? OperationKind.Update : KindAtItem(request, known, rule, isPut);
        if (operation == OperationKind.Update && known is null && request.Match.Resource?.About is { Creates: true })
        {
            return NotReplicable(
                head, Encoding.ASCII.GetString(request.Exchange.Path), $"{item} is not replicated; write it with this scope first");
        }

        var collection = known?.Record?.Key.Collection ?? item[..slash];
        return (new RequestShape(match.Resource, collection, id, operation, rule.Idempotent || isPut), null);
    }

    /// <summary>Whether a request is a POST that puts the item at its path. Its operation is recorded as a PUT.</summary>
    public static bool IsPutByPost(in PlannedRequest request) =>
        request.Exchange.Request.Method == HttpMethod.Post && request.Match is { Kind: PathKind.Item, Resource.PutsByPost: true };

    // A deletion that keeps the resource does not end its replicant, and does not make one either.
    private static OperationKind KindAtItem(in PlannedRequest request, Replicant? known, RequestOperation rule, bool isPut)
    {
        var head = request.Exchange.Request;
        if (request.Exchange.About is not null)
        {
            var deletes = request.Match.Resource!.About!.Deletes.Contains(Encoding.ASCII.GetString(head.MethodBytes));
            return deletes ? OperationKind.Delete : OperationKind.Update;
        }

        if (head.Method == HttpMethod.Delete) return rule.Keeps && known is not null ? OperationKind.Update : OperationKind.Delete;
        return known is null && (isPut || MayCreateAtPath(head)) ? OperationKind.Create : OperationKind.Update;
    }

    // The last two are WebDAV's, and make a collection.
    private static bool MayCreateAtPath(RequestHead head) => head.Method is HttpMethod.Put or HttpMethod.Patch
        || head.MethodBytes.SequenceEqual("MKCOL"u8) || head.MethodBytes.SequenceEqual("MKCALENDAR"u8);

    private static (RequestShape?, Problem?) NotReplicable(RequestHead head, string path, string reason) =>
        (null, ReplicationProblems.NotReplicable($"{Encoding.ASCII.GetString(head.MethodBytes)} {path}: {reason}"));

    // An id is a key at every site and is printed for people, so it must be text.
    private static string? DecodeId(string segment)
    {
        var encoded = Encoding.UTF8.GetBytes(segment);
        var bytes = PercentEncoding.Decode(encoded, new byte[encoded.Length]);
        return Utf8.IsValid(bytes) && Encoding.UTF8.GetString(bytes) is var id && !id.Any(char.IsControl) ? id : null;
    }
}
