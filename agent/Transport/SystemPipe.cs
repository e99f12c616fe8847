using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Cheops.Proto;

namespace Cheops.Agent.Transport;

/// <summary>
/// Passes bytes from one socket to another within the system (splice(2)): of a large body nothing is copied into this process and out
/// of it again. One is empty whenever it is given back.
/// </summary>
internal sealed class SystemPipe
{
    /// <summary>Most pipes of the system that are kept for passing bytes from socket to socket.</summary>
    private const int SystemPipeCountMax = 16;

    private static readonly ConcurrentBag<SystemPipe> Free = [];

    private readonly Descriptor _in;
    private readonly Descriptor _out;

    private SystemPipe(int input, int output) => (_in, _out) = (new Descriptor(input), new Descriptor(output));

    /// <summary>Where bytes go in.</summary>
    public SafeHandle In => _in;

    /// <summary>Where they come out.</summary>
    public SafeHandle Out => _out;

    /// <summary>Whether the system passes bytes so, as far as is known.</summary>
    public static bool IsSupported { get; set; } = true;

    /// <summary>Takes a pipe; null when the system has none to give.</summary>
    public static unsafe SystemPipe? Take()
    {
        if (!IsSupported) return null;
        if (Free.TryTake(out var free)) return free;
        var ends = stackalloc int[2];
        if (Native.Pipe(ends, Native.CloseOnExec | Native.NonBlocking) != 0) return null;

        // More than a pipe has by itself; where the system refuses that, it passes less at a time.
        var pipe = new SystemPipe(ends[1], ends[0]);
        _ = Native.FileControl(pipe.In, Native.SetPipeSize, Bounds.PassedSizeMax);
        return pipe;
    }

    /// <summary>Gives the pipe back.</summary>
    /// <param name="isEmpty">Whether all that went in came out; else nobody may have it any more.</param>
    public void Return(bool isEmpty)
    {
        if (isEmpty && Free.Count < SystemPipeCountMax)
        {
            Free.Add(this);
            return;
        }

        _in.Dispose();
        _out.Dispose();
    }

    private sealed class Descriptor : SafeHandle
    {
        public Descriptor(int number)
            : base(-1, ownsHandle: true) => SetHandle(number);

        public override bool IsInvalid => handle == -1;

        protected override bool ReleaseHandle() => Native.Close((int)handle) == 0;
    }
}
