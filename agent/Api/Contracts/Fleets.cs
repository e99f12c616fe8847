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
    public const string Paused = "paused", Scheduled = "awaiting window", Deleting = "deleting", Deleted = "deleted";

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
    /// <c>stable</c>, <c>writing</c>, <c>rolling out</c>, <c>halted</c>, <c>held</c>, <c>paused</c>, <c>awaiting window</c>,
    /// <c>standing still</c>, <c>deleting</c>, <c>deleted</c> or <c>unknown</c>.
    /// </summary>
    [JsonRequired]
    public string State { get; set; } = "";

    /// <summary>Why the roll-out does not continue, and what to do. While it continues, empty unless later writes wait.</summary>
    public string Reason { get; set; } = "";

    /// <summary>The number of the fleet's conflicts at this site.</summary>
    public long Conflicts { get; set; }

    /// <summary>This site's state. Left out at a site that neither matches nor is the author.</summary>
    public FleetSiteInfo? Here { get; set; }

    /// <summary>Only the author knows the waves.</summary>
    public WaveInfo[]? Waves { get; set; }

    /// <summary>Up to 20 sites that are not ready, worst first. Only the author knows them.</summary>
    public FleetSiteInfo[]? Sites { get; set; }

    /// <summary>The number of matching sites, with the author if it matches. Only the author knows it.</summary>
    public long? SiteCount { get; set; }

    /// <summary>What is left of the open wave's soak, while it soaks.</summary>
    public long? SoakSeconds { get; set; }

    public FleetSettingsInfo? Settings { get; set; }

    /// <summary>The number of overrides in the newest edition.</summary>
    public long Overrides { get; set; }

    /// <summary>The sync hooks that the newest edition keeps after their deletion.</summary>
    public string[] Hooks { get; set; } = [];

    /// <summary>The newest edition, the stable one, and those that sites have. Only the author knows them.</summary>
    public EditionInfo[]? Editions { get; set; }
}

/// <summary>A fleet's settings, as <c>cheops fleets set</c> takes them.</summary>
internal sealed class FleetSettingsInfo
{
    public string Soak { get; set; } = "";

    public string AtOnce { get; set; } = "";

    public string Window { get; set; } = "";

    public bool Paused { get; set; }
}

/// <summary>An edition, and the sites that have reported it last.</summary>
internal sealed class EditionInfo
{
    /// <summary>0 stands for the sites without an edition.</summary>
    public long Edition { get; set; }

    /// <summary><c>newest</c>, <c>stable</c>, <c>was stable</c>, <c>replaced</c>, <c>earlier</c> or <c>none</c>.</summary>
    public string State { get; set; } = "";

    /// <summary>When it was signed. For no edition, the beginning of 1970.</summary>
    public DateTimeOffset Time { get; set; }

    /// <summary>Who has written it. Only administrators get it.</summary>
    public string Users { get; set; } = "";

    /// <summary>The charts that were changed last, with their versions.</summary>
    public string Charts { get; set; } = "";

    public long Changes { get; set; }

    public long Sites { get; set; }

    /// <summary>How many of the sites are down.</summary>
    public long Down { get; set; }

    /// <summary>The first five of the sites.</summary>
    public string[] Names { get; set; } = [];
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

    /// <summary>How many of those not heard are down. The others wait.</summary>
    public long Down { get; set; }
}

/// <summary>How far one site is with a fleet.</summary>
internal sealed class FleetSiteInfo
{
    public const string Pinned = "pin", OutsideWindow = "window";

    public string Site { get; set; } = "";

    public string State { get; set; } = "";

    /// <summary>The edition that it began last; 0 for none.</summary>
    public long? Edition { get; set; }

    /// <summary>Whether neither the author nor its neighbours hear the site.</summary>
    public bool? Down { get; set; }

    /// <summary>What keeps it from the newest edition: <c>wave</c>, <c>turn</c>, <c>window</c> or <c>pin</c>.</summary>
    public string? Waits { get; set; }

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
