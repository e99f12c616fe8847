namespace Cheops.Agent.Mesh.Node;

/// <summary>Reports once that a neighbour is unreachable, and once that it is back.</summary>
internal sealed class Neighbours
{
    private readonly HashSet<string> _away = new(StringComparer.Ordinal);

    /// <summary>What a person should read of a site's state; null for nothing new.</summary>
    public string? Notice(SiteStatus site)
    {
        lock (_away)
        {
            return site.State switch
            {
                SiteState.Down when _away.Add(site.Name) => $"{site.Name} is away: {site.Reason}",
                SiteState.Up when _away.Remove(site.Name) =>
                    $"{site.Name} is back{(site.Through.Length > 0 ? $", through {site.Through}" : "")}",
                _ => null,
            };
        }
    }
}
