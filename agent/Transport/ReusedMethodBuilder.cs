using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace Cheops.Agent.Transport;

/// <summary>
/// Builds the async methods that run for every request, so that what they keep while they wait is used again by the next request.
/// The runtime's own builder keeps one or two for each method: with more requests that wait, all others are made anew.
/// </summary>
/// <remarks>
/// A method built so may be awaited once, as with every <see cref="ValueTask"/>. The execution context does not flow through it:
/// nothing on the way of a request has any.
/// </remarks>
[SuppressMessage("Performance", "CA1822", Justification = "The compiler calls the methods of a builder on its instance.")]
internal struct ReusedMethodBuilder
{
    private ReusedMethodBuilder<bool> _builder;

    public readonly ValueTask Task => _builder.Plain;

    public static ReusedMethodBuilder Create() => default;

    public void Start<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine => machine.MoveNext();

    public readonly void SetStateMachine(IAsyncStateMachine machine)
    {
    }

    public void SetResult() => _builder.SetResult(true);

    public void SetException(Exception error) => _builder.SetException(error);

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : INotifyCompletion
        where TMachine : IAsyncStateMachine => awaiter.OnCompleted(_builder.Keep(ref machine));

    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ICriticalNotifyCompletion
        where TMachine : IAsyncStateMachine => awaiter.UnsafeOnCompleted(_builder.Keep(ref machine));
}

/// <inheritdoc cref="ReusedMethodBuilder"/>
[SuppressMessage("Performance", "CA1822", Justification = "The compiler calls the methods of a builder on its instance.")]
internal struct ReusedMethodBuilder<TResult>
{
    /// <summary>What each method on the way of a request keeps on a thread for the next requests, when many have waited at once.</summary>
    private const int ReusedMethodsMax = 1024;

    // Null as long as the method has not waited: it then has its result here. An error of one that never waited stands here, too.
    private object? _kept;
    private TResult? _result;

    public readonly ValueTask<TResult> Task => _kept switch
    {
        null => new(_result!),
        Box box => new(box, box.Version),
        var error => ValueTask.FromException<TResult>((Exception)error),
    };

    /// <summary>The same without a result.</summary>
    internal readonly ValueTask Plain => _kept switch
    {
        null => default,
        Box box => new(box, box.Version),
        var error => ValueTask.FromException((Exception)error),
    };

    public static ReusedMethodBuilder<TResult> Create() => default;

    public void Start<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine => machine.MoveNext();

    public readonly void SetStateMachine(IAsyncStateMachine machine)
    {
    }

    public void SetResult(TResult result)
    {
        if (_kept is null) _result = result;
        else Unsafe.As<Box>(_kept).SetResult(result);
    }

    public void SetException(Exception error)
    {
        if (_kept is null) _kept = error;
        else Unsafe.As<Box>(_kept).SetException(error);
    }

    public void AwaitOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : INotifyCompletion
        where TMachine : IAsyncStateMachine => awaiter.OnCompleted(Keep(ref machine));

    public void AwaitUnsafeOnCompleted<TAwaiter, TMachine>(ref TAwaiter awaiter, ref TMachine machine)
        where TAwaiter : ICriticalNotifyCompletion
        where TMachine : IAsyncStateMachine => awaiter.UnsafeOnCompleted(Keep(ref machine));

    /// <summary>Keeps what the method needs when it goes on, and gives what makes it go on.</summary>
    internal Action Keep<TMachine>(ref TMachine machine)
        where TMachine : IAsyncStateMachine
    {
        if (_kept is not null) return Unsafe.As<Box>(_kept).GoOn;
        var box = Box<TMachine>.Take();

        // This builder is a part of the machine: it must know its box before the machine is copied there.
        _kept = box;
        box.Machine = machine;
        return box.GoOn;
    }

    private abstract class Box : IValueTaskSource<TResult>, IValueTaskSource
    {
        private ManualResetValueTaskSourceCore<TResult> _source;

        protected Box() => GoOn = MoveNext;

        public Action GoOn { get; }

        public short Version => _source.Version;

        public void SetResult(TResult result) => _source.SetResult(result);

        public void SetException(Exception error) => _source.SetException(error);

        protected abstract void MoveNext();

        protected abstract void GiveBack();

        public TResult GetResult(short token)
        {
            try
            {
                return _source.GetResult(token);
            }
            finally
            {
                // From here on a second look at the result is refused.
                _source.Reset();
                GiveBack();
            }
        }

        void IValueTaskSource.GetResult(short token) => GetResult(token);

        public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _source.OnCompleted(continuation, state, token, flags);
    }

    private sealed class Box<TMachine> : Box
        where TMachine : IAsyncStateMachine
    {
        // The last that was given back is the first to be taken: it is still in the processor's cache.
        [ThreadStatic]
        private static Box<TMachine>? Free;

        [ThreadStatic]
        private static int FreeCount;

        private Box<TMachine>? _next;

        public TMachine Machine = default!;

        public static Box<TMachine> Take()
        {
            if (Free is not { } box) return new Box<TMachine>();
            (Free, box._next) = (box._next, null);
            FreeCount--;
            return box;
        }

        protected override void MoveNext() => Machine.MoveNext();

        protected override void GiveBack()
        {
            Machine = default!;
            if (FreeCount == ReusedMethodsMax) return;
            (_next, Free) = (Free, this);
            FreeCount++;
        }
    }
}
