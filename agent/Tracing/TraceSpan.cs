using System.Globalization;
using Cheops.Agent.Workflows;

namespace Cheops.Agent.Tracing;

/// <summary>The numbers are OTLP's.</summary>
internal enum SpanKind
{
    Server = 2,
    Client = 3,
    Producer = 4,
    Consumer = 5,
}

/// <summary>An attribute: a text, or a number where <see cref="Text"/> is null.</summary>
internal sealed class SpanValue(string name, string? text, long number = 0)
{
    public string Name => name;

    public string? Text => text;

    public long Number => number;
}

/// <summary>A span. One that is not sampled only has its ids, which are passed on. Nothing changes it once it has ended.</summary>
internal sealed class TraceSpan(Tracer tracer, SpanKind kind)
{
    /// <summary>Characters of a span's attribute.</summary>
    internal const int TraceValueLengthMax = 512;

    private readonly long _begun = tracer.Time.GetTimestamp();

    public Tracer Tracer => tracer;

    public SpanKind Kind => kind;

    public string Name { get; set; } = "";

    /// <summary>The trace, this span's id and whether it is sampled: what a callee gets as <c>traceparent</c>.</summary>
    public TraceParent Context { get; set; }

    /// <summary>0 for a root.</summary>
    public ulong ParentId { get; set; }

    /// <summary>Whether the parent is a span of another process.</summary>
    public bool HasRemoteParent { get; set; }

    /// <summary>Whether this span's agent has drawn the trace's id.</summary>
    public bool BeginsTrace { get; set; }

    /// <summary>The members of <c>tracestate</c> that are not Cheops' own.</summary>
    public string State { get; init; } = "";

    /// <summary>The scope of a server span's request; empty for none.</summary>
    public string Scope { get; set; } = "";

    public bool IsSampled => Context.IsSampled;

    /// <summary>Nanoseconds since 1970.</summary>
    public long Start { get; } = (tracer.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;

    /// <inheritdoc cref="Start"/>
    public long End { get; private set; }

    public List<SpanValue> Attributes { get; } = [];

    /// <summary>The description of a failure, which may be empty; null when the span has not failed.</summary>
    public string? Error { get; private set; }

    /// <summary>Adds an attribute, unless its value is empty. A long value is cut.</summary>
    public TraceSpan Set(string name, string value)
    {
        if (value.Length > TraceValueLengthMax) value = value[..TraceValueLengthMax];
        if (IsSampled && value.Length > 0) Attributes.Add(new(name, value));
        return this;
    }

    public TraceSpan Set(string name, long value)
    {
        if (IsSampled) Attributes.Add(new(name, null, value));
        return this;
    }

    /// <summary>Marks the span as failed. Neither text may quote a request or a response.</summary>
    public void Fail(string type, string description = "")
    {
        Error = description;
        Set("error.type", type);
    }

    /// <summary>Adds a response's status. A client fails with 4xx too, and a server does not.</summary>
    public void SetStatus(int status)
    {
        Set("http.response.status_code", status);
        if (Error is null && status >= (kind == SpanKind.Client ? 400 : 500)) Fail(status.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Takes the time of the end, for a span that is exported later or never.</summary>
    public void Stop() => End = Start + (tracer.Time.GetElapsedTime(_begun).Ticks * TimeSpan.NanosecondsPerTick);

    /// <summary>Ends the span, and queues it for export.</summary>
    public void Finish()
    {
        Stop();
        tracer.Record(this);
    }
}
