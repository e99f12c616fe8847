namespace Cheops.Agent.Fleets;

/// <summary>What one agent asks of another about fleets. The names are the paths of the service.</summary>
internal enum FleetCall
{
    /// <summary>The heads that the caller lacks, and the digests of the labels.</summary>
    News,

    /// <summary>The labels that the caller lacks.</summary>
    Labels,

    /// <summary>Objects of editions, by their hashes.</summary>
    Objects,

    /// <summary>Reports, for the author or a neighbour of it.</summary>
    Reports,

    /// <summary>The sites of a wave that a neighbour of the author hears.</summary>
    Awake,

    /// <summary>The author's view of the waves.</summary>
    Status,

    /// <summary>The author is to write what a conflict holds.</summary>
    Restore,

    /// <summary>A person's repair of the called site.</summary>
    Repair,

    /// <summary>How far the called site is, with its service's text.</summary>
    Here,

    /// <summary>The notes of the editions that an admin site lacks.</summary>
    History,

    /// <summary>A person's command at another admin site, which the author carries out.</summary>
    Command,
}

/// <summary>A site with a standing link that is up.</summary>
/// <param name="Name">The site.</param>
/// <param name="Digest">The digest of its heads and labels; 0 for none.</param>
internal sealed record Neighbour(string Name, long Digest)
{
    /// <summary>Whether its disk takes no write. It then gets no news, but may serve what it has, and pass reports on.</summary>
    public bool IsSick { get; init; }
}

/// <summary>The links, as fleets use them.</summary>
internal interface IFleetLinks
{
    /// <summary>The neighbours whose agents know fleets: nearest first, and the sick ones last.</summary>
    IReadOnlyList<Neighbour> Neighbours { get; }

    /// <summary>Whether this site's own line is metered.</summary>
    bool IsMetered { get; }

    /// <summary>Whether this site's own disk takes no write.</summary>
    bool IsSick { get; }

    /// <summary>The neighbours that have said that they are linked with a site. The hint may be outdated.</summary>
    IEnumerable<string> Between(string site);

    /// <summary>Whether a site is known not to offer a service. This site lacks only what its settings give no instance.</summary>
    bool Lacks(string site, string service) => false;

    /// <summary>Whether a site is known to have an agent up to 0.3.0, which knows neither overrides nor settings.</summary>
    bool IsEarlier(string site) => false;

    void Announce(long digest);

    /// <summary>Calls a site. One that is no neighbour gets a link on demand.</summary>
    /// <returns>Null when it does not respond, or refuses the call.</returns>
    Task<ReadOnlyMemory<byte>?> CallAsync(string site, FleetCall call, ReadOnlyMemory<byte> request);
}
