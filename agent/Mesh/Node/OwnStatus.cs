using System.Collections.Immutable;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Mesh.Node;

/// <summary>What a site says of itself: to other sites in heartbeats, and in its own list of sites.</summary>
internal sealed class OwnStatus(MeshOptions options)
{
    private volatile SiteData _data = new(options.Incarnation, "");
    private volatile ImmutableDictionary<string, string> _services = options.Services;
    private volatile ImmutableDictionary<string, string> _troubles = ImmutableDictionary<string, string>.Empty;
    private volatile DiskState _disk;
    private volatile string _failing = "";
    private volatile bool _isDraining, _tellsUnlinked, _hasSlowDisk;

    private sealed record SiteData(string Incarnation, string SealingKey);

    public bool IsDraining => _isDraining;

    public void Drain() => _isDraining = true;

    /// <inheritdoc cref="IMesh.TellUnlinked"/>
    public void TellUnlinked() => _tellsUnlinked = true;

    public void SetData(string incarnation, string sealingKey) => _data = new(incarnation, sealingKey);

    public void SetServices(ImmutableDictionary<string, string> services) => _services = services;

    public void SetTroubles(ImmutableDictionary<string, string> troubles) => _troubles = troubles;

    /// <returns>Whether that is news.</returns>
    public bool SetFailing(string services) => Interlocked.Exchange(ref _failing, services) != services;

    public void SetDisk(DiskState disk) => _disk = disk;

    public void SetSlowDisk(bool isSlow) => _hasSlowDisk = isSlow;

    /// <summary>The status for a heartbeat.</summary>
    /// <param name="sites">All sites, as this one knows them.</param>
    /// <param name="links">How many standing links it has.</param>
    public HeartbeatStatus ToHeartbeat(ImmutableArray<SiteStatus> sites, int links)
    {
        var (data, peers) = (_data, sites.Where(static site => site is { IsSelf: false, IsOccasional: false }));
        ImmutableArray<string> unlinked =
            [.. peers.Where(static site => site.State == SiteState.Down || site.Through.Length > 0).Select(NameOf)];
        return new()
        {
            Draining = _isDraining,
            AgentVersion = options.AgentVersion,
            Incarnation = data.Incarnation,
            SealingKey = data.SealingKey,
            EntriesRead = GroupEntry.Newest,
            Relays = options.Relay is not null,
            RestMs = BeatSchedule.RestOf(links) * Bounds.LinkTickMs,
            HeartbeatMs = (int)options.Heartbeat.TotalMilliseconds,
            HeartbeatMaxMs = (int)options.HeartbeatMax.TotalMilliseconds,
            Away = unlinked,
            Unlinked = _tellsUnlinked ? [.. unlinked.Union(peers.Where(static site => site.Disk != DiskState.Working).Select(NameOf))] : [],
            Disk = _disk,
            HasSlowDisk = _hasSlowDisk,
            Services = _services,
            Troubles = _troubles,
            Failing = _failing,
            RoundTrips = peers.Where(static site => site.RoundTrip is not null)
                .ToImmutableDictionary(static site => site.Name, static site => (long)site.RoundTrip!.Value.TotalMicroseconds),
        };
    }

    private static string NameOf(SiteStatus site) => site.Name;

    /// <summary>This site's entry in its list of sites.</summary>
    /// <param name="twin">What a person should know of another agent with this site's name; null for none.</param>
    /// <param name="now">The time of day.</param>
    public SiteStatus ToSite(string? twin, DateTimeOffset now) => new()
    {
        Name = options.Site,
        IsSelf = true,
        State = _isDraining ? SiteState.Draining : SiteState.Up,
        Reason = twin ?? "",
        IsDuplicated = twin is not null,
        HeardAt = now,
        RoundTrip = TimeSpan.Zero,
        RoundTripAt = now,
        Disk = _disk,
        HasSlowDisk = _hasSlowDisk,
        Services = _services,
        Troubles = _troubles,
        Failing = _failing,
        WithoutInstance = options.WithoutInstance,
        AgentVersion = options.AgentVersion,
        Incarnation = _data.Incarnation,
        SealingKey = _data.SealingKey,
        EntryVersion = GroupEntry.Newest,
    };
}
