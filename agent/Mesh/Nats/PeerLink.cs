using Cheops.Agent.Mesh.Protocol;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// The way to one site: through the local server, or dialed by the agent. The way changes beneath the link, which sees at most lost
/// messages. An invited site is heard on both, since one that has moved dials before it can tell so.
/// </summary>
/// <param name="sharesBulk">Whether this site has one connection to it for both lanes.</param>
/// <param name="makeLocal">Makes the way through the local server.</param>
/// <param name="makeDialed">Makes the other one.</param>
internal sealed class PeerLink(bool sharesBulk, Func<NatsLinkTransport> makeLocal, Func<LeafDial, DialedLink> makeDialed)
    : ILinkTransport, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private volatile NatsLinkTransport? _local;
    private volatile DialedLink? _dialed;
    private LeafDial? _wanted;
    private Action<ILinkTransport>? _start;
    private Task _ending = Task.CompletedTask;

    /// <inheritdoc/>
    public bool SharesBulk => sharesBulk;

    /// <inheritdoc/>
    public bool PeerSharesBulk
    {
        set => _local?.PeerSharesBulk = value;
    }

    /// <inheritdoc/>
    public TimeSpan Delay
    {
        set
        {
            _local?.Delay = value;
            _dialed?.Delay = value;
        }
    }

    /// <summary>Has the agent dial from now on; null leaves the link to the local server.</summary>
    public void Use(LeafDial? dial)
    {
        lock (_gate)
        {
            _wanted = dial;
            if (_start is not null) Follow(_start);
        }
    }

    /// <inheritdoc/>
    public void Start(Action<LinkLane, ReadOnlyMemory<byte>> receive, Action<ulong> undeliverable)
    {
        lock (_gate) Follow(_start = way => way.Start(receive, undeliverable));
    }

    // The server may still have a remote for a site that the settings name. Nobody listens there, or each message would come twice.
    private void Follow(Action<ILinkTransport> start)
    {
        var listens = _wanted is null or { Peer.Member: not null };
        if (listens && _local is null) _local = Started(makeLocal());
        if (_wanted is not null) (_dialed ??= Started(makeDialed(_wanted))).Dial = _wanted;
        if (!listens) End(Interlocked.Exchange(ref _local, null));
        if (_wanted is null) End(Interlocked.Exchange(ref _dialed, null));

        T Started<T>(T way)
            where T : ILinkTransport
        {
            start(way);
            return way;
        }
    }

    private void End(IAsyncDisposable? way)
    {
        if (way is not null) _ending = Task.WhenAll(_ending, Task.Run(() => way.DisposeAsync().AsTask()));
    }

    /// <inheritdoc/>
    public void Tick(bool isUp, TimeSpan heartbeat)
    {
        _local?.Tick(isUp, heartbeat);
        _dialed?.Tick(isUp, heartbeat);
    }

    /// <inheritdoc/>
    public ValueTask SendAsync(LinkLane lane, ReadOnlyMemory<byte> message, ulong token, CancellationToken cancellation) =>
        (_local, _dialed) switch
        {
            ({ } local, null or { IsHeard: false }) => local.SendAsync(lane, message, token, cancellation),
            (_, { } dialed) => dialed.SendAsync(lane, message, token, cancellation),
            _ => ValueTask.FromException(new NotSentException("the link has no connection")),
        };

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _start = null;
            End(Interlocked.Exchange(ref _local, null));
            End(Interlocked.Exchange(ref _dialed, null));
        }

        await _ending;
    }
}
