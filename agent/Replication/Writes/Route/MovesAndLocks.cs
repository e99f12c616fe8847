using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>
/// Refuses the requests of WebDAV (RFC 4918) after which replicas would differ. An operation has one replicant with one path, and a
/// MOVE or COPY changes a second path. A LOCK gives a token that holds at one site, and no read shows another site's.
/// </summary>
internal sealed class MovesAndLocks(ResourceIndex index)
{
    private const string Instead = "PUT the resource at the new path with the scope. To move it, then DELETE the old path";

    /// <summary>Whether a request changes the path in its <c>Destination</c>.</summary>
    public static bool HasDestination(RequestHead head) =>
        head.MethodBytes.SequenceEqual("MOVE"u8) || head.MethodBytes.SequenceEqual("COPY"u8);

    /// <summary>Why a request is not replicated; null for other methods, and for a move among the parts of one replicant.</summary>
    public Problem? WhyNotReplicated(in PlannedRequest request, ReplicantRecord? replicant)
    {
        var (head, service) = (request.Exchange.Request, request.Service);
        if (head.MethodBytes.SequenceEqual("LOCK"u8))
            return Refusal(request, "each site would issue its own lock token, which no other site accepts. Use If-Match instead");
        if (!HasDestination(head)) return null;

        // No site translates the header, so the path must be the same at all of them.
        var destination = DestinationOf(head);
        var staysInside = replicant is not null && replicant.LocalIds.Values.All(id => id == replicant.Key.MetaId)
            && request.Match.Kind == PathKind.Action
            && request.Profile.Paths.Match(destination).Kind == PathKind.Action
            && index.Find(service, destination)?.Record?.Key == replicant.Key;
        return staysInside ? null : Refusal(request, "a replicant keeps its path, "
            + $"and the resource at the new path would not be replicated. {Instead}");
    }

    /// <summary>Why a MOVE or COPY does not run at this site alone; null when it touches no replica. It scans the whole table.</summary>
    public Problem? WhyNotHereAlone(in PlannedRequest request)
    {
        var (head, service) = (request.Exchange.Request, request.Service);
        if (!HasDestination(head) || DestinationOf(head) is not { Length: > 0 } destination) return null;
        var touched = (index.Find(service, destination) ?? index.Find(service, request.Exchange.Path))?.Record;

        // What comes from outside a replicant gets no warning for its own path.
        if (touched is null && index.FindAbove(service, request.Exchange.Path) is null)
            touched = index.FindAbove(service, destination)?.Record;
        var above = index.AddressOf(service, destination) + "/";
        var moved = head.MethodBytes.SequenceEqual("MOVE"u8) ? index.AddressOf(service, request.Exchange.Path) + "/" : above;
        if (touched is null) index.Visit(record => (touched = IsBelow(record.Key) ? record : null) is null);
        return touched is null ? null
            : Refusal(request, $"the request would change {touched.Key.DisplayPath()} at only one of its sites. {Instead}");

        bool IsBelow(ReplicantKey key) => key.Service == service && key.ItemPath() is var path
            && (path.StartsWith(above, StringComparison.Ordinal) || path.StartsWith(moved, StringComparison.Ordinal));
    }

    private static byte[] DestinationOf(RequestHead head)
    {
        var url = head.TryGet("destination"u8, out var line) ? head.Value(line) : default;
        return UrlTranslator.PathStart(url) is >= 0 and var start ? url[start..UrlTranslator.PathEnd(url, start)].ToArray() : [];
    }

    private static Problem Refusal(in PlannedRequest request, string reason) => ReplicationProblems.NotReplicable(
        $"{Encoding.ASCII.GetString(request.Exchange.Request.MethodBytes)} {Encoding.ASCII.GetString(request.Exchange.Path)}: {reason}");
}
