using System.Globalization;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Support;
using Cheops.Proto;
using NATS.Client.Core;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Where and how a lane's connection signs in at the local nats-server.</summary>
/// <param name="Url">The server.</param>
/// <param name="User">The user.</param>
/// <param name="Password">The password.</param>
internal sealed record NatsSignIn(string Url, string User, string Password)
{
    /// <summary>What any connection to it has.</summary>
    /// <param name="name">What the server's log calls the connection.</param>
    public NatsOpts Options(string name) => NatsOpts.Default with
    {
        Url = Url,
        AuthOpts = new NatsAuthOpts { Username = User, Password = Password },
        Name = name,
        SerializerRegistry = RawRegistry.Instance,
        IgnoreAuthErrorAbort = true,
        MaxReconnectRetry = -1,
        ReconnectWaitMin = TimeSpan.FromMilliseconds(50),
        ReconnectWaitMax = TimeSpan.FromMilliseconds(500),
    };
}

/// <summary>
/// A link over NATS: one connection to the local server for each lane, each in an account of this pair of sites alone.
/// </summary>
internal sealed class NatsLinkTransport : ILinkTransport, IAsyncDisposable
{
    /// <summary>How long the first connection waits for a server that is starting.</summary>
    private const int ServerStartMaxMs = 1_000;

    private readonly string _self;
    private readonly string _peer;
    private readonly Func<bool, NatsSignIn> _signIn;
    private readonly TimeProvider _time;
    private readonly NatsConnection?[] _connections = new NatsConnection?[2];
    private readonly CancellationTokenSource _stopping = new();
    private readonly string _nobody;
    private readonly string _checkReply;
    private readonly BulkProbe _probe;
    private readonly SilenceWatch _silence = new();
    private readonly Lock _renewal = new();

    // The connection holds its subscriptions weakly: without this they would fall silent at the next collection.
    private readonly NatsSubscription[][] _subscriptions = [[], []];
    private volatile bool _peerSharesBulk;
    private volatile bool _isCheckMissed;
    private bool _hasHeard;
    private LaneWatch? _watch;
    private Task _subscribing = Task.CompletedTask;
    private Task _renewing = Task.CompletedTask;

    /// <summary>Prepares the link.</summary>
    /// <param name="self">This site.</param>
    /// <param name="peer">The other site.</param>
    /// <param name="sharesBulk">Whether this site has one link to it for both lanes.</param>
    /// <param name="signIn">How to sign in now, for bulk or control.</param>
    /// <param name="time">The clock.</param>
    public NatsLinkTransport(string self, string peer, bool sharesBulk, Func<bool, NatsSignIn> signIn, TimeProvider time)
    {
        _self = self;
        _peer = peer;
        _signIn = signIn;
        _time = time;

        // Each message carries this subject, so it only tells the two ends apart.
        _nobody = string.CompareOrdinal(self, peer) < 0 ? "a" : "b";
        _checkReply = _nobody + ".check";
        _probe = new BulkProbe(NatsNames.Inbox(peer, bulk: true), _nobody + ".probe", SendControlAsync, time);
        SharesBulk = sharesBulk;
    }

    /// <summary>Told why a connection to the local server failed, or null when one was made. Set before the start.</summary>
    public Action<string?>? Connecting { get; init; }

    /// <summary>Called when the link's connections are open but do not deliver (<see cref="LaneWatch"/>). Set before the start.</summary>
    public Action? Dead { get; init; }

    /// <summary>Completes when the local server takes clients. Set before the start.</summary>
    public Task Listening { get; init; } = Task.CompletedTask;

    /// <inheritdoc/>
    public bool SharesBulk { get; }

    /// <inheritdoc/>
    public bool PeerSharesBulk
    {
        set => _peerSharesBulk = value;
    }

    /// <inheritdoc/>
    public TimeSpan Delay
    {
        set
        {
            _probe.SetupTime = Bounds.LinkSetupRoundTrips * value;
            _watch?.SetupTime = _probe.SetupTime;
        }
    }

    /// <inheritdoc/>
    public void Start(Action<LinkLane, ReadOnlyMemory<byte>> receive, Action<ulong> undeliverable)
    {
        if (Dead is not null) _watch = new LaneWatch(() => Task.Run(DeliversAsync), Dead, _time);

        // With shared links bulk arrives in the control account: from a peer that shares, or because this site does.
        _subscribing = Task.WhenAll(
            ConnectAsync(
                LinkLane.Control,
                connection => Received(connection, LinkLane.Control, receive),
                connection => Nobody(connection, undeliverable),
                connection => SharesBulk ? null : Received(connection, LinkLane.Bulk, receive)),
            ConnectAsync(
                LinkLane.Bulk,
                connection => Received(connection, LinkLane.Bulk, receive),
                connection => SharesBulk ? null : Nobody(connection, undeliverable)));
    }

