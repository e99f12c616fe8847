using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Documents;

/// <summary>How the writing of values has ended.</summary>
/// <param name="Refusal">The service's most telling refusal; null for none.</param>
/// <param name="Lacking">The fields that the replica does not show although it has accepted a request, for a person.</param>
internal sealed record WriteResult(BufferedResponse? Refusal = null, string Lacking = "")
{
    public bool IsDone => Refusal is null && Lacking.Length == 0;
}

/// <summary>Writes values into this site's replica as one user, until a read shows them. It is safe to repeat.</summary>
internal sealed class ValueWriter(LocalInstance instance, ReplicaDocuments documents, DirectSender sender)
{
    /// <param name="form">The user's request.</param>
    /// <param name="replicant">The replicant.</param>
    /// <param name="read">The replica, which has a document.</param>
    /// <param name="write">The values.</param>
    /// <param name="submit">Sends a request as a change of its own; null to send it to this site's service alone.</param>
    /// <exception cref="IOException">The service gives no verdict now.</exception>
    public async Task<WriteResult> WriteAsync(
        RequestForm form,
        ReplicantRecord replicant,
        ReplicaRead read,
        ValueWrite write,
        Func<DecodedOperation, Task<ServiceReply>>? submit = null)
    {
        var (path, isAccepted, hasRestored, conflicts) = (replicant.Key.ItemPath(), false, false, 0);
        var ofItem = write.Values.FindAll(static value => !FieldPointer.IsPart(value.Path));
        BufferedResponse? refusal = null;
        for (var next = 0; !isAccepted || Lacking(ofItem).Count > 0; next++)
        {
            var fitted = new FittedRequests(form, read.Document!, write);
            if (!fitted.IsNeeded || fitted.Candidates(path).ElementAtOrDefault(next)?.Invoke() is not { } request) break;

            // A service that knows PATCH gets no PUT that its user has not sent.
            if (next > 0 && request.Method == "PUT" && (isAccepted || (refusal is not null && !IsUnknownForm(refusal)))) break;

            var (before, response) = (read, await SendAsync(request, isOfItem: true));
            isAccepted |= ServiceStatus.IsSuccess(response.Status);
            read = documents.DocumentIn(response, form, before.Document) is { } shown && ofItem.TrueForAll(shown.Fields.Shows)
                ? read with { Document = shown }
                : await ReadAsync();

            // A service may clear what a request leaves out. The same form then brings those values back, once.
            if (isAccepted && !hasRestored && ClearedSince(before.Document!) is [_, ..] cleared)
            {
                (write, hasRestored, next) = (write with { Values = [.. write.Values, .. cleared] }, true, next - 1);
                ofItem.AddRange(cleared);
            }

            if (ServiceStatus.IsSuccess(response.Status)) continue;

            // A controller has written since the read, and a stale version is no verdict.
            if (response.Status is 409 or 412 && !JsonNode.DeepEquals(before.Document!.Json, read.Document!.Json))
                next -= conflicts++ < Bounds.RepairConflictsMax ? 1 : throw new IOException("the replica keeps changing");
            else if (refusal is null || IsUnknownForm(refusal))
                refusal = response;
            if (refusal is not null && !IsUnknownForm(refusal)) break;
        }

        if (refusal is not null && !isAccepted) return new(refusal);

        if (ofItem.Count < write.Values.Count)
        {
            var wanted = PartFields.Wanted(form.Shape, read.Content!, DocumentEditor.With(read.Document!.Json, write.Values));
            foreach (var request in new RepairRequests(form.Shape.Kind, path, replicant.Key.MetaId).ForParts(read.Content!, wanted))
            {
                if (await SendAsync(request, isOfItem: false) is { Status: >= 400 } refused) refusal = refused;
            }

            read = await ReadAsync();
        }

        return Lacking(write.Values) is not [_, ..] lacking ? new()
            : refusal is not null && !IsUnknownForm(refusal) ? new(refusal)
            : new(null, string.Join(", ", lacking.Take(ResourceDiff.ReportedMax).Select(static value => FieldPointer.Display(value.Path))));

        List<Field> ClearedSince(Document before) => write.Held.FindAll(held =>
            held is { Kind: FieldKind.Leaf, IsQuiet: false, IsWriteOnly: false, Content: not null } && !FieldPointer.IsPart(held.Path)
            && before.Shows(held) && !read.Document!.Shows(held) && read.Document.Fields[held.Path]?.Content is null or "null" or "\"\""
            && !write.Values.Exists(value => FieldPointer.IsWithin(held.Path, value.Path)));

        // What a service derives may come out otherwise here.
        List<Field> Lacking(List<Field> values) => values.FindAll(value =>
            value is { Overrides: true, IsOpaque: false, IsWriteOnly: false }
                && !(value.IsDerived && (value.IsQuiet || !form.Shape.Traits.EchoesWrites))
            && !read.Document!.Shows(value));

        async Task<ReplicaRead> ReadAsync() => (await documents.ReadAsync(replicant, form.Request)).Final() is { Document: not null } now
            ? now
            : throw new IOException("the replica cannot be read any more");

        async Task<BufferedResponse> SendAsync(MadeRequest request, bool isOfItem)
        {
            var operation = OperationOf(form, request, isOfItem ? read.Reply.Response : null);
            var reply = await (submit?.Invoke(operation)
                ?? instance.Contents.OwnFields?.SendAsync(operation, replicant, sender.SendUnattendedAsync)
                ?? sender.SendUnattendedAsync(operation, replicant));
            if (isOfItem && reply.Response is { Status: < 300 }) instance.Reliances?.Note(operation, replicant.Key, reply.Response);
            return reply.Response is { } response && (!ServiceStatus.IsTransient(response.Status) || response.Status == 501)
                ? response
                : throw new IOException(reply.Describe());
        }
    }

