using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary><c>GET /sites</c>.</summary>
internal sealed class SitesResponse : ApiBody
{
    public string Site { get; set; } = "";

    public DateTimeOffset Time { get; set; }

    [JsonRequired]
    public IEnumerable<SiteInfo> Sites { get; set; } = [];
}

/// <summary>One site, every figure with its age. The entry of this site has none of the members about a link.</summary>
internal sealed class SiteInfo
{
    [JsonRequired]
    public string Name { get; set; } = "";

    [JsonRequired]
    public bool Self { get; set; }

    [JsonRequired]
    public string State { get; set; } = "";

    public bool? Proven { get; set; }

    public string? InvitedBy { get; set; }

    /// <summary><c>KEY=VALUE,…</c>; null for none.</summary>
    public string? Labels { get; set; }

    /// <summary>False where the site does not honour this one's invitations and removals; never true.</summary>
    public bool? HonoursThisSite { get; set; }

    public string? Through { get; set; }

    public string? Reason { get; set; }

    public SecondsAgo? HeardSecondsAgo { get; set; }

    public double? RoundTripMs { get; set; }

    public SecondsAgo? RoundTripSecondsAgo { get; set; }

    public long? SentBytes { get; set; }

    public long? ReceivedBytes { get; set; }

    public long? Drops { get; set; }

    public double? ClockOffsetSeconds { get; set; }

    /// <summary>The site's own links, as it last reported them.</summary>
    public Dictionary<string, double>? RoundTripsMs { get; set; }

    public string[]? Unreachable { get; set; }

    /// <summary>Each service's version; empty where it is not known.</summary>
    [JsonRequired]
    public Dictionary<string, string> Services { get; set; } = [];

    /// <summary>The reason for each service that does not respond.</summary>
    public Dictionary<string, string>? NotAnswering { get; set; }

    public Dictionary<string, string>? Allows { get; set; }

    public Dictionary<string, string>? AllowedHere { get; set; }

    public string? AgentVersion { get; set; }
}

/// <summary><c>POST /ping</c>.</summary>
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

    public PingFailureInfo? Failed { get; set; }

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
