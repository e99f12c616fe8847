using System.Buffers.Text;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Keeps the connection of one lane to another site's leaf port, as a <c>nats-server</c> with that remote would.</summary>
/// <param name="link">The link that it belongs to.</param>
/// <param name="own">The lane. The control lane also carries bulk if the link shares it.</param>
/// <param name="time">The clock.</param>
internal sealed class DialedLane(DialedLink link, LinkLane own, TimeProvider time)
{
    /// <summary>How long an address may take to accept a connection. One where nobody is must not hold up the next.</summary>
    private const int ConnectTimeMaxMs = 2_000;

    /// <summary>Most addresses of one host name that are tried.</summary>
    private const int AddressesMax = 4;

    private static readonly TimeSpan OpenTimeMax = TimeSpan.FromSeconds(NatsConfiguration.TlsTimeS);
    private static readonly Backoff Pauses = new(100, 1_000);

    private readonly byte[][] _inboxes = InboxesOf(link.Dial.Options.Site);
    private readonly byte[][] _peerInboxes = InboxesOf(link.Dial.Peer.Site);
    private readonly bool[] _isHeard = new bool[2];
    private readonly Lock _watching = new();
    private readonly DialWatch _watch = new();
    private volatile LeafConnection? _connection;
    private string? _lastGood;
    private string? _error;
    private bool _hasLines;
    private bool _hasWorked;

    private static byte[][] InboxesOf(string site) =>
        [Encoding.UTF8.GetBytes(NatsNames.Inbox(site, bulk: false)), Encoding.UTF8.GetBytes(NatsNames.Inbox(site, bulk: true))];

    /// <summary>Whether the other site's agent listens to a lane on this connection.</summary>
    public bool IsHeard(LinkLane lane) => Volatile.Read(ref _isHeard[(int)lane]);

    /// <summary>Sends a message; false when nobody listens, and nothing was sent.</summary>
    public bool TrySend(LinkLane lane, ReadOnlySpan<byte> message)
    {
        if (_connection is not { } connection || !IsHeard(lane)) return false;
        var inbox = _peerInboxes[(int)lane];
        Span<byte> line = stackalloc byte[inbox.Length + 20];
        "LMSG "u8.CopyTo(line);
        inbox.CopyTo(line[5..]);
        var length = 5 + inbox.Length;
        line[length++] = (byte)' ';
        _ = Utf8Formatter.TryFormat(message.Length, line[length..], out var digits);
        "\r\n"u8.CopyTo(line[(length + digits)..]);
        connection.Write(line[..(length + digits + 2)], message);
        return true;
    }

    /// <summary>Subscribes to bulk again, which the other server may have missed.</summary>
    public void SubscribeAgain() =>
        _connection?.Write([.. Interest("LS- "u8, LinkLane.Bulk), .. Interest("LS+ "u8, LinkLane.Bulk)]);

    private byte[] Interest(ReadOnlySpan<byte> word, LinkLane lane) => [.. word, .. _inboxes[(int)lane], .. "\r\n"u8];

    /// <summary>Pings the connection, or gives it up.</summary>
    public void Tick(LinkView view)
    {
        LeafConnection? connection;
        DialStep step;
        lock (_watching) step = (connection = _connection) is null ? DialStep.Wait : _watch.Next(view, connection.Reads, IsHeard(own));
        if (step == DialStep.Ping) connection!.Write("PING\r\n"u8);

        // The reader's end must not run in the link's lock.
        if (step == DialStep.Renew) _ = Task.Run(connection!.Close);
    }

