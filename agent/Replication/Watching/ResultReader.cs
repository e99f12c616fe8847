using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Gets a replica as an operation has left it: from the response where that stands for a read, and else by one read.</summary>
/// <remarks>
/// A response may only repeat the request, or have what no read shows. So it counts once a read has shown the same fields for that kind
/// of request.
/// </remarks>
internal sealed class ResultReader(ReplicationContext context, LocalInstance instance, ReplicaViewer viewer)
{
    /// <summary>Most kinds of requests of which it is remembered that their responses show the resource.</summary>
    private const int KindsMax = 1_024;

    private readonly ExpiringMap<string, bool> _echoes = new(KindsMax, TimeSpan.MaxValue, context.Time);

    /// <summary>Reads a replica as an operation's user. Where that user may only write, an agent that can assert itself reads.</summary>
    public async Task<WatchedRead> ObserveAsync(
        ReplicantRecord record, DecodedOperation operation, bool isBulky, CancellationToken cancellation)
    {
        var seen = await viewer.ReadAsync(record, operation, isBulky, cancellation);
        return seen.Reply.Response is { Status: 401 or 403 } && Principal.HasOperators(operation.Profile)
            ? await viewer.ReadAsync(record, viewer.AsOperator(record), isBulky, cancellation)
            : seen;
    }

    /// <summary>Whether the response to an operation may stand for a read.</summary>
    public bool Echoes(ReplicantRecord record, DecodedOperation operation)
    {
        var kind = operation.ResourceProfile!;
        if (DocumentShape.Of(kind).NeedsOwnReads || kind.Rest is not null || instance.Contents.OwnFields?.HasAny(record.Key) == true)
            return false;
        if (!kind.Traits.EchoesWrites) return _echoes.Find(KindOf(operation));

        // A client may ask for a table, for the metadata alone, or for another version.
        return !operation.Header("Accept").Contains("as=", StringComparison.Ordinal)
            && operation.Path.TrimEnd('/') is var path && (path == record.Key.ItemPath() || path == record.Key.Collection);
    }

    /// <summary>Reads the replica, and learns whether the response would have done.</summary>
    public async Task<WatchedRead> ReadAsync(ReplicantRecord record, DecodedOperation operation, ReplicaFields? response, bool isBulky)
    {
        var seen = await ObserveAsync(record, operation, isBulky, context.Closing);
        if (seen is { State: ObservedState.Present, IsBulky: false, Fields: { } read })
        {
            var isSame = response is { All.Count: > 0 }
                && response.PathsDifferingFrom(read).All(path => response[path] is { LooksOwn: true } && read[path] is not null);
            _echoes.Set(KindOf(operation), isSame);
        }

        return seen;
    }

    /// <summary>The same for all requests of one method to one kind of resource, or to one path below it.</summary>
    public static string KindOf(DecodedOperation operation) =>
        $"{operation.Method} {operation.Replicant.Service} {operation.Resource} {FieldPointer.LastSegment(operation.Replicant.Collection)}"
        + RequestForm.BelowOf(operation.Profile, operation);
}
