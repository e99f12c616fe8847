using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Cheops.Agent.Transport;

/// <summary>What <see cref="ReactorSocket"/> asks of the system. No call waits.</summary>
internal static class SocketCalls
{
    /// <summary>From now on no call waits. Not by the framework's property, which makes all that its own waiting needs.</summary>
    /// <exception cref="IOException">The system refuses.</exception>
    public static void NeverBlock(Socket socket)
    {
        if (Native.FileControl(socket.SafeHandle, Native.SetFlags, Native.NonBlocking) != 0)
            throw new IOException($"a socket cannot be used: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    /// <summary>Begins to connect; whether that is done at once. Else an event will tell.</summary>
    /// <exception cref="SocketException">Nobody is there.</exception>
    /// <exception cref="IOException">It cannot be connected.</exception>
    public static unsafe bool Connect(Socket socket, IPEndPoint address)
    {
        var to = address.Serialize();
        fixed (byte* start = to.Buffer.Span)
        {
            if (Native.Connect(socket.SafeHandle, start, to.Size) == 0) return true;
        }

        return Marshal.GetLastPInvokeError() switch
        {
            Native.InProgress => false,
            Native.Refused => throw new SocketException((int)SocketError.ConnectionRefused),
            Native.NoNetwork => throw new SocketException((int)SocketError.NetworkUnreachable),
            Native.NoRoute => throw new SocketException((int)SocketError.HostUnreachable),
            var other => throw new IOException(Marshal.GetPInvokeErrorMessage(other)),
        };
    }

    /// <summary>Receives what is there; -1 and why when nothing is.</summary>
    public static unsafe int Receive(SafeSocketHandle socket, Span<byte> buffer, out int code)
    {
        fixed (byte* start = buffer) return Pass(socket, start, buffer.Length, sends: false, out code);
    }

    /// <summary>The next byte, which stays unread; -1 when none is there.</summary>
    public static unsafe int Peek(SafeSocketHandle socket)
    {
        byte next = 0;
        return Pass(socket, &next, 1, sends: false, out _, Native.Peek) == 1 ? next : -1;
    }

    /// <summary>Sends what there is room for; -1 and why when there is none.</summary>
    public static unsafe int Send(SafeSocketHandle socket, ReadOnlySpan<byte> data, out int code)
    {
        fixed (byte* start = data) return Pass(socket, start, data.Length, sends: true, out code);
    }

    private static unsafe int Pass(SafeSocketHandle socket, byte* start, int size, bool sends, out int code, int flags = 0)
    {
        code = 0;
        var held = false;
        try
        {
            // Held, so that the descriptor cannot become another socket's while the call runs.
            socket.DangerousAddRef(ref held);
            var handle = socket.DangerousGetHandle();
            var count = (int)(sends
                ? Native.Send(handle, start, size, Native.DoNotWait | Native.NoSignal)
                : Native.Receive(handle, start, size, Native.DoNotWait | flags));
            if (count < 0) code = Marshal.GetLastSystemError();
            return count;
        }
        catch (ObjectDisposedException)
        {
            code = -1;
            return -1;
        }
        finally
        {
            if (held) socket.DangerousRelease();
        }
    }

    /// <summary>Moves bytes between a socket and a pipe; 0 and why when none were, or 0 alone at the end.</summary>
    public static int Splice(SafeHandle from, SafeHandle to, int size, out int code)
    {
        code = 0;
        try
        {
            var moved = (int)Native.Splice(from, 0, to, 0, size, Native.SpliceMove | Native.SpliceDoNotWait);
            if (moved >= 0) return moved;
            code = Marshal.GetLastPInvokeError();
        }
        catch (ObjectDisposedException)
        {
            code = -1;
        }

        return 0;
    }

    /// <summary>Closes a socket so that its peer sees a reset.</summary>
    public static void Reset(Socket socket)
    {
        try
        {
            // With a linger of zero, closing sends RST: the peer cannot take it for an orderly end.
            socket.LingerState = new LingerOption(true, 0);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Already gone: there is nobody left to tell.
        }

        socket.Dispose();
    }
}
