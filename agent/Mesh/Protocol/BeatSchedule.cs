using Cheops.Proto;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// When the heartbeats of one link are due, counted in ticks of <see cref="Bounds.LinkTickMs"/>: from a chance beginning on every
/// <see cref="Bounds.HeartbeatMs"/>, so that many sites that started together do not beat together. While nothing needs the link they may
/// be rarer, but never rarer than each of the last ones has told: so the peer knows, though some of them are lost.
/// </summary>
/// <param name="chance">A number from the first up to, and without, the second one.</param>
internal sealed class BeatSchedule(Func<int, int, int> chance)
{
    /// <summary>Ticks between two heartbeats of a link that is in use.</summary>
    public const int Least = Bounds.HeartbeatMs / Bounds.LinkTickMs;

    private readonly int[] _told = [Least, Least, Least];
    private int _sent;
    private int _every = Least;
    private int _due = chance(1, Least + 1);
    private int _since;
    private bool _hasJoined;

    /// <summary>Most ticks that lately were to be between two heartbeats.</summary>
    public int Longest => _told.Max();

    /// <summary>
    /// How rare the heartbeats of a site are on links that nothing needs: so that there are few, however many links it has.
    /// </summary>
    /// <param name="links">How many it has.</param>
    public static int RestOf(int links) => links <= Bounds.HeartbeatsAtRestMax ? Least : (links * Least / Bounds.HeartbeatsAtRestMax) + 1;

    /// <summary>Counts a tick.</summary>
    /// <param name="most">Most ticks between two heartbeats now; what the last ones have told bounds it, too.</param>
    /// <returns>Whether a heartbeat is due.</returns>
    public bool Tick(int most)
    {
        // Links that were in use together do not beat together afterwards.
        var every = Math.Clamp(most, Least, _told.Min());
        if (every > Least && _every == Least) _due = chance(Least, every + 1);
        _every = every;
        if (++_since < Math.Min(_due, every) + (_hasJoined ? 1 : 0)) return false;
        (_since, _hasJoined) = (0, false);
        _due = every == Least ? Least : chance(every - 1, every + 1);
        return true;
    }

    /// <summary>
    /// Whether the next heartbeat goes now, as the answer to one of a peer that beats as often. It then carries TCP's acknowledgement,
    /// which saves one packet of four. The one after it waits a tick longer, for the peer's next one.
    /// </summary>
    /// <param name="peerEvery">Ticks between the peer's heartbeats.</param>
    public bool JoinsIn(int peerEvery)
    {
        if (peerEvery != _every || (_hasJoined && _since * 2 < _every)) return false;
        (_since, _due, _hasJoined) = (0, _every, true);
        return true;
    }

    /// <summary>A heartbeat goes, in turn or not, and tells how rare they may be.</summary>
    public void Sent(int rest)
    {
        _told[_sent++ % _told.Length] = Math.Max(Least, rest);
        if (rest > Least) _since = 0;
    }
}
