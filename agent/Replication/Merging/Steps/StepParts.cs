using System.Text;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>What the steps of one group are built on.</summary>
internal sealed record StepParts(ProtocolParts Shared, RecordStore Store, ReplicaDocuments Documents, ValueWriter Writer)
{
    public ReplicationContext Context => Shared.Context;

    /// <summary>The other sites whose replicas equal this site's, as a check finds it; if asked, with the data below the item.</summary>
    public required Func<ReplicantRecord, bool, Task<string[]>> EqualSitesAsync { get; init; }

    public required PendingDeletions Deleted { get; init; }

    public required FormerValues Former { get; init; }

    public LocalInstance Instance => Shared.Instance;

    public string Site => Store.Site;

    /// <summary>A change of a request that this site has executed for its client.</summary>
    public Change ChangeOf(ChangeKind kind, Operation request) =>
        new() { Kind = kind, Id = request.Id, Author = AuthorOf(request), Request = Instance.Origins.Sign(request) };

    /// <summary>A change that this site makes itself, as the user of a recorded request or without any request.</summary>
    public Change OwnChange(ChangeKind kind, Operation? request) => new()
    {
        Kind = kind,
        Id = Instance.Operations.NewId(),
        Author = new(request?.UserName() ?? "", Site, Instance.Operations.NowUnixMs),
        Request = request,
    };

    /// <summary>Keeps changes off what a request deletes with a container: it would destroy them unrecorded. Null for others.</summary>
    public async Task<Turn?> HoldContentsAsync(DecodedOperation request)
    {
        if (request.Kind != OperationKind.Delete || request.ResourceProfile is not { Contains.Length: > 0 }) return null;
        var container = new OperationDependencies(request);
        return await Store.Turns.HoldAsync(key => key != request.Replicant && container.Holds(key));
    }

    /// <summary>A replicant with this site's replica alone, as the index may have it. A create's identity may be in clear.</summary>
    public ReplicantRecord WithOwnReplica(ReplicantRecord replicant, string localId, string identity) =>
        replicant.WithReplicaOf(Site, localId, Context.Digests.Conceal(Context.ResourceOf(replicant), identity));

    public Author AuthorOf(Operation request) => new(request.UserName(), Site, request.AtUnixMs);

    /// <summary>A conflict that keeps a whole document: the one that was read, else the one that the record knows.</summary>
    public ConflictNote DocumentNote(RecordEdit edit, Document? read, Author author, string reason)
    {
        var replicant = edit.Replica!.Replicant;
        var shape = Documents.ShapeOf(replicant.Key, replicant.Resource);
        var written = new HashSet<string>(StringComparer.Ordinal);
        foreach (var value in edit.Record.Edits.SelectMany(static change => change.Values).Where(static value => !value.IsDerived))
            written.Add(value.Path);

        var fields = read is null
            ? new MergedDocument(edit.Record).Fields()
            : read.Fields.All.Where(field => written.Contains(field.Path) || !shape.HindersCreate(field));

        // Only its request has a resource that is no document.
        if (read is null && new MergedDocument(edit.Record).At(FieldPointer.Opaque("")) is { Change.Request: { } request } data)
            return new(ConflictKind.Document, data.Field with { Path = "" }, author, reason) { Request = request };

        var text = DocumentEditor.With([], fields).ToJsonString();
        return new(ConflictKind.Document, new("", text), author, reason) { Replicant = replicant };
    }

    /// <summary>A conflict that keeps a request.</summary>
    public static ConflictNote ActionNote(DecodedOperation request, Author author, string reason)
    {
        var body = request.Body.Length <= Bounds.ResponseExcerptSizeMax && request.IsJson()
            ? Encoding.UTF8.GetString(request.Body.Span)
            : "";
        var text = Field.Quote($"{request.Method} {request.Target} {body}".TrimEnd());
        return new(ConflictKind.Action, new("", text), author, reason) { Request = request };
    }
}