    private NatsSubscription Received(NatsConnection connection, LinkLane lane, Action<LinkLane, ReadOnlyMemory<byte>> receive) =>
        new(connection, NatsNames.Inbox(_self, lane == LinkLane.Bulk), (_, _, payload) =>
        {
            // An empty message is this site's own (SubscriptionCheck).
            if (payload.IsEmpty) return;
            if (lane != LinkLane.Control || !BulkProbe.AsksToSubscribe(payload.Span)) receive(lane, payload);
            else SubscribeAgain(LinkLane.Bulk);
            if (lane != LinkLane.Control) return;
            Volatile.Write(ref _hasHeard, true);
            _watch?.Heard();
        });

    /// <inheritdoc/>
    /// <remarks>
    /// A nats-server before 2.9.22 may never tell the other server of a subscription that is made while the two connect. It passes on the
    /// next one. The other site cannot be relied on to notice: it may be an earlier release, or not hear this site either.
    /// </remarks>
    public void Tick(bool isUp, TimeSpan heartbeat)
    {
        _watch?.Note(isUp);
        var hasHeard = Interlocked.Exchange(ref _hasHeard, false);
        if (_silence.IsDue(isUp || hasHeard)) SubscribeAgain(LinkLane.Control, LinkLane.Bulk);
    }

    private void SubscribeAgain(params LinkLane[] lanes)
    {
        lock (_renewal)
        {
            if (_renewing.IsCompleted) _renewing = Task.Run(() => Task.WhenAll(lanes.Select(SubscribeAgainAsync)));
        }
    }

    private async Task SubscribeAgainAsync(LinkLane lane)
    {
        if (Volatile.Read(ref _connections[(int)lane]) is not { ConnectionState: NatsConnectionState.Open } connection) return;
        var subscriptions = _subscriptions[(int)lane];
        for (var index = 0; index < subscriptions.Length; index++)
        {
            if (subscriptions[index].Subject != NobodySubject) await ReplaceAsync(connection, subscriptions, index);
        }
    }

