using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls;

/// <summary>Makes connections to one service instance.</summary>
/// <param name="asFrontProxy">Whether the connection shows the front proxy's certificate, so that an asserted user is believed.</param>
/// <param name="cancellation">Ends the attempt.</param>
/// <exception cref="IOException">The instance was not reached.</exception>
public delegate ValueTask<Channel> ConnectAsync(bool asFrontProxy, CancellationToken cancellation);

/// <summary>
/// Connections to one service instance, used again: the last that fell idle first, so that a quiet service keeps few.
/// One that the service closes, or says something on, while idle is dropped at once, and one that it may be about to close is not
/// taken (<see cref="ConnectionLife"/>).
/// </summary>
public sealed class UpstreamPool : IAsyncDisposable, IConnectionKeeper
{
    /// <summary>
    /// Connections to one service instance kept for use again. Answers come in bursts: nearly all connections
    /// can be free for a moment, and what is closed then has to be opened again at once.
    /// </summary>
    private const int PoolIdleCountMax = 2048;

    private readonly ConnectAsync _connect;
    private readonly Deadlines _deadlines;
    private readonly Deadline _sweep;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly List<UpstreamConnection>[] _idle = [[], []];
    private long _opened;
    private long _reused;
    private long _failed;
    private long _retried;
    private bool _isSweepArmed;
    private bool _disposed;

    /// <summary>Makes an empty pool.</summary>
    public UpstreamPool(ConnectAsync connect, Deadlines deadlines, TimeProvider time)
    {
        _connect = connect;
        _deadlines = deadlines;
        _time = time;
        _sweep = deadlines.Register(DropStale);
        Grpc = new GrpcConnections(connect, isSecure: false, deadlines);
    }

    /// <summary>The connections of gRPC calls, which are made as the others are unless that is set.</summary>
    internal GrpcConnections Grpc { get; init; }

    /// <summary>What Host says to the service when the client, being an old one, names none.</summary>
    public byte[] DefaultHost { get; init; } = [];

    /// <summary>Connections made since the start.</summary>
    public long Opened => Interlocked.Read(ref _opened) + Grpc.Opened;

    /// <summary>Exchanges that found a connection waiting.</summary>
    public long Reused => Interlocked.Read(ref _reused);

    /// <summary>Attempts to connect that failed.</summary>
    public long Failed => Interlocked.Read(ref _failed);

    /// <summary>Requests sent once more because a used connection had been closed.</summary>
    public long Retried => Interlocked.Read(ref _retried);

    /// <summary>Connections that wait for an exchange.</summary>
    public int Idle
    {
        get
        {
            lock (_gate) return _idle[0].Count + _idle[1].Count;
        }
    }

    /// <summary>The requests that wait for a connection or a response head.</summary>
    internal AwaitedHeads Heads { get; } = new();

    /// <summary>Makes a connection for a probe, which counts nowhere and never joins the pool.</summary>
    /// <exception cref="IOException">The instance was not reached.</exception>
    internal async ValueTask<UpstreamConnection> OpenUncountedAsync(CancellationToken cancellation) =>
        new(await _connect(asFrontProxy: false, cancellation), _deadlines);

    internal void NoteRetry() => Interlocked.Increment(ref _retried);

    /// <summary>Takes a connection that waits, or makes one, for a request of the agent's own.</summary>
    /// <param name="asFrontProxy">Which kind.</param>
    /// <param name="fresh">Whether to make one in any case.</param>
    /// <exception cref="IOException">The instance was not reached within <see cref="Bounds.ConnectTimeMaxMs"/>.</exception>
    public ValueTask<UpstreamConnection> AcquireAsync(bool asFrontProxy, bool fresh = false) =>
        AcquireAsync(asFrontProxy, fresh, onlyOnce: true);

    /// <summary>Takes a connection that waits, or makes one, for a client's request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="asFrontProxy">Which kind.</param>
    /// <param name="fresh">Whether to make one in any case.</param>
    /// <exception cref="IOException">The instance was not reached within <see cref="Bounds.ConnectTimeMaxMs"/>.</exception>
    internal ValueTask<UpstreamConnection> AcquireAsync(in PlannedRequest request, bool asFrontProxy, bool fresh)
    {
        if (request.IsGrpc) return AcquireStreamAsync(asFrontProxy, request.Impatience);
        var exchange = request.Exchange;
        var onlyOnce = request.Question is null && (!exchange.Request.IsIdempotent || exchange.Request.Framing != BodyFraming.None);
        return exchange.SignedIn is { } client
            ? AcquireOwnAsync(
                OwnConnection.Of(client, this, asFrontProxy), asFrontProxy, fresh, mayWait: exchange.Origin.SignedIn is not null)
            : AcquireAsync(asFrontProxy, fresh, onlyOnce, request.Impatience);
    }

    private ValueTask<UpstreamConnection> AcquireStreamAsync(bool asFrontProxy, Impatience? impatience)
    {
        if (Grpc.TryOpen(asFrontProxy) is not { } stream)
            return OpenAsync(asFrontProxy, impatience?.ConnectTimeMaxMs ?? Bounds.ConnectTimeMaxMs, isGrpc: true);
        Interlocked.Increment(ref _reused);
        return new(ConnectionOver(stream, isGrpc: true));
    }

