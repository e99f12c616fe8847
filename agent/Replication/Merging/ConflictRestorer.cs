using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>Makes an ordinary change or create of what has lost, as this site's operator.</summary>
internal sealed class ConflictRestorer(ProtocolParts parts, ReplicaDocuments documents, ValueWriter writer)
{
    private readonly string _site = parts.Context.Site;

    /// <param name="conflicts">Conflicts of one replicant. Several are fields, which may be valid only together.</param>
    /// <param name="group">The group that has the replicant now, or had it last.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="CommandException">It is not restored.</exception>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task RestoreAsync(List<Conflict> conflicts, ISiteGroup group, CancellationToken cancellation)
    {
        var (key, note) = (conflicts[0].Key, conflicts[0].Note);
        var replicant = parts.Index.Find(group.Id, key);
        using var lease = new BlobLease(parts.Blobs);
        if (replicant is { IsTerminating: true }) throw new CommandException(409, $"{key} is still being deleted. Retry later");
        if (replicant?.LocalIds.ContainsKey(_site) == false)
            throw new CommandException(409, $"{_site} has no replica: run the command at another site");

        if (note.Request is { } request)
        {
            var repeated = AsOperator(parts.Context.Decode(request));
            RequireWhole(repeated, await SubmitAsync(repeated));
            return;
        }

        var document = note.Kind == ConflictKind.Document ? Field.Parse(note.Lost.Content!) : null;
        var isNew = replicant is null;
        if (isNew && document is JsonObject whole)
        {
            var submission = await group.SubmitAsync(await PrepareAsync(CreateOf(note.Replicant!, whole)), null, cancellation);
            Require(ReplyOf(submission));
            if (!whole.ContainsKey(FieldPointer.PartsMember)) return;

            replicant = parts.Index.Find(group.Id, submission.Operation.Key);
        }

        if (replicant is null) throw new CommandException(409, $"{key} was deleted: restore its document, or create it, first");

        var form = await documents.FormOfAsync(documents.AsOperator(replicant), []);
        var read = (await documents.ReadAsync(replicant, form.Request)).Final();
        if (read.Document is not { } replica || note.Lost.IsOpaque)
            throw new CommandException(409, $"{key} cannot be read as a document ({read.Reply.Describe()}): use its own client");

        var values = ValuesOf(conflicts, document, form.Shape, replica);
        if (isNew) values.RemoveAll(static value => !FieldPointer.IsPart(value.Path));

        // No request would be sent, and the other sites would stay without it.
        if (!isNew && JsonNode.DeepEquals(DocumentEditor.With(replica.Json, values), replica.Json))
        {
            throw new CommandException(
                409, $"the replica at {_site} already has this value. If other sites differ, run {key.Advice("repair")} here. "
                    + "Then dismiss the conflict");
        }

        var result = await writer.WriteAsync(form, replicant, read, new(values, HeldIn(group, key, form, replica), []), SubmitAsync);
        if (result.Refusal is not null) Require(new(ReplyKind.Responded, result.Refusal, ""));
        if (!result.IsDone)
            throw new CommandException(409, $"the service has not applied {result.Lacking}: make the change with the service's own client");

        async Task<ServiceReply> SubmitAsync(DecodedOperation made) =>
            ReplyOf(await group.SubmitAsync(await PrepareAsync(made), null, cancellation));

        async Task<DecodedOperation> PrepareAsync(DecodedOperation made)
        {
            made = made with { Id = parts.Instance.Operations.NewId(), Operator = replicant?.Operator ?? Operation.Mergeable };
            if (made.Body.Length <= Bounds.BodyMemorySizeMax) return made;

            await using var large = lease.Create();
            await large.AppendAsync(made.Body, cancellation);
            return made with { Body = default, BodyHash = (await lease.StoreAsync(large, cancellation)).Hash };
        }
    }

