using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>How a nats-server pings. It ends a connection, and dials anew, when one more ping would be unanswered.</summary>
/// <param name="Seconds">Between two pings.</param>
/// <param name="Unanswered">How many may be unanswered.</param>
internal sealed record Pings(int Seconds, int Unanswered)
{
    /// <summary>Least seconds between two pings of nats-server.</summary>
    private const int NatsPingMinS = 5;

    /// <summary>Most seconds between them on metered links: routers forget connections that are silent for long.</summary>
    private const int NatsPingMaxS = 120;

    /// <summary>For links whose heartbeats come this rarely at rest.</summary>
    public static Pings Of(MeshOptions options, TimeSpan heartbeat, bool isSlow = false)
    {
        var seconds = PeriodOf(options, heartbeat);
        var patienceS = (isSlow ? Bounds.NatsPatienceS : NatsPingMinS) + (Timeouts.LinkSlackMs / 1000);
        return new Pings(seconds, (patienceS + seconds - 1) / seconds);
    }

    /// <summary>The seconds between two pings of such links.</summary>
    public static int PeriodOf(MeshOptions options, TimeSpan heartbeat)
    {
        // As with heartbeats at rest, more links must not make more pings.
        var least = Math.Max(NatsPingMinS, options.IsOfMembers ? 2 * (options.Peers.Length / Bounds.HeartbeatsAtRestMax) : 0);

        // The pings of two lanes cost more than the heartbeats do.
        return Math.Max(least, Math.Min((int)heartbeat.TotalSeconds * 4 / 3, NatsPingMaxS));
    }
}

/// <summary>
/// Fits the pings of one nats-server to its links. The server has one period for all connections, pings those that it dials whether they
/// are used or not, and ends no single one on request. So the rarest heartbeat sets the period, and the slowest line the patience.
/// </summary>
/// <remarks>
/// <c>nats-server</c> uses no TCP keep-alive. A link that it dials may stay down for 2 s and eight round trips. The server is then
/// restarted if its pings are rare and none of its links is up. Else it gets the default period for one round of pings.
/// </remarks>
internal sealed class PingPace
{
    /// <summary>Seconds for which a link is down before the agent has nats-server dial it anew.</summary>
    private const int NatsRedialAfterS = 2;

    /// <summary>The round trip from which on a line is slow.</summary>
    private const int SlowLineMs = 400;

    /// <summary>For how long it counts as slow afterwards.</summary>
    private const int SlowLineKeptMs = 3_600_000;

    // Longer than a stall shows in a link's delay, and than its second lane takes to connect: old servers suffer from a reload then.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(3);

    private readonly HashSet<string> _up = new(StringComparer.Ordinal);
    private readonly HashSet<string> _lost = new(StringComparer.Ordinal);
    private TimeSpan _lostAt;
    private TimeSpan _slowUntil;
    private TimeSpan _fastAt;
    private TimeSpan _cameUpAt;

    /// <summary>Returns the pings that the server should have now; null while they are not to change. Called every second.</summary>
    /// <param name="options">What the server is configured for.</param>
    /// <param name="links">The direct links of this site.</param>
    /// <param name="now">The time since some moment that stays the same.</param>
    /// <param name="restarts">Whether the server is to be started again, so that it dials anew at once: no link would suffer.</param>
    public Pings? Next(MeshOptions options, IEnumerable<SiteStatus> links, TimeSpan now, out bool restarts)
    {
        var peers = options.Peers.ToDictionary(static peer => peer.Site, StringComparer.Ordinal);
        _up.RemoveWhere(site => !peers.ContainsKey(site));
        _lost.RemoveWhere(site => !peers.ContainsKey(site));
        var (heartbeat, isFast) = (options.Heartbeat, true);
        foreach (var link in links)
        {
            if (!peers.TryGetValue(link.Name, out var peer)) continue;
            if (link.Heartbeat > heartbeat) heartbeat = link.Heartbeat;
            Note(link, NatsConfiguration.IsRemote(options, peer), now);
            isFast &= !_up.Contains(link.Name) || link.Delay.TotalMilliseconds < SlowLineMs;
        }

        if (isFast) _fastAt = now;
        else if (now - _fastAt >= Settling) _slowUntil = now + TimeSpan.FromMilliseconds(SlowLineKeptMs);
        var isSlow = now < _slowUntil;
        var (rare, quick) = (Pings.Of(options, heartbeat, isSlow), Pings.Of(options, TimeSpan.Zero, isSlow && _up.Count > 0));

        // A new period counts from each connection's next ping on. After that, the server has given up a connection that is dead.
        var lostForS = (now - _lostAt).TotalSeconds;
        if (lostForS > rare.Seconds + (quick.Seconds * (quick.Unanswered + 1))) _lost.Clear();
        var isStuck = _lost.Count > 0 && lostForS >= NatsRedialAfterS;
        restarts = isStuck && _up.Count == 0 && rare.Seconds > quick.Seconds;
        if (restarts) _lost.Clear();
        if (now - _cameUpAt < Settling) return null;
        return isStuck && !restarts ? quick : rare;
    }

    private void Note(SiteStatus link, bool isDialed, TimeSpan now)
    {
        if (link.State is SiteState.Up or SiteState.Draining)
        {
            if (_up.Add(link.Name)) _cameUpAt = now;
            _lost.Remove(link.Name);
        }
        else if (_up.Remove(link.Name) && isDialed && link.IsSilent)
        {
            _lost.Add(link.Name);

            // TCP may yet get through a full queue, which no new connection would.
            _lostAt = now + (2 * Bounds.LinkSilenceRoundTrips * link.Delay);
        }
    }
}