    private UpstreamConnection ConnectionOver(Channel channel, bool isGrpc) =>
        new(channel, _deadlines) { DefaultHost = DefaultHost, Life = new ConnectionLife(_deadlines.NowMs), Heads = Heads, IsGrpc = isGrpc };

    // Once a client has signed in connections, each of its requests is on its own: a service may take any for a part of that.
    private async ValueTask<UpstreamConnection> AcquireOwnAsync(OwnConnection own, bool asFrontProxy, bool fresh, bool mayWait)
    {
        if (!own.TryEnter(out _))
        {
            // Something else is asked for the client meanwhile: as nobody.
            if (!mayWait) return await OpenAsync(asFrontProxy);
            await EnterAsync(own);
        }

        try
        {
            if (own.Take(_deadlines.NowMs) is { } connection) Interlocked.Increment(ref _reused);
            else connection = await AcquireAsync(asFrontProxy, fresh, onlyOnce: true);
            connection.BecomeOwn(own);
            return connection;
        }
        catch (IOException)
        {
            own.Leave();
            throw;
        }
    }

    private async Task EnterAsync(OwnConnection own)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.ConnectTimeMaxMs), _time);
        try
        {
            await own.EnterAsync(limit.Token);
        }
        catch (OperationCanceledException e)
        {
            throw new IOException("the client's previous request is still using the connection on which the client signed in", e);
        }
    }

    private ValueTask<UpstreamConnection> AcquireAsync(bool asFrontProxy, bool fresh, bool onlyOnce, Impatience? impatience = null)
    {
        if (!fresh && TryTake(asFrontProxy, onlyOnce) is { } waiting)
        {
            Interlocked.Increment(ref _reused);
            return new(waiting);
        }

        return OpenAsync(asFrontProxy, impatience?.ConnectTimeMaxMs ?? Bounds.ConnectTimeMaxMs);
    }

    private UpstreamConnection? TryTake(bool asFrontProxy, bool onlyOnce)
    {
        var now = _deadlines.NowMs;
        lock (_gate)
        {
            var idle = _idle[asFrontProxy ? 1 : 0];
            while (idle.Count > 0)
            {
                var connection = idle[^1];

                // The others are quiet for longer.
                if (onlyOnce && !connection.Life.IsFresh(now)) return null;
                idle.RemoveAt(idle.Count - 1);
                connection.Keeper = null;
                if (!connection.HasInput && !connection.Life.IsOver(now)) return connection;
                _ = connection.CloseAsync();
            }

            return null;
        }
    }

    private async ValueTask<UpstreamConnection> OpenAsync(bool asFrontProxy, int timeMaxMs = Bounds.ConnectTimeMaxMs, bool isGrpc = false)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(timeMaxMs), _time);
        var batch = Heads.Begin();
        Channel? channel = null;
        try
        {
            channel = await (isGrpc ? Grpc.OpenAsync(asFrontProxy, limit.Token) : _connect(asFrontProxy, limit.Token));
            if (!isGrpc) Interlocked.Increment(ref _opened);
            return ConnectionOver(channel, isGrpc);
        }
        catch (OperationCanceledException e)
        {
            Interlocked.Increment(ref _failed);
            throw new IOException($"the service did not accept a connection within {timeMaxMs / 1000} s", e);
        }
        catch (IOException)
        {
            Interlocked.Increment(ref _failed);
            throw;
        }
        finally
        {
            Heads.End(batch, isHeard: channel is null ? false : null);
        }
    }

    /// <summary>Takes a connection back after an exchange: to wait for the next, or to be closed.</summary>
    internal void Release(UpstreamConnection connection, bool asFrontProxy)
    {
        if (connection.TryFallQuiet(_deadlines.NowMs))
        {
            if (connection.EndOwnTurn() is { } own)
            {
                own.Keep(connection);
                return;
            }

            lock (_gate)
            {
                var idle = _idle[asFrontProxy ? 1 : 0];
                if (!_disposed && idle.Count < PoolIdleCountMax && !connection.HasInput)
                {
                    connection.Keeper = this;
                    idle.Add(connection);
                    if (!_isSweepArmed) ArmSweep();
                    return;
                }
            }
        }

        _ = connection.CloseAsync();
    }

    void IConnectionKeeper.Drop(UpstreamConnection connection)
    {
        lock (_gate)
        {
            if (!_idle[0].Remove(connection) && !_idle[1].Remove(connection)) return;
        }

        _ = connection.CloseAsync();
    }

    private void DropStale()
    {
        List<UpstreamConnection> stale = [];
        var now = _deadlines.NowMs;
        lock (_gate)
        {
            if (_disposed) return;
            foreach (var idle in _idle)
            {
                stale.AddRange(idle.Where(connection => connection.Life.IsOver(now)));
                idle.RemoveAll(connection => connection.Life.IsOver(now));
            }

            _isSweepArmed = false;
            if (_idle[0].Count + _idle[1].Count > 0) ArmSweep();
        }

        foreach (var connection in stale) _ = connection.CloseAsync();
    }

    private void ArmSweep()
    {
        _isSweepArmed = true;
        _sweep.Arm(Bounds.PoolIdleTimeMaxMs / 4);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        List<UpstreamConnection> all;
        lock (_gate)
        {
            _disposed = true;
            all = [.. _idle[0], .. _idle[1]];
            _idle[0].Clear();
            _idle[1].Clear();
        }

        _sweep.Dispose();
        foreach (var connection in all) await connection.DisposeAsync();
        await Grpc.DisposeAsync();
    }
}
