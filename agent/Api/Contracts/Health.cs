using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>Whether the agent accepts requests.</summary>
internal sealed class ReadyResponse : ApiBody
{
    public bool Ready { get; set; }

    /// <summary>Why the agent is not ready.</summary>
    public string? Reason { get; set; }

    public string Site { get; set; } = "";

    public bool ListenersBound { get; set; }

    public bool Draining { get; set; }

    public string[] Services { get; set; } = [];
}

/// <summary>What <c>cheops status</c> shows.</summary>
internal sealed class StatusResponse : ApiBody
{
    public string Site { get; set; } = "";

    /// <summary>The time at this site.</summary>
    public DateTimeOffset Time { get; set; }

    /// <summary>The agent's version.</summary>
    public string Version { get; set; } = "";

    /// <summary>True exactly when <c>alerts</c> is empty.</summary>
    public bool Ok { get; set; }

    /// <summary>The first line of <c>cheops status</c>.</summary>
    public string Summary { get; set; } = "";

    /// <summary>The warnings about the settings that the agent read last. They do not change <c>ok</c>. Left out for none.</summary>
    public string[]? SettingWarnings { get; set; }

    /// <summary>Each site with pending operations.</summary>
    public IEnumerable<WaitingInfo> Waiting { get; set; } = [];

    /// <summary>The known causes of alerts; left out for none.</summary>
    public EventInfo[]? Events { get; set; }

    [JsonRequired]
    public IEnumerable<AlertInfo> Alerts { get; set; } = [];

    /// <summary>Left out until the periodic check has found a replicant.</summary>
    public ChecksInfo? Checks { get; set; }

    /// <summary>The changed settings that only a restart applies; left out for none.</summary>
    public string[]? RestartNeeded { get; set; }
}

/// <summary>How many replicas this site checked in its last round, and how many it could not read.</summary>
internal sealed class ChecksInfo
{
    public long Checked { get; set; }

    /// <summary>Left out during the first round.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTimeOffset RoundEndedAt { get; set; }

    /// <summary>About how long it takes until each replica is checked, by a watch, a list or a read. Left out while unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long RoundSeconds { get; set; }

    public long Unchecked { get; set; }

    /// <summary>Why replicas are unchecked, or what to do about it.</summary>
    public string? Advice { get; set; }
}

/// <summary>The unfinished operations of one site.</summary>
internal sealed class WaitingInfo
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public long Operations { get; set; }

    public double OldestSeconds { get; set; }

    public string Command { get; set; } = "";
}

/// <summary>An alert that holds.</summary>
internal sealed class AlertInfo
{
    /// <summary><c>cheops explain NAME</c> describes the alert.</summary>
    public string Name { get; set; } = "";

    /// <summary><c>critical</c> or <c>warning</c>.</summary>
    public string Severity { get; set; } = "";

    public string Topic { get; set; } = "";

    /// <summary>The site that the alert is about, if any.</summary>
    public string? Peer { get; set; }

    public string Summary { get; set; } = "";

    public string Advice { get; set; } = "";

    public string[] Commands { get; set; } = [];

    /// <summary>The name of the event that the alert follows from, and whose advice it has. Left out for none.</summary>
    public string? Event { get; set; }
}

/// <summary>Something that has happened to a site. <c>cheops status</c> shows it in the place of its alerts.</summary>
internal sealed class EventInfo
{
    /// <summary><c>snapshot</c>, <c>replaced</c>, <c>removed</c>, <c>restricted</c>, <c>disk-full</c> or <c>wrong-clock</c>.</summary>
    public string Name { get; set; } = "";

    /// <summary>That of its worst alert.</summary>
    public string Severity { get; set; } = "";

    /// <summary>The site that it has happened to.</summary>
    public string Peer { get; set; } = "";

    public string Summary { get; set; } = "";

    public string Advice { get; set; } = "";

    public string[] Commands { get; set; } = [];

    /// <summary>The names of the alerts that follow from it.</summary>
    public string[] Alerts { get; set; } = [];
}

/// <summary>The open incidents.</summary>
internal sealed class IncidentsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public IEnumerable<IncidentInfo> Incidents { get; set; } = [];
}

/// <summary>An open incident.</summary>
internal sealed class IncidentInfo
{
    public string Id { get; set; } = "";

    [JsonRequired]
    public DateTimeOffset At { get; set; }

    public string Summary { get; set; } = "";
}

/// <summary>The ids of the dismissed incidents.</summary>
internal sealed class IncidentsEndedResponse : ApiBody
{
    public string[] Ended { get; set; } = [];
}
