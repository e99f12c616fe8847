using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>The plan of a well-formed scope.</summary>
internal sealed class ExplainResponse : ApiBody
{
    public string Scope { get; set; } = "";

    public string Service { get; set; } = "";

    public string Site { get; set; } = "";

    /// <summary>Each service's location.</summary>
    public Dictionary<string, LocationInfo> Tree { get; set; } = [];

    /// <summary>Null for a scope that is refused.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public PlanInfo? Plan { get; set; }

    public RefusalInfo? Refusal { get; set; }

    /// <summary>Why the request would fail now.</summary>
    public string? Obstacle { get; set; }

    public IEnumerable<LatencyInfo> Latencies { get; set; } = [];

    public IEnumerable<SpeedInfo>? Speeds { get; set; }

    public string[] Notes { get; set; } = [];
}

/// <summary>A syntax error in a scope.</summary>
internal sealed class ScopeMistakeResponse : ApiBody
{
    public string Error { get; set; } = "";

    public string Kind { get; set; } = "";

    public long Column { get; set; }

    public string Found { get; set; } = "";

    public string Expected { get; set; } = "";
}

/// <summary>A node of a scope's tree: a site, the sites around one, or exactly one of the lists.</summary>
internal sealed class LocationInfo
{
    public string? Mode { get; set; }

    public string? Around { get; set; }

    public double? WithinMs { get; set; }

    public string? Site { get; set; }

    public IEnumerable<LocationInfo>? Fastest { get; set; }

    public IEnumerable<LocationInfo>? Each { get; set; }

    public IEnumerable<LocationInfo>? First { get; set; }

    public IEnumerable<LocationInfo>? All { get; set; }

    public IEnumerable<LocationInfo>? Spread { get; set; }

    public string? Operator { get; set; }
}

/// <summary>A node of a plan: a site, or exactly one of the lists.</summary>
internal sealed class PlanInfo
{
    public string? Site { get; set; }

    public bool? Local { get; set; }

    public IEnumerable<PlanInfo>? First { get; set; }

    public IEnumerable<PlanInfo>? All { get; set; }

    public IEnumerable<PlanInfo>? Spread { get; set; }

    public string? Operator { get; set; }

    public string? Replicant { get; set; }
}

/// <summary>Why a scope has no plan.</summary>
internal sealed class RefusalInfo
{
    public string Kind { get; set; } = "";

    public long Status { get; set; }

    public string Detail { get; set; } = "";
}

/// <summary>A round-trip time that a plan rests on.</summary>
internal sealed class LatencyInfo
{
    public string From { get; set; } = "";

    public string To { get; set; } = "";

    public double RoundTripMs { get; set; }

    public double? AgeSeconds { get; set; }

    public string State { get; set; } = "";
}

/// <summary>A site's figures in the order of <c>fastest</c>.</summary>
internal sealed class SpeedInfo
{
    public string Site { get; set; } = "";

    public bool Available { get; set; }

    public double? CountedMs { get; set; }

    public long Requests { get; set; }

    public long Failures { get; set; }

    public double? MedianMs { get; set; }

    public double? StalledMs { get; set; }

    public double? AgeSeconds { get; set; }
}
