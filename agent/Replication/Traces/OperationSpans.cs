using System.Numerics;
using Cheops.Agent.Support;
using Cheops.Agent.Tracing;
using Cheops.Agent.Workflows;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Traces;

/// <summary>Makes the spans of operations at this site: one for each attempt to execute one, with its calls beneath it.</summary>
/// <remarks>
/// An operation may be retried for days, and its trace must stay readable. So an attempt holds its calls back until it ends, and of many
/// attempts only the first ones, every power of two, and those with an outcome are exported.
/// </remarks>
internal sealed class OperationSpans(Tracer tracer)
{
    /// <summary>Attempts of one operation at one site that all have a span. Of later ones, every power of two has.</summary>
    internal const int TraceAttemptsShown = 8;

    /// <summary>Calls that have a span in one attempt, and for one operation outside its attempts.</summary>
    private const int TraceCallsMax = 64;

    /// <summary>Operations whose attempts are counted.</summary>
    private const int TraceOperationsMax = 4_096;

    private readonly Lock _gate = new();
    private readonly ExpiringMap<string, History> _histories = new(TraceOperationsMax, TimeSpan.MaxValue, tracer.Time);

    /// <summary>The context in which an operation is executed. One that has stored none has its id as its trace, at all sites.</summary>
    public static OperationTrace ContextOf(Operation operation) =>
        OperationTrace.Of(operation) ?? new(new TraceParent(UInt128.Max(operation.Id.Value, 1), 0, 0), "");

    /// <summary>Begins an attempt, which is disposed of at its end; null when one of that operation is under way.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="decides">Whether this site decides it.</param>
    public Attempt? Begin(Operation operation, bool decides)
    {
        var context = ContextOf(operation);
        var span = tracer.Continue(SpanKind.Consumer, context.Parent, context.State);
        OperationTrace.Describe(span, "execute", operation);
        span.Set("cheops.operation.role", decides ? "deciding" : "following");
        lock (_gate)
        {
            var history = HistoryOf(operation);
            if (history.Open is not null) return null;
            span.Set("cheops.operation.attempt", history.Retries + history.Outcomes + 1);
            return history.Open = new Attempt(this, history, span);
        }
    }

    /// <summary>Begins the span of a call for an operation; null for a call that belongs to no trace, such as a periodic check.</summary>
    public CallSpan? BeginCall(Operation operation, Workflow? workflow)
    {
        TraceSpan span;
        Attempt? attempt;
        bool isWithinBound, isQuiet;
        lock (_gate)
        {
            attempt = _histories.Find(operation.Id.ToString())?.Open;
            if (attempt is not null)
            {
                span = tracer.BeginChild(SpanKind.Client, attempt.Span, workflow);
                isWithinBound = ++attempt.CallCount <= TraceCallsMax;

                // The service's own spans would have no parent. One that was only unreachable has made none, and is not silenced.
                isQuiet = !IsShown(attempt.History.Reached + 1);
            }
            else if (OperationTrace.Of(operation) is { } stored)
            {
                span = tracer.Continue(SpanKind.Client, stored.Parent, stored.State, workflow);
                (isWithinBound, isQuiet) = (++HistoryOf(operation).CallCount <= TraceCallsMax, false);
            }
            else
            {
                return null;
            }
        }

        if (!isWithinBound) span.Context = span.Context.WithSampled(false);
        span.Set(HttpSpans.OperationId, operation.Id.ToString()).Set(HttpSpans.Scope, workflow?.Scope.ToString() ?? "");
        return new CallSpan(this, span, attempt) { Sent = isQuiet ? span.Context.WithSampled(false) : span.Context };
    }

    private static bool IsShown(int number) => number <= TraceAttemptsShown || BitOperations.IsPow2(number);

    private History HistoryOf(Operation operation)
    {
        var id = operation.Id.ToString();
        var history = _histories.Find(id) ?? new();
        _histories.Set(id, history);
        return history;
    }

    private void End(CallSpan call, Attempt? attempt, bool hasReached)
    {
        call.Span.Stop();
        lock (_gate)
        {
            if (attempt is not null && attempt.History.Open == attempt)
            {
                attempt.HasReached |= hasReached;
                if (call.Span.IsSampled) attempt.Calls.Add(call.Span);
                return;
            }
        }

        tracer.Record(call.Span);
    }

    private void End(Attempt attempt, bool hasOutcome)
    {
        var history = attempt.History;
        lock (_gate)
        {
            history.Open = null;
            if (attempt.HasReached) history.Reached++;
            if (!IsShown(hasOutcome ? ++history.Outcomes : ++history.Retries)) return;
        }

        foreach (var call in attempt.Calls) tracer.Record(call);
        attempt.Span.Finish();
    }

    /// <summary>What this site has done for one operation since its start.</summary>
    internal sealed class History
    {
        public Attempt? Open { get; set; }

        public int Retries { get; set; }

        public int Outcomes { get; set; }

        /// <summary>The attempts in which the service got a request.</summary>
        public int Reached { get; set; }

        /// <summary>The calls outside attempts: dry runs and comparisons.</summary>
        public int CallCount { get; set; }
    }

    /// <summary>One attempt. Without <see cref="Conclude"/>, it counts as one that is retried.</summary>
    internal sealed class Attempt(OperationSpans owner, History history, TraceSpan span) : IDisposable
    {
        private string? _outcome;

        public History History => history;

        public TraceSpan Span => span;

        public List<TraceSpan> Calls { get; } = [];

        public int CallCount { get; set; }

        public bool HasReached { get; set; }

        /// <summary>Notes the outcome, in one word.</summary>
        public void Conclude(string outcome, bool isError)
        {
            _outcome = outcome;
            if (isError) span.Fail(outcome);
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            span.Set("cheops.operation.outcome", _outcome ?? "retry");
            owner.End(this, hasOutcome: _outcome is not null);
        }
    }

    /// <summary>One request to the service.</summary>
    internal sealed class CallSpan(OperationSpans owner, TraceSpan span, Attempt? attempt)
    {
        public TraceSpan Span => span;

        /// <summary>The <c>traceparent</c> that the service gets.</summary>
        public required TraceParent Sent { get; init; }

        /// <summary>Ends it, with the response's status, or 0 for none.</summary>
        public void End(int status, bool hasReached)
        {
            if (status > 0) span.SetStatus(status);
            else span.Fail(hasReached ? "response-lost" : "unreachable");
            owner.End(this, attempt, hasReached);
        }
    }
}
