using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>The fleets that this site knows.</summary>
internal sealed class FleetsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public FleetInfo[] Fleets { get; set; } = [];
}

/// <summary>A fleet.</summary>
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

    /// <summary>The number of the stable edition.</summary>
    public long Stable { get; set; }

    /// <summary>
    /// <c>stable</c>, <c>writing</c>, <c>rolling out</c>, <c>halted</c>, <c>held</c>, <c>standing still</c> or <c>unknown</c>.
    /// </summary>
    [JsonRequired]
    public string State { get; set; } = "";

    /// <summary>Why the roll-out does not continue, and what to do. Empty while it continues.</summary>
    public string Reason { get; set; } = "";

    /// <summary>The number of the fleet's conflicts at this site.</summary>
    public long Conflicts { get; set; }

    /// <summary>This site's state. Left out at a site that neither matches nor is the author.</summary>
    public FleetSiteInfo? Here { get; set; }

    /// <summary>Only the author knows the waves.</summary>
    public WaveInfo[]? Waves { get; set; }

    /// <summary>Up to 20 sites that are not ready, worst first. Only the author knows them.</summary>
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

    /// <summary>Only for this site: the edition that it began last.</summary>
    public long? Edition { get; set; }

    /// <summary>The reason for the state. Only administrators get it.</summary>
    public string Detail { get; set; } = "";
}

/// <summary>A fleet whose author this site has become.</summary>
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

/// <summary>The result of labelling sites.</summary>
internal sealed class LabelsResponse : ApiBody
{
    /// <summary>The labels that each of the sites has now.</summary>
    [JsonRequired]
    public Dictionary<string, string> Sites { get; set; } = [];

    /// <summary>The sites that do not honour this one, and so keep the former labels.</summary>
    public string[] NotHonouredBy { get; set; } = [];
}
