namespace Cheops.Agent.Workflows;

/// <summary>
/// The lower 40 bits of the id of a span that agents name in <c>traceparent</c>. All calls of one workflow share them, so each call can
/// be a span of its own, and a service that only copies the header still tells the workflow exactly.
/// </summary>
internal static class SpanFamily
{
    private const int Bits = 40;
    private const ulong Mask = (1UL << Bits) - 1;

    /// <summary>The family of a trace's calls that belong to no workflow.</summary>
    public static ulong Unscoped(UInt128 trace) => ~(ulong)(trace >> 64);

    public static bool AreSame(ulong span, ulong other) => ((span ^ other) & Mask) == 0;

    /// <summary>The key under which a family within a trace is remembered once its workflow is gone.</summary>
    public static WorkflowId KeyOf(UInt128 trace, ulong span) => new(~trace ^ (span & Mask));

    /// <summary>A span id of a family. Ids differ where the lower 23 bits of their serial numbers do, and none is zero.</summary>
    public static ulong Member(ulong family, uint serial) => (1UL << 63) | ((ulong)serial << Bits) | (family & Mask);
}
