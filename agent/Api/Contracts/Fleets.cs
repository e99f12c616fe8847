using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary><c>GET /fleets</c>.</summary>
internal sealed class FleetsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public FleetInfo[] Fleets { get; set; } = [];
}

/// <summary>A fleet, in the list and as the response of <c>/fleets/NAME</c> and its <c>/proceed</c>.</summary>
internal sealed class FleetInfo : ApiBody
{
    public const string IsStable = "stable", Writing = "writing", Rolling = "rolling out";
    public const string Halted = "halted", Held = "held", Still = "standing still", Unknown = "unknown";

    [JsonRequired]
    public string Name { get; set; } = "";

    public string Service { get; set; } = "";

    public string Labels { get; set; } = "";

    public string Author { get; set; } = "";

    /// <summary>The number of the newest edition; 0 for none.</summary>
    public long Edition { get; set; }

    /// <summary>That of the stable one.</summary>
    public long Stable { get; set; }

    [JsonRequired]
    public string State { get; set; } = "";

    /// <summary>Why it does not go on, and what to do; empty when it does.</summary>
    public string Reason { get; set; } = "";

    /// <summary>The conflicts that this site keeps of it.</summary>
    public long Conflicts { get; set; }

    /// <summary>Null at a site that neither matches nor is the author.</summary>
    public FleetSiteInfo? Here { get; set; }

    /// <summary>Null unless the author has told them.</summary>
    public WaveInfo[]? Waves { get; set; }

    /// <summary>Some sites that are not ready, worst first.</summary>
    public FleetSiteInfo[]? Sites { get; set; }
}

/// <summary>The sites of one wave, counted by their reports on the newest edition.</summary>
internal sealed class WaveInfo
{
    /// <summary>1 to 9, or <c>last</c>.</summary>
    public string Wave { get; set; } = "";

    public string State { get; set; } = "";

    public long Sites { get; set; }

    public long Ready { get; set; }

    public long Working { get; set; }

    public long Failed { get; set; }

    public long Differs { get; set; }

    public long NotHeard { get; set; }
}

/// <summary>How far one site is with a fleet.</summary>
internal sealed class FleetSiteInfo
{
    public string Site { get; set; } = "";

    public string State { get; set; } = "";

    /// <summary>Of this site: the edition that it has begun last.</summary>
    public long? Edition { get; set; }

    public string Detail { get; set; } = "";
}

/// <summary><c>POST /fleets/NAME/take</c>.</summary>
internal sealed class FleetTakenResponse : ApiBody
{
    [JsonRequired]
    public FleetInfo Fleet { get; set; } = new();

    /// <summary>Empty when this site was the author already.</summary>
    public string FormerAuthor { get; set; } = "";

    /// <summary>The newest edition of the former author, if no site has served it; else 0.</summary>
    public long Unavailable { get; set; }

    /// <summary>The matching sites that do not honour this one, and so will not follow.</summary>
    public string[] NotHonouredBy { get; set; } = [];
}

/// <summary><c>POST /labels</c>.</summary>
internal sealed class LabelsResponse : ApiBody
{
    /// <summary>The labels that each of the sites has now.</summary>
    [JsonRequired]
    public Dictionary<string, string> Sites { get; set; } = [];

    /// <summary>The sites that do not honour this one, and so keep the former labels.</summary>
    public string[] NotHonouredBy { get; set; } = [];
}
