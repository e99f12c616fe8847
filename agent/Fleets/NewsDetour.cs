using Cheops.Agent.Support;

namespace Cheops.Agent.Fleets;

/// <summary>
/// Asks authors and admins for news while only a sick neighbour leads to them. That neighbour cannot store a head, so it tells of none. It
/// still carries links.
/// </summary>
internal sealed class NewsDetour
{
    private const int PauseMinMs = 10_000;

    /// <summary>The pause grows with the mesh, so that all sites together ask an admin about ten times a second at most.</summary>
    private const int PauseForEachMemberMs = 100;

    /// <summary>Most sites that are looked at in one round.</summary>
    private const int AskedMax = 8;

    private readonly FleetParts _parts;
    private readonly FleetSite _site;
    private readonly Chore _chore;
    private (long At, int PauseMs)? _last;

    public NewsDetour(FleetParts parts, FleetSite site) =>
        (_parts, _site, _chore) = (parts, site, new(parts, "asking for news past a site with a sick disk", AskAsync));

    public Task Ended => _chore.Ended;

    public void Tick(IReadOnlyList<Neighbour> neighbours)
    {
        if (neighbours is not [.., { IsSick: true }] || _parts.Links.IsSick)
        {
            _last = null;
        }
        else if (_last is not { } last || _parts.HasPassed(last.At, last.PauseMs))
        {
            // Thousands of sites hear of the disk at the same moment.
            var pauseMs = Math.Max(PauseMinMs, PauseForEachMemberMs * _parts.Trust.Members.Count());
            if (_last is not null) _chore.Request();
            else pauseMs = (int)((ulong)_parts.Random() % (ulong)pauseMs);
            _last = (_parts.Time.GetTimestamp(), pauseMs);
        }

        _chore.Tick();
    }

    private async Task<WorkResult> AskAsync()
    {
        var neighbours = _parts.Links.Neighbours;
        var working = neighbours.Where(static one => !one.IsSick).Select(static one => one.Name).ToHashSet();
        var sources = _site.All.Select(static fleet => fleet.Head.Author).Union(_parts.Trust.Members.Where(_parts.Trust.IsAdmin))
            .Where(site => site != _parts.Site).Take(AskedMax).Except(neighbours.Select(static one => one.Name));
        foreach (var source in sources.Where(site => !_parts.Links.Between(site).Any(working.Contains)).ToList())
            await _site.News.AskAsync(source);
        return WorkResult.Done;
    }
}
