using System.Runtime.CompilerServices;

namespace Cheops.Proto;

/// <summary>A call of an async method that has had to wait. The framework's builder runs it, and sees one type for all methods.</summary>
/// <remarks>It serves raft/AsyncTaskMethodBuilder.cs, and is here because that hides the framework's builder in its assembly.</remarks>
public abstract class SuspendedMethod<TResult> : IAsyncStateMachine
{
    private AsyncTaskMethodBuilder<TResult> _builder;

    /// <summary>The task of the call.</summary>
    public Task<TResult> Task => _builder.Task;

    /// <inheritdoc />
    public abstract void MoveNext();

    /// <inheritdoc />
    public void SetStateMachine(IAsyncStateMachine stateMachine) { }

    /// <summary>Ends the call with a result.</summary>
    public void SetResult(TResult result) => _builder.SetResult(result);

    /// <summary>Ends the call as failed, or as cancelled.</summary>
    public void SetException(Exception exception) => _builder.SetException(exception);

    /// <summary>Goes on when the awaiter has completed.</summary>
    public void Await<TAwaiter>(ref TAwaiter awaiter) where TAwaiter : INotifyCompletion
    {
        IAsyncStateMachine machine = this;
        _builder.AwaitOnCompleted(ref awaiter, ref machine);
    }

    /// <summary>Goes on when an awaiter has completed that leaves the execution context to the builder.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void AwaitUnsafe<TAwaiter>(ref TAwaiter awaiter) where TAwaiter : ICriticalNotifyCompletion
    {
        IAsyncStateMachine machine = this;
        _builder.AwaitUnsafeOnCompleted(ref awaiter, ref machine);
    }
}
