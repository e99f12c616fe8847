using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Makes the <see cref="ObservedWrite"/> of a write: from a response that stands for a read, or else by one read.</summary>
/// <remarks>
/// A response may only repeat the request, or have what no read shows. So it counts once a read has shown the same fields for that kind
/// of request. A read that fails shows in the result, and is not thrown.
/// </remarks>
internal sealed class WriteObserver(
    ReplicationContext context, ReplicaNotes notes, LocalInstance instance, RequestBuilder requests, ReplicaViewer viewer)
{
    /// <summary>Most kinds of requests of which it is remembered that their responses show the resource.</summary>
    private const int KindsMax = 1_024;

    private readonly ExpiringMap<string, bool> _echoes = new(KindsMax, TimeSpan.MaxValue, context.Time);

    /// <summary>The same for all requests of one method to one kind of resource, or to one path below it.</summary>
    public static string KindOf(DecodedOperation operation) =>
        $"{operation.Method} {operation.Replicant.Service} {operation.Resource} {FieldPointer.LastSegment(operation.Replicant.Collection)}"
        + RequestForm.BelowOf(operation.Profile, operation);

    public static bool IsPutOfItem(DecodedOperation operation) =>
        operation.Method == "PUT" && RequestForm.BelowOf(operation.Profile, operation).Length == 0;

    /// <summary>The replica before a change that this site decides; null where it is not read.</summary>
    /// <remarks>
    /// Without this read, drift would pass for the work of the change. After a first attempt the replica may have the change already.
    /// </remarks>
    public async Task<WatchedRead?> ReadBeforeAsync(Attempt attempt)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        if (job is not { Decides: true, Operation.Kind: OperationKind.Update, Replicant: { IsTerminating: false } record }
            || !record.LocalIds.ContainsKey(context.Site) || attempt.Retry.MayBeExecuted || operation.IsRepair()
            || operation.IsDoneAt(context.Site) || IsBulky(operation, notes.Of(record)))
        {
            return null;
        }

        return job.Before is { } read && read.Key == record.Key
            ? viewer.Parse(record, read)
            : await ReadAsync(record, operation, isBulky: false, attempt.Cancellation);
    }

    /// <summary>Observes a create or a change that the service has accepted, or may have.</summary>
    /// <param name="job">The write.</param>
    /// <param name="record">Its replicant, with the replica that it has left.</param>
    /// <param name="before">The replica before it; null when that was not read.</param>
    /// <param name="status">The status of the service's response; 0 for none.</param>
    /// <param name="response">That response; null for none.</param>
    public async Task<ObservedWrite> ObserveAsync(
        ExecutionJob job, ReplicantRecord record, WatchedRead? before, int status, BufferedResponse? response)
    {
        var request = job.Operation;
        var note = request.Kind == OperationKind.Create ? ReplicaNote.Empty : notes.Of(record.Key);
        var echo = viewer.EchoIn(record, request, response);
        var write = Begin(request, record, await LoadBodyAsync(job)) with { Before = before, Response = echo?.Fields };
        if (echo?.Fields is { } shown && Echoes(record, request) && IsComplete(shown, note)
            && (!job.RecordsChange || request.Kind == OperationKind.Create || IsLikeRead(request, shown, before)))
        {
            return WithAfter(write, echo);
        }

        var isUnfinished = status == 202 && request.Kind == OperationKind.Create && write.Sent is null or [];
        return WithAfter(write, isUnfinished ? new(ObservedState.Unknown) : await ReadAfterAsync(write, IsBulky(request, note)));
    }

    /// <summary>The same write with a later read; null when that does not show the replica's fields.</summary>
    public async Task<ObservedWrite?> ObserveAgainAsync(ObservedWrite write) =>
        await ReadAfterAsync(write, write.After.IsBulky) is { State: ObservedState.Present, Fields: not null } again
            ? WithAfter(write, again)
            : null;

    /// <summary>A write whose response was lost, with a read that was made since.</summary>
    public ObservedWrite Recover(DecodedOperation request, ReplicantRecord record, ContentRead after) =>
        WithAfter(Begin(request, record, request.Body), viewer.Parse(record, after));

    /// <summary>Reads a replica as an operation's user. Where that user may only write, an agent that can assert itself reads.</summary>
    public async Task<WatchedRead> ReadAsync(
        ReplicantRecord record, DecodedOperation operation, bool isBulky, CancellationToken cancellation)
    {
        var seen = await viewer.ReadAsync(record, operation, isBulky, cancellation);
        return seen.Reply.Response is { Status: 401 or 403 } && Principal.HasOperators(operation.Profile)
            ? await viewer.ReadAsync(record, viewer.AsOperator(record), isBulky, cancellation)
            : seen;
    }

    private static ObservedWrite Begin(DecodedOperation request, ReplicantRecord record, ReadOnlyMemory<byte> body) =>
        new(request, record) { Body = body, Sent = FieldSelection.SentIn(request.ResourceProfile!, request, body) };

    private static ObservedWrite WithAfter(ObservedWrite write, WatchedRead after)
    {
        var written = new WrittenFields(write.Sent, write.Body, after.Fields ?? ReplicaFields.None);
        if (write.Request.Method is "PUT" or "PATCH") written.NameByPath(RequestForm.BelowOf(write.Request.Profile, write.Request));
        return write with { After = after, Written = written };
    }

    // Data that are put at the item's own path make it bulky, and anything else that is put there ends that.
    private static bool IsBulky(DecodedOperation operation, ReplicaNote note) => operation.ResourceProfile!.IsVerbatim
        || (IsPutOfItem(operation)
            ? !operation.BodyHash.IsEmpty && (!operation.IsJson() || operation.BodySize > Bounds.OperationResponseSizeMax)
            : note.Has(NoteMarks.Bulky));

    // A response that lacks watched fields may only say that the change was declined.
    private static bool IsComplete(ReplicaFields response, ReplicaNote note) => response.AreAllUsers
        || (response.All.Count > 0 && note.Fields.All(field => field.Value == 0 || response.PathOf(field.Name) is not null));

    // A recorded value reaches other sites, so a field that a response adds or lacks needs a read.
    private static bool IsLikeRead(DecodedOperation request, ReplicaFields response, WatchedRead? before) =>
        RequestForm.BelowOf(request.Profile, request).Length == 0 && (request.ResourceProfile!.Traits.EchoesWrites
            || (before?.Fields is { } was && was.All.Count == response.All.Count && response.All.All(leaf => was[leaf.Path] is not null)));

    private async Task<ReadOnlyMemory<byte>> LoadBodyAsync(ExecutionJob job)
    {
        if (job.Operation is not { BodyHash.IsEmpty: false, BodySize: <= Bounds.OperationResponseSizeMax } || !job.Operation.IsJson())
            return job.Operation.Body;

        var loading = requests.LoadBodyAsync(job, context.Closing);
        await loading.IgnoringErrors();
        if (!loading.IsCompletedSuccessfully) return job.Operation.Body;

        await DocumentShare.CoverAsync(await loading);
        return await loading;
    }

    private bool HasOwnFields(ReplicantRecord record) => instance.Contents.OwnFields?.HasAny(record.Key) == true;

    // Whether the response to an operation may stand for a read.
    private bool Echoes(ReplicantRecord record, DecodedOperation operation)
    {
        var kind = operation.ResourceProfile!;
        if (DocumentShape.Of(kind).NeedsOwnReads || kind.Rest is not null || HasOwnFields(record)) return false;
        if (!kind.Traits.EchoesWrites) return _echoes.Find(KindOf(operation));

        // A client may ask for a table, for the metadata alone, or for another version.
        return !operation.Header("Accept").Contains("as=", StringComparison.Ordinal)
            && operation.Path.TrimEnd('/') is var path && (path == record.Key.ItemPath() || path == record.Key.Collection);
    }

    // It learns whether the response would have done. A read shows the common values in the place of own ones, and a response does not.
    private async Task<WatchedRead> ReadAfterAsync(ObservedWrite write, bool isBulky)
    {
        var seen = await ReadAsync(write.Replicant, write.Request, isBulky, context.Closing);
        if (seen is { State: ObservedState.Present, IsBulky: false, Fields: { } read } && !HasOwnFields(write.Replicant))
        {
            var isSame = write.Response is { All.Count: > 0 } response
                && response.PathsDifferingFrom(read).All(path => response[path] is { LooksOwn: true } && read[path] is not null);
            _echoes.Set(KindOf(write.Request), isSame);
        }

        return seen;
    }
}