    /// <summary>What <see cref="RestoreAsync"/> would do now.</summary>
    public async Task<RestorePreview> PreviewAsync(Conflict conflict)
    {
        var note = conflict.Note;
        if (note.Request is { } request) return new() { Note = $"sends {request.Method} {request.Target} again, with unknown effect" };

        var document = note.Kind == ConflictKind.Document ? Field.Parse(note.Lost.Content!) : null;
        if (parts.Index.Find(conflict.Key) is not { } replicant)
            return new() { Note = document is null ? "needs the deleted resource first" : "creates the resource again" };
        if (!replicant.LocalIds.ContainsKey(_site)) return RestorePreview.Unknown($"{_site} has no replica");

        try
        {
            using var share = parts.Context.Documents.Open();
            var read = await documents.ReadAsync(replicant, documents.AsOperator(replicant));
            return read.Document is { } replica
                ? new(replica, ValuesOf([conflict], document, documents.ShapeOf(conflict.Key, replicant.Resource), replica))
                : RestorePreview.Unknown($"the replica cannot be read ({read.Reply.Describe()})");
        }
        catch (IOException e)
        {
            return RestorePreview.Unknown(e.Message);
        }
    }

    private static List<Field> ValuesOf(List<Conflict> conflicts, JsonNode? document, DocumentShape shape, Document replica) =>
        shape.Read(document)?.Fields.Since(replica.Fields).FindAll(value => !shape.LooksSiteOwn(replica.Fields[value.Path] ?? value))
        ?? conflicts.ConvertAll(static one => one.Note.Lost);

    // A service may clear what a request leaves out. Only a merging group knows which values users have written.
    private static List<Field> HeldIn(ISiteGroup group, ReplicantKey key, RequestForm form, Document replica) => group is MergeGroup merging
        ? merging.UsersValuesIn(key)
        : [.. replica.Fields.All.Where(field => !form.Shape.LooksSiteOwn(field))];

    private static void RequireWhole(DecodedOperation request, ServiceReply reply)
    {
        Require(reply);
        if (ReportedFailures.In(request, reply.Response) is { Length: > 0 } failures)
            throw new CommandException(409, $"the request was repeated, and {failures}: make the change with the service's own client");
    }

    private static ServiceReply ReplyOf(Submission submission) => submission.Response is { } response
        ? new(ReplyKind.Responded, response, "")
        : new(ReplyKind.Lost, null, Excerpts.Quoted(submission.Operation.ResultAt(submission.Operation.Decider)));

    private static void Require(ServiceReply reply)
    {
        if (reply.Response is not { } response) throw new IOException(reply.Describe());
        if (!ServiceStatus.IsSuccess(response.Status))
            throw new CommandException(
                409, $"the service responded with {response.Status}: {ResponseText.MessageIn(Excerpts.Of(response))}");
    }

    private DecodedOperation AsOperator(DecodedOperation request)
    {
        var key = request.Replicant;
        var own = parts.Instance.Operations.Read(Principal.Operator(key.Service, parts.Context.ProfileOf(key)), key, request.Resource);
        return request with
        {
            Origin = _site,
            IsOriginProven = true,
            Headers = (byte[])[.. own.Headers.Span, .. HeaderLines.Pick(request.Headers, ["Content-Type"])],
            User = own.User,
            UserGroups = own.UserGroups,
            Credentials = [],
            AtUnixMs = own.AtUnixMs,
        };
    }

    // A service that chooses ids gives a new one. Some never take a UUID again that they have had.
    private DecodedOperation CreateOf(ReplicantRecord former, JsonObject document)
    {
        var (kind, key, content) = (parts.Context.ResourceOf(former), former.Key, ResourceContent.Of(JsonTree.BytesOf(document)));
        var read = new ContentRead(new(ReplyKind.Responded, new BufferedResponse(200, default, default), ""), key) { Content = content };
        var original = new Original(ReplicaContents.AsCopy(documents.AsOperator(former)), former, read);
        var create = parts.Instance.Copier.CreateOf(original);
        if (create.Method == "PUT") return create;
        if (kind is not { IdChosenBy: IdChooser.Client }) return create with { Replicant = key with { MetaId = "" } };

        if (kind.HasUuids) key = key with { MetaId = IdShape.Make(IdKind.Uuid, parts.Instance.Operations.Random()) };
        return create.WithBody(RequestBodies.WithId(kind, create.Body, key.MetaId) ?? create.Body) with { Replicant = key };
    }
}
