using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Documents;

/// <summary>Sends the requests that write values into a replica, as the user of one request and with its headers.</summary>
/// <remarks><c>submit</c> sends a request as a change of its own. Without it, the request goes to this site's service alone.</remarks>
internal sealed class ValueSender(
    LocalInstance instance,
    DirectSender sender,
    RequestForm form,
    ReplicantRecord replicant,
    Func<DecodedOperation, Task<ServiceReply>>? submit)
{
    public RequestForm Form => form;

    public ReplicantRecord Replicant => replicant;

    /// <summary>Sends a request for the item, with the preconditions that the response to the last read gives.</summary>
    /// <exception cref="IOException">The service gives no verdict now.</exception>
    public async Task<BufferedResponse> SendItemAsync(MadeRequest request, BufferedResponse? replica)
    {
        var operation = OperationOf(request, replica);
        var reply = await SendAsync(operation);
        if (reply.Response is { Status: < 300 }) instance.Reliances?.Note(operation, replicant.Key, reply.Response);
        return VerdictIn(reply);
    }

    /// <exception cref="IOException">The service gives no verdict now.</exception>
    public async Task<BufferedResponse> SendPartAsync(MadeRequest request) => VerdictIn(await SendAsync(OperationOf(request, null)));

    private Task<ServiceReply> SendAsync(DecodedOperation operation) =>
        submit?.Invoke(operation)
        ?? instance.Contents.OwnFields?.SendAsync(operation, replicant, sender.SendUnattendedAsync)
        ?? sender.SendUnattendedAsync(operation, replicant);

    private static BufferedResponse VerdictIn(ServiceReply reply) =>
        reply.Response is { } response && (!ServiceStatus.IsTransient(response.Status) || response.Status == 501)
            ? response
            : throw new IOException(reply.Describe());

    // The user's conditions were about another replica. This one's own version takes their place.
    private DecodedOperation OperationOf(MadeRequest request, BufferedResponse? replica)
    {
        var template = form.EditsItem && replica is not null ? form.Request : ReplicaContents.AsCopy(form.Request);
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
