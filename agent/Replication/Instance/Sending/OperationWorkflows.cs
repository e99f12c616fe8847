using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Text;
using Cheops.Agent.Workflows;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>
/// Sends an operation's requests within a workflow, so that the service's own calls follow the scope that the operation has recorded,
/// and find what the replica has borrowed before (<see cref="Lending"/>).
/// </summary>
/// <remarks>
/// Each site has a workflow of its own for an operation, since its scope binds the replicated service to that site. The id is derived,
/// so a retry, also after a restart, goes on with the same workflow.
/// </remarks>
internal sealed class OperationWorkflows(ReplicationContext context, WorkflowTable table, LoanBook book)
{
    // The ids that a client has chosen lead to its own workflow, which has another scope. So they are replaced.
    private readonly RequestHead _noHeaders = new();
    private readonly Lending _lending = new(book);
    private readonly ScopeCache _scopes = new();

    /// <summary>Puts a request into its workflow, or counts it as one without, until the result is disposed of.</summary>
    public Visit Enter(DecodedOperation operation, TraceParent trace, ref InstanceRequest request) =>
        Adopt(operation, trace, ref request) is { } workflow
            ? new Visit(this, operation, request, workflow, table.Visit(workflow, request.Service))
            : new Visit(this, operation, request, null, request.IsWatch ? default : table.Visit(request.Service));

    private Workflow? Adopt(DecodedOperation operation, TraceParent trace, ref InstanceRequest request)
    {
        var (service, profile) = (request.Service, context.Profiles.For(request.Service));
        var loans = request.Method is "GET" or "HEAD" ? [] : _lending.Of(TargetParts.PathOf(request.Target.Span), service, profile);
        var scope = OperationHeaders.ScopeOf(operation) is { Length: > 0 } text && _scopes.TryParse(text, out var recorded, out _)
            ? OtherBindings.At(recorded, service, operation.ResourceProfile, context.Site)
            : null;
        if (scope is null && loans.IsEmpty) return null;

        var via = OperationOrigins.ViaOf(operation);
        var none = new HeadFields(_noHeaders);
        var within = scope ?? new Scope([new Binding(service, new SiteLocation(context.Site))]);
        if (table.Adopt(IdOf(operation), within, profile, none, via == context.Site ? "" : via, trace) is not { } workflow) return null;
        workflow.HasScope = scope is not null;
        Lending.Borrow(workflow, loans);
        var headers = request.Headers;
        foreach (var (name, value) in WorkflowFields.ToSend(workflow, profile.Correlation, none))
            headers = HeaderLines.With(headers.Span, name, value);
        request = request with { Headers = headers };
        return workflow;
    }

    /// <summary>Notes what a new replica has borrowed. Not every response has a <c>Location</c>, and a response may be lost.</summary>
    public void NoteCreated(DecodedOperation create, string localId)
    {
        if (OperationHeaders.ScopeOf(create).Length > 0 && table.Find(IdOf(create)) is { } workflow
            && create.ResourceProfile is { } kind && ReplicaAddress.Parse(localId).Id is { Length: > 0 } id)
        {
            _lending.Made(workflow, create.Replicant.Service, kind, Uri.EscapeDataString(id));
        }
    }

    /// <summary>A scope with the sites from which this site's replica has borrowed; empty when it has borrowed nothing.</summary>
    public string LendersOf(ReplicantKey key, string localId)
    {
        var bindings = new List<Binding>();
        foreach (var loan in _lending.Of(IndexKeys.ItemPath(key, localId), key.Service, context.ProfileOf(key)))
        {
            bindings.RemoveAll(binding => binding.Service == loan.Service);
            bindings.Add(new(loan.Service, new SiteLocation(loan.Site)));
        }

        return bindings.Count == 0 ? "" : new Scope([.. bindings]).ToString();
    }

    private WorkflowId IdOf(DecodedOperation operation) => WorkflowId.FromBytes(
        SHA256.HashData(Encoding.UTF8.GetBytes($"{operation.Id} {context.Site} {OperationHeaders.ScopeOf(operation)}")));

    private ServiceReply See(DecodedOperation operation, Workflow? workflow, InstanceRequest request, ServiceReply reply)
    {
        var profile = context.Profiles.For(request.Service);
        if (reply is { Kind: ReplyKind.Lost } or { Response.Status: 202 }) table.GoOn(workflow, request.Service, profile);
        if (workflow is null || reply.Response is not { } response) return reply;
        foreach (var name in profile.Correlation.Learn) table.Learn(workflow, Encoding.Latin1.GetBytes(response.Header(name)));
        if (response.Status is < 200 or > 299 || request.Method is "GET" or "HEAD" || request.IsDryRun) return reply;
        var (method, location) = (Encoding.ASCII.GetBytes(request.Method), Encoding.Latin1.GetBytes(response.Header("Location")));
        _lending.Changed(workflow, request.Service, profile, method, TargetParts.PathOf(request.Target.Span), location);
        return workflow.UnscopedCalls is [_, ..] calls ? reply with { Response = Warn(operation, response, calls) } : reply;
    }

    // Only the deciding site's response reaches the client, and the replica may differ at any site.
    private BufferedResponse Warn(DecodedOperation operation, BufferedResponse response, ImmutableArray<UnscopedCall> calls)
    {
        var headers = new FieldLines().AddEncoded(response.Headers.Span);
        foreach (var call in calls) headers.Add("Warning"u8, call.Warning);
        context.Events.Publish(new ScopeNotFollowed(operation.Replicant, operation.Id, WarningHeader.TextsIn(calls[0].Warning)[0]));
        return response with { Headers = headers.Written.ToArray() };
    }

    private void Leave(Workflow workflow) => table.Finish(workflow);

    /// <summary>One request to a service.</summary>
    internal sealed class Visit(
        OperationWorkflows owner, DecodedOperation operation, InstanceRequest request, Workflow? workflow, ServiceVisit visit) : IDisposable
    {
        /// <summary>Null when the request needs none.</summary>
        public Workflow? Workflow => workflow;

        /// <summary>Learns from the reply, and adds the workflow's warnings to it.</summary>
        public ServiceReply See(ServiceReply reply) => owner.See(operation, workflow, request, reply);

        /// <inheritdoc/>
        public void Dispose()
        {
            visit.Dispose();
            if (workflow is not null) owner.Leave(workflow);
        }
    }
}