    // The old subscription ends first, or the server would take the new one's place at the other site away with it.
    private async Task ReplaceAsync(NatsConnection connection, NatsSubscription[] subscriptions, int index)
    {
        await subscriptions[index].UnsubscribeAsync().AsTask().IgnoringErrors();
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await connection.AddSubAsync(subscriptions[index] = subscriptions[index].Copy(), _stopping.Token);
                return;
            }
            catch (Exception e) when (e is NatsException or OperationCanceledException or ObjectDisposedException or IOException)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(Bounds.NatsRestartPauseMinMs), _time);
            }
        }
    }

    private string NobodySubject => _nobody + ".*";

    // The server answers "no responders" to the reply subject of a message that nobody is there to receive.
    private NatsSubscription Nobody(NatsConnection connection, Action<ulong> undeliverable) =>
        new(connection, NobodySubject, (subject, noResponders, _) =>
        {
            if (!noResponders) return;
            _probe.Missed();
            _watch?.Missed();
            if (subject == _checkReply) _isCheckMissed = true;
            if (long.TryParse(subject.AsSpan(_nobody.Length + 1), NumberStyles.Integer, CultureInfo.InvariantCulture, out var token))
                undeliverable(unchecked((ulong)token));
        });

    // Subscriptions live through reconnections; until the first connection stands, the server is tried again and again.
    private async Task ConnectAsync(LinkLane lane, params Func<NatsConnection, NatsSubscription?>[] subscriptions)
    {
        var connection = new NatsConnection(Options(lane));
        connection.OnConnectingAsync = _ => ValueTask.FromResult(CurrentAddress(lane));
        if (lane == LinkLane.Control && Connecting is not null)
        {
            connection.ConnectionOpened += (_, _) => Tell(null);
            connection.ConnectionDisconnected += (_, _) => Tell("the connection was lost");
        }

        // The framework writes a stack trace for a refused connection, and keeps over a MiB of method names from then on.
        await Listening.WaitAsync(TimeSpan.FromMilliseconds(ServerStartMaxMs), _time, _stopping.Token).IgnoringErrors();
        var made = 0;
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await connection.ConnectAsync();
                for (; made < subscriptions.Length; made++)
                {
                    if (subscriptions[made](connection) is not { } subscription) continue;
                    await connection.AddSubAsync(subscription, _stopping.Token);
                    _subscriptions[(int)lane] = [.. _subscriptions[(int)lane], subscription];
                }

                Volatile.Write(ref _connections[(int)lane], connection);
                if (_stopping.IsCancellationRequested) break;
                new SubscriptionCheck(connection, _subscriptions[(int)lane], _time, _stopping.Token).Start();
                return;
            }
            catch (Exception e) when (e is NatsException or OperationCanceledException or ObjectDisposedException or IOException)
            {
                if (lane == LinkLane.Control) await Tell(e.GetBaseException().Message);
                await Task.Delay(TimeSpan.FromMilliseconds(Bounds.NatsRestartPauseMinMs), _time);
            }
        }

        await connection.DisposeAsync();
    }

    private ValueTask Tell(string? failure)
    {
        if (!_stopping.IsCancellationRequested) Connecting?.Invoke(failure);
        return ValueTask.CompletedTask;
    }

    // The server may come back at another port.
    private (string, int) CurrentAddress(LinkLane lane)
    {
        var url = new Uri(_signIn(lane == LinkLane.Bulk).Url);
        return (url.Host, url.Port);
    }

    private NatsOpts Options(LinkLane lane) => _signIn(lane == LinkLane.Bulk && !SharesBulk)
        .Options($"cheops {_self} to {_peer} {lane}") with
    {
        ReconnectJitter = TimeSpan.FromMilliseconds(50),
        WriterBufferSize = Bounds.FramePayloadSizeMax + 4096,
        ReaderBufferSize = 64 * 1024,
    };

    /// <inheritdoc/>
    public async ValueTask SendAsync(LinkLane lane, ReadOnlyMemory<byte> message, ulong token, CancellationToken cancellation)
    {
        var connection = Volatile.Read(ref _connections[(int)(lane == LinkLane.Bulk && _peerSharesBulk ? LinkLane.Control : lane)]);

        // With the server gone a publish would hang, and be sent long after: refuse it now.
        if (connection is not { ConnectionState: NatsConnectionState.Open })
            throw new NotSentException("the local nats-server is not connected");
        if (lane == LinkLane.Bulk && !SharesBulk && !_peerSharesBulk) await _probe.WaitAsync(connection, cancellation);

        // With a sign, the highest tokens are short: each heartbeat has one.
        var replyTo = token == 0 ? null : string.Create(CultureInfo.InvariantCulture, $"{_nobody}.{unchecked((long)token)}");
        try
        {
            var sending = MessageCopy.PublishAsync(
                connection, NatsNames.Inbox(_peer, lane == LinkLane.Bulk), message, replyTo, cancellation);
            if (sending.IsCompletedSuccessfully) return;
            await sending.AsTask().WaitAsync(TimeSpan.FromMilliseconds(Bounds.LinkSendTimeMaxMs), _time, cancellation);
        }
        catch (Exception e) when (e is NatsException or TimeoutException or ObjectDisposedException or OperationCanceledException)
        {
            throw new IOException($"the local nats-server did not accept a message: {e.Message}", e);
        }
    }

    private ValueTask SendControlAsync(ReadOnlyMemory<byte> message, CancellationToken cancellation) =>
        SendAsync(LinkLane.Control, message, token: 0, cancellation);

    private async Task<bool?> DeliversAsync()
    {
        var control = await DeliversAsync(LinkLane.Control);
        return control is true && !SharesBulk && !_peerSharesBulk ? await DeliversAsync(LinkLane.Bulk) : control;
    }

    // Null when the local server does not tell.
    private async Task<bool?> DeliversAsync(LinkLane lane)
    {
        if (Volatile.Read(ref _connections[(int)lane]) is not { ConnectionState: NatsConnectionState.Open } connection) return null;
        try
        {
            var most = TimeSpan.FromMilliseconds(Bounds.LinkSendTimeMaxMs);
            using var bound = new CancellationTokenSource(most, _time);
            _isCheckMissed = false;
            await BulkProbe.SendAsync(connection, NatsNames.Inbox(_peer, lane == LinkLane.Bulk), _checkReply, bound.Token)
                .WaitAsync(most, _time);
            return !_isCheckMissed;
        }
        catch (Exception e)
            when (e is NatsException or TimeoutException or OperationCanceledException or ObjectDisposedException or IOException)
        {
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _subscribing;
        await _renewing;
        foreach (var connection in _connections)
        {
            if (connection is not null) await connection.DisposeAsync();
        }

        _stopping.Dispose();
    }
}
