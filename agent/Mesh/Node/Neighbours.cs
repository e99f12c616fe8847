namespace Cheops.Agent.Mesh.Node;

/// <summary>Reports once that a neighbour is down, and once that it is up again.</summary>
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
                SiteState.Down when _away.Add(site.Name) => $"{site.Name} is down: {site.Reason}",
                SiteState.Up when _away.Remove(site.Name) =>
                    $"{site.Name} is up again{(site.Through.Length > 0 ? $", through {site.Through}" : "")}",
                _ => null,
            };
        }
    }
}
