using System.Net.Sockets;
using System.Security.Authentication;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Tells a person why a site that the agent dials is not linked: each reason once, until the site was reached again.</summary>
/// <param name="warn">Takes the lines.</param>
internal sealed class DialNews(Action<string> warn)
{
    private const int ToldMax = 16;

    /// <summary>So many connections in a row end without a word before that is told. A cut ends one of each lane.</summary>
    private const int EndedAtOnceMin = 4;

    private readonly Lock _gate = new();
    private readonly HashSet<string> _told = new(StringComparer.Ordinal);
    private bool _wasReached;
    private int _endedAtOnce;
    private bool _isLinked;

    /// <summary>The site's agent was found there.</summary>
    public void Reached()
    {
        lock (_gate) (_wasReached, _endedAtOnce) = (true, 0);
    }

    /// <summary>Whether the link is up. A reason that was told before is news again after that.</summary>
    public void Note(bool isUp)
    {
        lock (_gate)
        {
            if (isUp && !_isLinked) _told.Clear();
            _isLinked = isUp;
        }
    }

    /// <summary>A connection could not be opened. Of a site that was reached before, the agent tells elsewhere that it is away.</summary>
    public void Failed(LeafDial dial, string address, Exception error)
    {
        var isAway = error is SocketException or OperationCanceledException || error.InnerException is SocketException;
        if (isAway && _wasReached) return;
        var cause = error is AuthenticationException ? error.GetBaseException() : error;
        Tell($"{dial.Peer.Site} ({address}): {(error is OperationCanceledException ? "timed out" : cause.Message)}");
    }

    /// <summary>A connection has ended.</summary>
    /// <param name="dial">How it was made.</param>
    /// <param name="address">Where.</param>
    /// <param name="error">The server's last complaint; null for none.</param>
    /// <param name="isAtOnce">Whether the server has said nothing after the handshake.</param>
    public void Ended(LeafDial dial, string address, string? error, bool isAtOnce)
    {
        var site = dial.Peer.Site;
        if (error?.Contains(ServerLines.Unauthorized, StringComparison.Ordinal) == true) Tell(ServerLines.RefusedBy(site, dial.Options));
        else if (error?.Contains("Stale Connection", StringComparison.Ordinal) == false) Tell($"{site} ({address}): {error}");
        else if (isAtOnce && Interlocked.Increment(ref _endedAtOnce) >= EndedAtOnceMin) Tell(ServerLines.ClosedBy(site));
    }

    private void Tell(string line)
    {
        lock (_gate)
        {
            if (_told.Count >= ToldMax || !_told.Add(line)) return;
        }

        warn(line);
    }
}
