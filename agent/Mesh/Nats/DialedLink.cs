using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// A link for which the agent itself is the leaf node at the other site's server. Before 2.14 a <c>nats-server</c> changes its remotes
/// only by a restart, which ends all its links. This one begins, follows other addresses and ends alone.
/// </summary>
internal sealed class DialedLink : ILinkTransport, IAsyncDisposable
{
    private readonly TimeProvider _time;
    private readonly DialedLane _control;
    private readonly DialedLane _bulk;
    private readonly CancellationTokenSource _stopping = new();
    private volatile LeafDial _dial;
    private Action<LinkLane, ReadOnlyMemory<byte>> _receive = static (_, _) => { };
    private Action<ulong> _undeliverable = static _ => { };
    private Task _running = Task.CompletedTask;

    /// <summary>Prepares the link.</summary>
    /// <param name="dial">How the other site is dialed.</param>
    /// <param name="time">The clock.</param>
    public DialedLink(LeafDial dial, TimeProvider time)
    {
        (_dial, _time, SharesBulk) = (dial, time, dial.Options.SharesBulk);
        _control = new DialedLane(this, LinkLane.Control, time);
        _bulk = SharesBulk ? _control : new DialedLane(this, LinkLane.Bulk, time);
    }

    /// <summary>How the other site is dialed. Open connections stay when this changes.</summary>
    public LeafDial Dial
    {
        get => _dial;
        set => _dial = value;
    }

    /// <summary>What the other server calls this agent: another name at each machine and start.</summary>
    public required string ServerName { get; init; }

    /// <summary>Told what goes wrong.</summary>
    public required DialNews News { get; init; }

    /// <summary>Nothing is dialed before this completes. Set before the start.</summary>
    public Task Ready { get; init; } = Task.CompletedTask;

    /// <inheritdoc/>
    public bool SharesBulk { get; }

    /// <inheritdoc/>
    public TimeSpan Delay { get; set; }

    /// <summary>How much longer than on a fast line it may take to connect a lane.</summary>
    public TimeSpan SlowerBy => Bounds.LinkSetupRoundTrips * Delay;

    /// <summary>Whether the other site's agent listens, as far as its server has told.</summary>
    public bool IsHeard => _control.IsHeard(LinkLane.Control);

    /// <inheritdoc/>
    public void Start(Action<LinkLane, ReadOnlyMemory<byte>> receive, Action<ulong> undeliverable)
    {
        (_receive, _undeliverable) = (receive, undeliverable);
        var stopping = _stopping.Token;
        _running = Task.Run(async () =>
        {
            await Ready.WaitAsync(stopping).IgnoringErrors();
            await Task.WhenAll(_control.RunAsync(stopping), SharesBulk ? Task.CompletedTask : _bulk.RunAsync(stopping));
        });
    }

    /// <summary>Takes a message that has arrived.</summary>
    public void Receive(LinkLane lane, ReadOnlyMemory<byte> message)
    {
        if (lane == LinkLane.Control && BulkProbe.AsksToSubscribe(message.Span)) _bulk.SubscribeAgain();
        else _receive(lane, message);
    }

    /// <inheritdoc/>
    public void Tick(bool isUp, TimeSpan heartbeat)
    {
        var view = new LinkView(isUp, Delay, Pings.PeriodOf(Dial.Options, heartbeat));
        News.Note(isUp);
        _control.Tick(view);
        if (!SharesBulk) _bulk.Tick(view);
    }

    /// <inheritdoc/>
    public async ValueTask SendAsync(LinkLane lane, ReadOnlyMemory<byte> message, ulong token, CancellationToken cancellation)
    {
        // Each lane is dialed by itself, so that for bulk may come a moment after its site is up.
        var begun = _time.GetTimestamp();
        while (lane == LinkLane.Bulk && IsHeard && !_bulk.IsHeard(lane) && _time.GetElapsedTime(begun) < BulkProbe.WaitMax + SlowerBy)
            await Task.Delay(BulkProbe.Pause, _time, CancellationToken.None);
        if ((lane == LinkLane.Bulk ? _bulk : _control).TrySend(lane, message.Span) || token == 0) return;

        // As from a server, that comes after the call.
        ThreadPool.QueueUserWorkItem(_undeliverable, token, preferLocal: false);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
        _stopping.Dispose();
    }
}
