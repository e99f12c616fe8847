using System.Net.Sockets;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// A stream over a socket that keeps its user on the thread pool. One thread polls the runtime's sockets, runs their completions and reads
/// all heartbeats. A TLS handshake must not run there: the first one loads the machine's trust store, for seconds on a small or busy node.
/// </summary>
internal sealed class OffloadingStream : NetworkStream
{
    private OffloadingStream(Socket socket)
        : base(socket, ownsSocket: false)
    {
    }

    /// <summary>Switched off after the handshake by a user whose further work is short.</summary>
    public bool Offloads { get; set; } = true;

    /// <summary>Connects a socket, which stays the caller's.</summary>
    public static async Task<OffloadingStream> ConnectAsync(Socket socket, string host, int port, CancellationToken cancellation)
    {
        await socket.ConnectAsync(host, port, cancellation);

        // A yield in each read is not enough: the read may be complete before its caller awaits it, and the caller then stays on its
        // thread.
        await Task.Yield();
        return new OffloadingStream(socket);
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var read = await base.ReadAsync(buffer, cancellationToken);
        if (Offloads) await Task.Yield();
        return read;
    }
}
