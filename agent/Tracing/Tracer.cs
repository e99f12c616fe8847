using System.Text;
using Cheops.Agent.Settings;
using Cheops.Agent.Workflows;

namespace Cheops.Agent.Tracing;

/// <summary>Begins spans, and queues those that have ended. An agent whose tracing is off has none.</summary>
/// <param name="sampler">Decides which traces are recorded.</param>
/// <param name="queue">Gets the spans.</param>
/// <param name="time">The clock.</param>
/// <param name="newId">Draws 128 random bits.</param>
internal sealed class Tracer(Sampler sampler, SpanQueue queue, TimeProvider time, Func<WorkflowId> newId)
{
    private uint _serial = (uint)newId().Value;

    public TimeProvider Time => time;

    /// <summary>The address of a service's instance at this site; null when it has none.</summary>
    public Func<string, UpstreamAddress?> InstanceOf { get; init; } = static _ => null;

    /// <summary>Begins the span of a request, in the caller's trace or in a new one.</summary>
    public TraceSpan BeginServer(ReadOnlySpan<byte> traceParent, ReadOnlySpan<byte> traceState)
    {
        var id = newId();
        var hasCaller = TraceParent.TryParse(traceParent, out var caller);
        var span = new TraceSpan(this, SpanKind.Server) { State = hasCaller ? WorkflowFields.OthersIn(traceState) : "" };
        Place(span, !hasCaller ? new(id.Value, 0, 0) : caller.IsMadeUp ? caller with { ParentId = 0 } : caller, id.SpanId);
        span.BeginsTrace = !hasCaller;
        return span;
    }

    /// <summary>Begins a span beneath one of another process or time. A parent id of 0 makes it a root.</summary>
    /// <param name="kind">Its kind.</param>
    /// <param name="parent">The parent.</param>
    /// <param name="state">Others' members of <c>tracestate</c>.</param>
    /// <param name="workflow">The workflow in which a service gets the span's id; null for none.</param>
    public TraceSpan Continue(SpanKind kind, TraceParent parent, string state, Workflow? workflow = null)
    {
        var span = new TraceSpan(this, kind) { State = state };
        Place(span, parent, IdIn(parent.TraceId, workflow));
        return span;
    }

    /// <summary>Begins a span beneath one of this agent.</summary>
    public TraceSpan BeginChild(SpanKind kind, TraceSpan parent, Workflow? workflow = null) => new(this, kind)
    {
        Context = parent.Context with { ParentId = IdIn(parent.Context.TraceId, workflow) },
        ParentId = parent.Context.ParentId,
        State = parent.State,
    };

    /// <summary>Ties a request's span to its workflow, before the span has children.</summary>
    /// <remarks>A service that passes on another id and no <c>traceparent</c> has its sub-requests in the trace all the same.</remarks>
    public void Enter(TraceSpan server, Workflow workflow, bool isNew)
    {
        if (isNew) (workflow.ParentId, workflow.TraceFlags) = (server.Context.ParentId, server.Context.Flags);
        else if (server.BeginsTrace) Place(server, workflow.Trace, server.Context.ParentId);
        server.BeginsTrace = false;
        server.Scope = workflow.Scope.ToString();
    }

    /// <summary>The id for a workflow that a request begins: its span id is the request's, and so is a new trace's id.</summary>
    public WorkflowId WorkflowIdOf(TraceSpan server) =>
        new(server.BeginsTrace ? server.Context.TraceId : new UInt128(newId().SpanId, server.Context.ParentId));

    /// <summary>Describes an HTTP request that is sent to this site's instance of a service, or to another site.</summary>
    public void Describe(TraceSpan client, ReadOnlySpan<byte> method, ReadOnlySpan<byte> target, string service, string? site = null)
    {
        if (!client.IsSampled) return;
        HttpSpans.SetMethod(client, method);
        var instance = site is null ? InstanceOf(service) : null;
        var origin = instance?.ToString() ?? $"cheops://{site ?? service}";
        client.Set("url.full", origin + Encoding.ASCII.GetString(Proto.Http.TargetParts.PathOf(target)))
            .Set("server.address", instance?.Host ?? site ?? service).Set(HttpSpans.Service, service).Set(HttpSpans.Peer, site ?? "");
        if (instance is not null) client.Set("server.port", instance.Port);
    }

    /// <summary>Queues a span that has ended, if it is sampled.</summary>
    public void Record(TraceSpan span)
    {
        if (span.IsSampled) queue.Add(span);
    }

    private void Place(TraceSpan span, TraceParent parent, ulong id)
    {
        span.Context = parent.WithSampled(sampler.Samples(parent)) with { ParentId = id };
        (span.ParentId, span.HasRemoteParent) = (parent.ParentId, parent.ParentId != 0);
    }

    private ulong IdIn(UInt128 trace, Workflow? workflow) =>
        SpanFamily.Member(workflow?.Id.SpanId ?? SpanFamily.Unscoped(trace), Interlocked.Increment(ref _serial));
}
