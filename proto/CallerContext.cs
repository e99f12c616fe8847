using System.Runtime.CompilerServices;

namespace Cheops.Proto;

/// <summary>The contexts of an async method's caller, which the method must not change. It serves raft/AsyncTaskMethodBuilder.cs.</summary>
public readonly struct CallerContext
{
    private readonly ExecutionContext _execution;
    private readonly SynchronizationContext? _synchronization;
    private readonly bool _isFlowSuppressed;

    private CallerContext(ExecutionContext execution, bool isFlowSuppressed) =>
        (_execution, _synchronization, _isFlowSuppressed) = (execution, SynchronizationContext.Current, isFlowSuppressed);

    /// <summary>The contexts of the current thread.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static CallerContext Capture()
    {
        if (ExecutionContext.Capture() is { } flowing) return new(flowing, isFlowSuppressed: false);

        // A context can be captured only while it flows.
        ExecutionContext.RestoreFlow();
        var suppressed = ExecutionContext.Capture()!;
        ExecutionContext.SuppressFlow();
        return new(suppressed, isFlowSuppressed: true);
    }

    /// <summary>Makes them the current thread's again.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Restore()
    {
        if (SynchronizationContext.Current != _synchronization) SynchronizationContext.SetSynchronizationContext(_synchronization);
        ExecutionContext.Restore(_execution);
        if (_isFlowSuppressed) ExecutionContext.SuppressFlow();
    }
}
