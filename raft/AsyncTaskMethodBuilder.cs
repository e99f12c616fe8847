using Cheops.Proto;

// For `async Task` the compiler takes the builders of these names, and those of the assembly itself before the framework's.
#pragma warning disable CS0436
// The compiler calls a builder's members on an instance.
#pragma warning disable CA1822

namespace System.Runtime.CompilerServices;

/// <summary>Builds the <c>async Task</c> methods of raft and agent. Without this file they do the same, in a larger executable.</summary>
/// <remarks>
/// Native AOT compiles the framework's code for suspending and resuming anew for each method. Through this builder, methods share it.
/// The price is a second object for a call that waits. <c>async ValueTask</c> methods are not concerned.
/// </remarks>
internal struct AsyncTaskMethodBuilder<TResult>
{
    private Task<TResult>? _completed;
    private SuspendedMethod<TResult>? _suspended;

    public readonly Task<TResult> Task => _completed ?? _suspended!.Task;

    public static AsyncTaskMethodBuilder<TResult> Create() => default;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly void Start<TMachine>(ref TMachine machine) where TMachine : IAsyncStateMachine
    {
        // The machine catches whatever the method throws.
        var caller = CallerContext.Capture();
        machine.MoveNext();
        caller.Restore();
    }

    public readonly void SetStateMachine(IAsyncStateMachine _) { }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void SetResult(TResult result)
    {
        if (_suspended is null) _completed = Threading.Tasks.Task.FromResult(result);
        else _suspended.SetResult(result);
    }

    // Also before the first wait: only the framework's builder can make a cancelled task that keeps its exception.
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void SetException(Exception exception) => (_suspended ??= new Suspended<IAsyncStateMachine>()).SetException(exception);

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : INotifyCompletion where TMachine : IAsyncStateMachine => Suspend(ref machine).Await(ref awaiter);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ICriticalNotifyCompletion where TMachine : IAsyncStateMachine => Suspend(ref machine).AwaitUnsafe(ref awaiter);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private SuspendedMethod<TResult> Suspend<TMachine>(ref TMachine machine) where TMachine : IAsyncStateMachine
    {
        if (_suspended is not null) return _suspended;

        // This builder is a field of the machine: it is set first, so that the copy has it too.
        var suspended = new Suspended<TMachine>();
        _suspended = suspended;
        suspended.Machine = machine;
        return suspended;
    }

    private sealed class Suspended<TMachine> : SuspendedMethod<TResult> where TMachine : IAsyncStateMachine
    {
        public TMachine? Machine;

        public override void MoveNext() => Machine!.MoveNext();
    }
}

/// <summary>The same for methods without a result. The framework keeps a completed task for <c>false</c>, so none is allocated.</summary>
internal struct AsyncTaskMethodBuilder
{
    private AsyncTaskMethodBuilder<bool> _builder;

    public readonly Task Task => _builder.Task;

    public static AsyncTaskMethodBuilder Create() => default;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly void Start<TMachine>(ref TMachine machine) where TMachine : IAsyncStateMachine => _builder.Start(ref machine);

    public readonly void SetStateMachine(IAsyncStateMachine _) { }

    public void SetResult() => _builder.SetResult(false);

    public void SetException(Exception exception) => _builder.SetException(exception);

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : INotifyCompletion where TMachine : IAsyncStateMachine => _builder.AwaitOnCompleted(ref awaiter, ref machine);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ICriticalNotifyCompletion where TMachine : IAsyncStateMachine =>
        _builder.AwaitUnsafeOnCompleted(ref awaiter, ref machine);
}
