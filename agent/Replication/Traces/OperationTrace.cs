using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Tracing;
using Cheops.Agent.Workflows;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Traces;

/// <summary>The trace context that an operation stores: a <c>traceparent</c>, and after a space any <c>tracestate</c>.</summary>
/// <param name="Parent">The span beneath which the operation is executed; with a parent id of 0, none.</param>
/// <param name="State">Others' members of <c>tracestate</c>.</param>
internal sealed record OperationTrace(TraceParent Parent, string State)
{
    public const string Header = "Cheops-Trace";

    /// <summary>What an operation has stored; null for nothing valid. Another site may have written it.</summary>
    public static OperationTrace? Of(Operation operation)
    {
        if (operation.Header(Header) is not { Length: > 0 } value) return null;
        var parts = value.Split(' ', 2);
        return TraceParent.TryParse(Encoding.Latin1.GetBytes(parts[0]), out var parent)
            ? new(parent, parts is [_, var state] ? WorkflowFields.OthersIn(Encoding.Latin1.GetBytes(state)) : "")
            : null;
    }

    /// <summary>What a site whose tracing is off passes to its service: only a span that another agent has recorded for it.</summary>
    public static OperationTrace? PassedOnFrom(Operation operation) =>
        Of(operation) is { Parent: var parent } trace && SpanFamily.AreSame(parent.ParentId, SpanFamily.Unscoped(parent.TraceId))
            ? trace
            : null;

    public static OperationTrace Of(TraceSpan span) => new(span.Context, span.State);

    /// <summary>A client's operation with its trace context. A site whose tracing is off stores the caller's, for the others.</summary>
    public static DecodedOperation Record(DecodedOperation operation, Exchange exchange)
    {
        OperationTrace trace;
        var request = exchange.Request;
        if (exchange.Trace is { } server)
        {
            var span = server.Tracer.BeginChild(SpanKind.Producer, server);
            Describe(span, "record", operation);
            span.Finish();
            trace = Of(span);
        }
        else if (request.TryGet(KnownField.TraceParent, out var line) && TraceParent.TryParse(request.Value(line), out var caller)
            && !caller.IsMadeUp)
        {
            trace = new(caller.WithSampled(caller.IsSampled), WorkflowFields.OthersIn(request.ListOf(KnownField.TraceState)));
        }
        else
        {
            return operation;
        }

        var traced = operation.WithHeader(Header, trace.ToString());
        return traced.ExceededLimit() is null ? traced : operation;
    }

    /// <summary>Names a span after what it does with an operation.</summary>
    public static void Describe(TraceSpan span, string verb, Operation operation)
    {
        if (!span.IsSampled) return;
        span.Name = verb + operation.Kind switch
        {
            OperationKind.Create => " create",
            OperationKind.Delete => " delete",
            OperationKind.Move => " move",
            _ => operation.IsRepair() ? " repair" : " update",
        };
        var symbol = operation.Operator switch
        {
            Operation.Strong => "&&",
            Operation.Mergeable => "&~",
            Operation.Divided => "%",
            _ => "&",
        };
        var key = operation.Replicant;
        span.Set(HttpSpans.OperationId, operation.Id.ToString()).Set(HttpSpans.Service, key.Service)
            .Set("cheops.operation.operator", symbol).Set("cheops.operation.origin", operation.Origin)
            .Set("cheops.replicant", key.MetaId.Length > 0 ? $"{key.Collection}/{key.MetaId}" : key.Collection);
    }

    /// <summary>The header's value.</summary>
    public override string ToString() => State.Length == 0 ? Parent.ToString() : $"{Parent} {State}";
}
