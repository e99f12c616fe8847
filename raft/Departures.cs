using System.Collections.Concurrent;

namespace Cheops.Raft;

/// <summary>Tells a member that is down from one that only seems so, before a change is refused for it.</summary>
/// <remarks>
/// A busy site misses heartbeats, and a restarted one is not linked with all sites at the same moment. In a rolling restart the next site
/// may have begun to drain by then. So a member that is down is asked, and is waited for while the loss of the majority is news.
/// </remarks>
internal sealed class Departures(GroupSite site)
{
    private static readonly TimeSpan AskPause = TimeSpan.FromMilliseconds(250);

    // Null for a site that is there.
    private readonly ConcurrentDictionary<string, Departure?> _left = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, long> _askedAt = new(StringComparer.Ordinal);

    private sealed record Departure(long At, bool WasAnnounced);

    /// <summary>A site came, went or was heard.</summary>
    public void Note(string other)
    {
        var peer = site.Transport.Peer(other);
        if (peer is { IsUp: true, IsDraining: false }) _left[other] = null;
        else if (_left.GetValueOrDefault(other) is null) _left[other] = new(site.Time.GetTimestamp(), peer is { IsDraining: true });
    }

    /// <summary>Asks those of a group's members that are down whether they are there.</summary>
    /// <returns>Whether one of them may still turn out to be.</returns>
    public bool AskAfter(IReadOnlyList<string> members)
    {
        var mayBeThere = false;
        foreach (var member in members)
        {
            if (site.Transport.Peer(member) is not { IsAway: true, IsBarred: false, Bars: false }) continue;
            if (!_askedAt.TryGetValue(member, out var at) || site.Time.GetElapsedTime(at) >= AskPause)
            {
                _askedAt[member] = site.Time.GetTimestamp();
                site.Transport.Probe(member);
            }

            // A site that has announced its own end is not doubted for that.
            mayBeThere |= members.Any(one => _left.GetValueOrDefault(one) is { } left && !(one == member && left.WasAnnounced)
                && site.Time.GetElapsedTime(left.At) < site.Options.DoubtTime);
        }

        return mayBeThere;
    }
}
