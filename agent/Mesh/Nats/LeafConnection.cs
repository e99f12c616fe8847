using System.Buffers;
using System.Buffers.Text;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Takes a line of a server, with the payload of a message. Both are valid during the call only.</summary>
internal delegate void LeafLineHandler(ReadOnlySpan<byte> line, ReadOnlyMemory<byte> payload);

/// <summary>
/// A lasting connection to another site's leaf port. Writing never waits: what the line has not taken yet is queued, as a server would.
/// </summary>
internal sealed class LeafConnection(Socket socket, OffloadingStream plain) : IDisposable
{
    /// <summary>The <c>max_payload</c> of a mesh's servers, and room for a line.</summary>
    private const int ReceivedSizeMax = 1024 * 1024 + ReadSize;

    /// <summary>Their <c>max_pending</c>. The link's window keeps the queue far shorter.</summary>
    private const int QueuedSizeMax = 64 * 1024 * 1024;

    private const int ReadSize = 4096;

    private readonly Lock _gate = new();
    private Stream _stream = plain;
    private byte[] _received = new byte[ReadSize];
    private int _end;
    private byte[]? _queued;
    private int _queuedSize;
    private bool _isWriting;
    private int _reads;

    /// <summary>Changes whenever bytes arrive.</summary>
    public int Reads => Volatile.Read(ref _reads);

    /// <summary>Connects.</summary>
    /// <exception cref="SocketException">Nobody is there.</exception>
    public static async Task<LeafConnection> ConnectAsync(IPEndPoint address, CancellationToken cancellation)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            return new(socket, await OffloadingStream.ConnectAsync(socket, address.Address.ToString(), address.Port, cancellation));
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Reads the server's greeting, and shakes hands.</summary>
    /// <param name="tls">Makes the options of TLS; null for none.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    /// <exception cref="IOException">It is no mesh port, or the connection broke.</exception>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The server is not the site that is meant.</exception>
    public async Task OpenAsync(Func<SslClientAuthenticationOptions>? tls, CancellationToken cancellation)
    {
        // One line comes in the clear, and nothing behind it.
        while (!_received.AsSpan(0, _end).Contains((byte)'\n')) await FillAsync(cancellation);
        var info = Encoding.UTF8.GetString(_received, 0, _end);
        _end = 0;
        if (!info.StartsWith("INFO ", StringComparison.Ordinal) || !info.Contains("\"leafnode_urls\"", StringComparison.Ordinal))
            throw new IOException("this is not a mesh port");
        if (info.Contains("\"tls_required\":true", StringComparison.Ordinal) != tls is not null)
            throw new IOException("only one of the two sites has certificates for its links. Set CHEOPS_MESH_CERT at both");
        if (tls is not null)
        {
            var secured = new SslStream(plain);
            _stream = secured;
            await secured.AuthenticateAsClientAsync(tls(), cancellation);
        }

        plain.Offloads = false;
    }

    /// <summary>Hands the server's lines on, and responds to its pings, until the connection ends.</summary>
    /// <exception cref="IOException">It has ended.</exception>
    public async Task ReadAsync(LeafLineHandler handler, CancellationToken cancellation)
    {
        while (true)
        {
            await FillAsync(cancellation);
            var start = 0;
            while (Take(_received.AsMemory(start.._end), handler) is > 0 and var size) start += size;
            _received.AsSpan(start.._end).CopyTo(_received);
            _end -= start;
        }
    }

    // Returns the bytes of the next line with its payload; 0 while some are missing.
    private int Take(ReadOnlyMemory<byte> bytes, LeafLineHandler handler)
    {
        var length = bytes.Span.IndexOf("\r\n"u8);
        if (length < 0) return 0;
        var line = bytes.Span[..length].TrimEnd((byte)' ');
        var next = length + 2;
        if (!line.StartsWith("LMSG "u8))
        {
            if (line.SequenceEqual("PING"u8)) Write("PONG\r\n"u8);
            handler(line, default);
            return next;
        }

        if (!Utf8Parser.TryParse(line[(line.LastIndexOf((byte)' ') + 1)..], out int size, out _) || size is < 0 or > ReceivedSizeMax)
            throw new IOException("a message is not in the NATS protocol");
        if (bytes.Length < next + size + 2) return 0;
        handler(line, bytes.Slice(next, size));
        return next + size + 2;
    }

    private async ValueTask FillAsync(CancellationToken cancellation)
    {
        if (_end >= ReceivedSizeMax) throw new IOException("a message is too large");
        if (_end == _received.Length) Array.Resize(ref _received, 2 * _end);
        var read = await _stream.ReadAsync(_received.AsMemory(_end), cancellation);
        if (read == 0) throw new IOException("the connection was closed");
        _end += read;
        Interlocked.Increment(ref _reads);
    }

    /// <summary>Sends whole lines, and after the last one a message's payload if there is one.</summary>
    public void Write(ReadOnlySpan<byte> lines, ReadOnlySpan<byte> payload = default)
    {
        bool isFull, starts;
        lock (_gate)
        {
            isFull = _queuedSize > QueuedSizeMax;
            if (!isFull) Queue(lines, payload);
            (starts, _isWriting) = (!_isWriting, true);
        }

        if (isFull) Close();
        else if (starts) _ = WriteAllAsync();
    }

    private void Queue(ReadOnlySpan<byte> lines, ReadOnlySpan<byte> payload)
    {
        var size = _queuedSize + lines.Length + (payload.IsEmpty ? 0 : payload.Length + 2);
        if (_queued is null || size > _queued.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(size);
            _queued.AsSpan(0, _queuedSize).CopyTo(larger);
            if (_queued is not null) ArrayPool<byte>.Shared.Return(_queued);
            _queued = larger;
        }

        lines.CopyTo(_queued.AsSpan(_queuedSize));
        payload.CopyTo(_queued.AsSpan(_queuedSize + lines.Length));
        if (!payload.IsEmpty) "\r\n"u8.CopyTo(_queued.AsSpan(size - 2));
        _queuedSize = size;
    }

    private async Task WriteAllAsync()
    {
        try
        {
            while (Next() is ({ } bytes, var size))
            {
                await _stream.WriteAsync(bytes.AsMemory(0, size));
                ArrayPool<byte>.Shared.Return(bytes);
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or InvalidOperationException)
        {
            // Reading ends with it, and tells why.
            Close();
        }
    }

    private (byte[]?, int) Next()
    {
        lock (_gate)
        {
            var next = (_queued, _queuedSize);
            (_isWriting, _queued, _queuedSize) = (_queued is not null, null, 0);
            return next;
        }
    }

    /// <summary>Ends it from any thread. Its reader then fails.</summary>
    public void Close() => socket.Dispose();

    public void Dispose()
    {
        Close();
        _stream.Dispose();
    }
}