    private static bool IsUnknownForm(BufferedResponse refusal) => refusal.Status is 404 or 405 or 415 or 501;

    // The user's conditions were about another replica. This one's own version takes their place.
    private DecodedOperation OperationOf(RequestForm form, MadeRequest request, BufferedResponse? replica)
    {
        var template = form.EditsItem && replica is not null ? form.Request : instance.Contents.AsCopy(form.Request);
        var ofCopy = template.IsCopy() ? form.Shape.Kind.Copy.Headers : "";
        var headers = HeaderLines.Where(template.Headers.Span, name => !ofCopy.Contains($"{name}:", StringComparison.OrdinalIgnoreCase)
            && !Array.Exists(["If-", "Content-", "Digest", "Idempotency-"], start =>
                name.StartsWith(start, StringComparison.OrdinalIgnoreCase)));
        var made = new InstanceRequest(template.Replicant.Service, request.Method, Encoding.ASCII.GetBytes(request.Target), headers);
        var body = request.Body;
        if (replica is not null && form.Shape.Kind.Revision is { } profile && OwnRevision.Of(profile, replica) is { } own)
        {
            made = made with { Target = Encoding.ASCII.GetBytes(own.InTarget(request.Target)), Headers = own.InHeaders(headers, template) };
            if (!profile.Fields.IsEmpty || !OwnRevision.IsIn(profile, template, hasFields: false)) (made, body) = own.AddTo(made, body);
        }
        else if (replica?.Header("ETag") is { Length: > 0 } tag && template.Header(OwnRevision.IfMatch).Length > 0)
        {
            made = made with { Headers = HeaderLines.With(headers, OwnRevision.IfMatch, tag) };
        }

        var operation = template.WithBody(body) with
        {
            Kind = OperationKind.Update,
            RetrySafety = request.Method is "PUT" or "DELETE" ? RetrySafety.Idempotent : RetrySafety.JournalFirst,
            Method = request.Method,
            Target = Encoding.ASCII.GetString(made.Target.Span),
            Headers = HeaderLines.With(made.Headers.Span, "Accept", "application/json"),
            HasBody = !body.IsEmpty || request.Method != "DELETE",
        };
        return body.IsEmpty ? operation : operation.WithHeader("Content-Type", request.MediaType);
    }
}
