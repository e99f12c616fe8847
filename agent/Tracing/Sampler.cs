using Cheops.Agent.Workflows;

namespace Cheops.Agent.Tracing;

/// <summary>Decides which traces are recorded. Sites with one ratio agree, and a smaller ratio takes a subset of a larger one.</summary>
/// <param name="ratio">The share of traces, from 0 to 1.</param>
/// <param name="followsParent">Whether a caller's decision comes first.</param>
internal sealed class Sampler(double ratio, bool followsParent)
{
    // W3C Trace Context wants the last seven bytes of a trace id to be random.
    private const ulong Range = 1UL << 56;

    private readonly ulong _threshold = Range - (ulong)(ratio * Range);

    /// <summary>Decides for a span. A context whose parent id is 0 has no caller.</summary>
    public bool Samples(TraceParent context) =>
        followsParent && context.ParentId != 0 ? context.IsSampled : (ulong)context.TraceId % Range >= _threshold;
}
