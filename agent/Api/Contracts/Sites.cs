using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>The sites that this site knows.</summary>
internal sealed class SitesResponse : ApiBody
{
    public string Site { get; set; } = "";

    public DateTimeOffset Time { get; set; }

    [JsonRequired]
    public IEnumerable<SiteInfo> Sites { get; set; } = [];
}

/// <summary>One site. This site itself has none of the members about a link.</summary>
internal sealed class SiteInfo
{
    [JsonRequired]
    public string Name { get; set; } = "";

    [JsonRequired]
    public bool Self { get; set; }

    /// <summary>
    /// <c>up</c>, <c>idle</c> or <c>draining</c>. A site that is down has <c>down</c>, <c>silent</c>, <c>unknown</c> or
    /// <c>incompatible</c>.
    /// </summary>
    [JsonRequired]
    public string State { get; set; } = "";

    public bool? Proven { get; set; }

    public string? InvitedBy { get; set; }

    /// <summary><c>KEY=VALUE,…</c>. Left out for none.</summary>
    public string? Labels { get; set; }

    /// <summary>False where the site does not honour this one's invitations and removals; never true.</summary>
    public bool? HonoursThisSite { get; set; }

    /// <summary>The site that relays the link.</summary>
    public string? Through { get; set; }

    /// <summary>Why the site is not up.</summary>
    public string? Reason { get; set; }

    /// <summary>The age of the last heartbeat. Null for never.</summary>
    public SecondsAgo? HeardSecondsAgo { get; set; }

    /// <summary>The link's round-trip time.</summary>
    public double? RoundTripMs { get; set; }

    public SecondsAgo? RoundTripSecondsAgo { get; set; }

    /// <summary>The bytes sent on the link.</summary>
    public long? SentBytes { get; set; }

    /// <summary>The bytes received on the link.</summary>
    public long? ReceivedBytes { get; set; }

    /// <summary>How often the link was lost.</summary>
    public long? Drops { get; set; }

    /// <summary>How far that site's clock is ahead, if known.</summary>
    public double? ClockOffsetSeconds { get; set; }

    /// <summary>The site's own links, as it last reported them.</summary>
    public Dictionary<string, double>? RoundTripsMs { get; set; }

    /// <summary>The sites with which that site has no direct link.</summary>
    public string[]? Unreachable { get; set; }

    /// <summary>Each service's version; empty where it is not known.</summary>
    [JsonRequired]
    public Dictionary<string, string> Services { get; set; } = [];

    /// <summary><c>full</c>, <c>stalled</c> or <c>failed</c>. Left out while its disk works.</summary>
    public string? Disk { get; set; }

    /// <summary>The reason for each service that does not respond.</summary>
    public Dictionary<string, string>? NotAnswering { get; set; }

    /// <summary>The services for which this site has listeners and no instance. Left out for other sites.</summary>
    public string[]? WithoutInstance { get; set; }

    /// <summary>What that site allows this one, by service and <c>*</c>.</summary>
    public Dictionary<string, string>? Allows { get; set; }

    /// <summary>What this site allows that one, by service and <c>*</c>.</summary>
    public Dictionary<string, string>? AllowedHere { get; set; }

    public string? AgentVersion { get; set; }
}

/// <summary>The route to a site, and its speed.</summary>
internal sealed class PingResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public bool Ok { get; set; }

    public string Way { get; set; } = "";

    public string? Through { get; set; }

    public double? RoundTripMs { get; set; }

    public RateInfo? Sending { get; set; }

    public RateInfo? Receiving { get; set; }

    public long Bytes { get; set; }

    public string? Note { get; set; }

    /// <summary>Why the site is down.</summary>
    public PingFailureInfo? Failed { get; set; }

    /// <summary>Why the link is relayed.</summary>
    public PingFailureInfo? NotDirect { get; set; }
}

/// <summary>A link's rate in one direction.</summary>
internal sealed class RateInfo
{
    [JsonRequired]
    public long BitsPerSecond { get; set; }

    [JsonRequired]
    public bool AtLeast { get; set; }
}

/// <summary>The step at which a link fails.</summary>
internal sealed class PingFailureInfo
{
    [JsonRequired]
    public string Step { get; set; } = "";

    [JsonRequired]
    public string Detail { get; set; } = "";
}
