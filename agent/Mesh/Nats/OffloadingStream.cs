using System.Net.Sockets;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// A stream over a socket whose reads complete on the thread pool. One thread polls the runtime's sockets, runs their completions and reads
/// all heartbeats. A TLS handshake must not run there: the first one loads the machine's trust store, for seconds on a small or busy node.
/// </summary>
/// <param name="socket">The connected socket; it stays the caller's.</param>
internal sealed class OffloadingStream(Socket socket) : NetworkStream(socket, ownsSocket: false)
{
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        await base.ReadAsync(buffer, cancellationToken).AsTask().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
}