    /// <summary>Dials again and again, until it is stopped.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        for (var pauseMs = 0; !stopping.IsCancellationRequested;)
        {
            _hasWorked = false;
            foreach (var address in link.Dial.Addresses.OrderByDescending(one => one == _lastGood))
            {
                if (await TryAsync(address, stopping)) break;
            }

            pauseMs = Pauses.After(_hasWorked ? 0 : pauseMs);
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), time, stopping).IgnoringErrors();
        }
    }

    // True when the site was there, and the connection has ended since.
    private async Task<bool> TryAsync(string address, CancellationToken stopping)
    {
        if (HostPort.TryParse(address, out var at) is not null) return false;
        var isOpen = false;
        try
        {
            using var connection = await OpenAsync(at, stopping);
            (isOpen, _lastGood) = (true, address);
            await UseAsync(connection, stopping);
        }
#pragma warning disable CA1031 // Whatever ends one connection, the lane must be dialed again.
        catch (Exception e)
#pragma warning restore CA1031
        {
            if (stopping.IsCancellationRequested) return true;
            var hasEnded = isOpen && e is IOException or ObjectDisposedException;
            if (hasEnded) link.News.Ended(link.Dial, address, _error, isAtOnce: !_hasLines);
            else link.News.Failed(link.Dial, address, e);
        }

        return isOpen;
    }

    private async Task<LeafConnection> OpenAsync(HostPort at, CancellationToken stopping)
    {
        using var bound = new CancellationTokenSource(OpenTimeMax, time);
        using var opening = CancellationTokenSource.CreateLinkedTokenSource(bound.Token, stopping);
        var found = await Dns.GetHostAddressesAsync(at.Host, opening.Token).WaitAsync(opening.Token);
        var connection = await ConnectAsync(found.Take(AddressesMax).Select(one => new IPEndPoint(one, at.Port)), opening.Token);
        try
        {
            var dial = link.Dial;
            await connection.OpenAsync(dial.Tls is null ? null : () => dial.TlsOf(own == LinkLane.Bulk), opening.Token);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private async Task<LeafConnection> ConnectAsync(IEnumerable<IPEndPoint> addresses, CancellationToken cancellation)
    {
        var error = SocketError.HostNotFound;
        foreach (var address in addresses)
        {
            using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(ConnectTimeMaxMs) + link.SlowerBy, time);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(bound.Token, cancellation);
            try
            {
                return await LeafConnection.ConnectAsync(address, both.Token);
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                error = (e as SocketException)?.SocketErrorCode ?? SocketError.TimedOut;
            }
        }

        throw new SocketException((int)error);
    }

    private async Task UseAsync(LeafConnection connection, CancellationToken stopping)
    {
        (_error, _hasLines) = (null, false);
        var greeting = Encoding.UTF8.GetBytes(link.Dial.Greeting(link.ServerName, own == LinkLane.Bulk));
        connection.Write([.. greeting, .. Interest("LS+ "u8, own), .. link.SharesBulk ? Interest("LS+ "u8, LinkLane.Bulk) : []]);
        lock (_watching)
        {
            _watch.Begin();
            _connection = connection;
        }

        try
        {
            await connection.ReadAsync(OnLine, stopping);
        }
        finally
        {
            _connection = null;
            Array.Clear(_isHeard);
        }
    }

    private void OnLine(ReadOnlySpan<byte> line, ReadOnlyMemory<byte> payload)
    {
        _hasLines = true;
        if (line.StartsWith("LMSG "u8))
        {
            if (!payload.IsEmpty && LaneOf(line[5..], _inboxes) is { } lane) link.Receive(lane, payload);
        }
        else if (line is [(byte)'L', (byte)'S', var sign, (byte)' ', .. var subject] && LaneOf(subject, _peerInboxes) is { } lane)
        {
            Volatile.Write(ref _isHeard[(int)lane], sign == '+');
            _hasWorked = true;
            link.News.Reached();
        }
        else if (line.StartsWith("-ERR "u8))
        {
            _error = Encoding.UTF8.GetString(line[5..Math.Min(line.Length, 200)]);
        }
    }

    private static LinkLane? LaneOf(ReadOnlySpan<byte> words, byte[][] inboxes)
    {
        var subject = words.IndexOf((byte)' ') is >= 0 and var end ? words[..end] : words;
        return subject.SequenceEqual(inboxes[0]) ? LinkLane.Control : subject.SequenceEqual(inboxes[1]) ? LinkLane.Bulk : null;
    }
}
