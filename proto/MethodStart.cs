using System.Runtime.CompilerServices;

namespace Cheops.Proto;

/// <summary>Stands in for any async method at its start, so that the framework's code for starting one is compiled once.</summary>
public readonly unsafe struct MethodStart : IAsyncStateMachine
{
    private readonly byte* _machine;
    private readonly delegate*<ref byte, void> _move;

    private MethodStart(byte* machine, delegate*<ref byte, void> move)
    {
        _machine = machine;
        _move = move;
    }

    /// <summary>Runs a method until it first waits, and restores the caller's execution and synchronization contexts.</summary>
    /// <remarks>Inlined into shared generic code, taking the address makes ILCompiler 10.0.12 throw.</remarks>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static void Run<TMachine>(ref TMachine machine) where TMachine : IAsyncStateMachine =>
        Run(ref Unsafe.As<TMachine, byte>(ref machine), &Move<TMachine>);

    void IAsyncStateMachine.MoveNext() => _move(ref *_machine);

    void IAsyncStateMachine.SetStateMachine(IAsyncStateMachine stateMachine) { }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Run(ref byte machine, delegate*<ref byte, void> move)
    {
        // The builder keeps nothing of what it starts, so the pointer does not outlive this block.
        fixed (byte* pinned = &machine)
        {
            var start = new MethodStart(pinned, move);
            AsyncTaskMethodBuilder.Create().Start(ref start);
        }
    }

    private static void Move<TMachine>(ref byte machine) where TMachine : IAsyncStateMachine =>
        Unsafe.As<byte, TMachine>(ref machine).MoveNext();
}
