using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Agent.Transport.Http2;
using Cheops.Proto;

namespace Cheops.Agent.Calls;

/// <summary>The connections of HTTP/2 that the gRPC calls to one service instance share.</summary>
/// <remarks>
/// A further one is made when all are full. Each takes new calls for as long as a connection of HTTP/1.1 does, and ends with its last one.
/// No call is sent before the service's SETTINGS have come, so a service that does not speak HTTP/2 has executed nothing.
/// </remarks>
/// <param name="connect">Makes a connection on which HTTP/2 is to be spoken.</param>
/// <param name="isSecure">Whether that has TLS.</param>
internal sealed class GrpcConnections(ConnectAsync connect, bool isSecure, Deadlines deadlines) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly List<Shared> _all = [];
    private readonly Task?[] _dialing = new Task?[2];
    private long _opened;
    private bool _disposed;

    private sealed class Shared(Http2Connection connection, bool asFrontProxy, long endsMs)
    {
        public Http2Connection Connection => connection;

        public bool IsFrontProxy => asFrontProxy;

        public long EndsMs => endsMs;

        public bool IsRetired { get; set; }

        public Task Running { get; set; } = Task.CompletedTask;
    }

    public bool IsSecure => isSecure;

    /// <summary>Whether the instance has spoken HTTP/2.</summary>
    public bool IsSpoken { get; private set; }

    /// <summary>Connections made for calls since the start.</summary>
    public long Opened => Interlocked.Read(ref _opened);

    /// <summary>Opens a stream on a connection that is there; null when none takes one.</summary>
    public Channel? TryOpen(bool asFrontProxy)
    {
        var now = deadlines.NowMs;
        while (true)
        {
            Shared? old = null;
            lock (_gate)
            {
                foreach (var shared in _all)
                {
                    if (shared.IsRetired || shared.IsFrontProxy != asFrontProxy) continue;
                    if (now >= shared.EndsMs) old = shared;
                    else if (shared.Connection.TryOpen(isSecure) is { } stream) return stream;
                    if (old is not null) break;
                }

                if (old is null) return null;
                old.IsRetired = true;
            }

            old.Connection.GoAway();
        }
    }

    /// <summary>Opens a stream on a new connection. Calls that come meanwhile wait for the same one.</summary>
    /// <exception cref="IOException">The instance was not reached, or does not speak HTTP/2.</exception>
    /// <exception cref="OperationCanceledException">The time was up.</exception>
    public async ValueTask<Channel> OpenAsync(bool asFrontProxy, CancellationToken cancellation)
    {
        while (true)
        {
            TaskCompletionSource? own = null;
            Task dialing;
            lock (_gate)
            {
                ref var shared = ref _dialing[asFrontProxy ? 1 : 0];
                if (shared is null or { IsCompleted: true }) shared = (own = new()).Task;
                dialing = shared;
            }

            if (own is not null) _ = DialAsync(asFrontProxy, own);
            await dialing.WaitAsync(cancellation);
            if (TryOpen(asFrontProxy) is { } stream) return stream;
        }
    }

    /// <summary>Makes a connection that carries no call, and awaits the instance's SETTINGS.</summary>
    /// <returns>Why they did not come; null when they did.</returns>
    /// <exception cref="OperationCanceledException">The time was up.</exception>
    public async Task<IOException?> ProbeAsync(CancellationToken cancellation)
    {
        try
        {
            (await ConnectAsync(asFrontProxy: false, lifeMs: 0, cancellation)).GoAway();
            return null;
        }
        catch (IOException e)
        {
            cancellation.ThrowIfCancellationRequested();
            return e;
        }
    }

    public async ValueTask DisposeAsync()
    {
        Shared[] all;
        lock (_gate) (_disposed, all) = (true, [.. _all]);
        foreach (var shared in all) shared.Connection.Break("the agent is stopping");
        foreach (var shared in all) await shared.Running;
    }

    private async Task DialAsync(bool asFrontProxy, TaskCompletionSource done)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.ConnectTimeMaxMs), deadlines.Time);
        try
        {
            var connection = await ConnectAsync(asFrontProxy, ConnectionLife.PoolLifeTimeMaxMs, limit.Token);
            Interlocked.Increment(ref _opened);
            if (!connection.Session.TakesStreams)
            {
                connection.GoAway();
                throw new IOException("the service takes no calls on a new connection");
            }
        }
        catch (Exception e)
        {
            done.SetException(e);
            return;
        }

        done.SetResult();
    }

    private async Task<Http2Connection> ConnectAsync(bool asFrontProxy, int lifeMs, CancellationToken cancellation)
    {
        var channel = await connect(asFrontProxy, cancellation);
        var connection = new Http2Connection(channel, deadlines, serve: null);
        var shared = new Shared(connection, asFrontProxy, deadlines.NowMs + lifeMs) { IsRetired = true };
        lock (_gate) _all.Add(shared);
        shared.Running = RunAsync(shared, channel);
        if (_disposed) connection.Break("the agent is stopping");
        await using (cancellation.Register(channel.Abort))
        {
            if (!await connection.Ready)
            {
                cancellation.ThrowIfCancellationRequested();
                throw new IOException($"a gRPC call needs HTTP/2, which the service does not speak there: {connection.Session.Failure}");
            }
        }

        IsSpoken = true;
        lock (_gate) shared.IsRetired = lifeMs == 0;
        return connection;
    }

    private async Task RunAsync(Shared shared, Channel channel)
    {
        await shared.Connection.RunAsync().IgnoringErrors();
        await channel.DisposeAsync();
        lock (_gate) _all.Remove(shared);
    }
}
