using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary><c>GET /readyz</c>.</summary>
internal sealed class ReadyResponse : ApiBody
{
    public bool Ready { get; set; }

    public string? Reason { get; set; }

    public string Site { get; set; } = "";

    public bool ListenersBound { get; set; }

    public bool Draining { get; set; }

    public string[] Services { get; set; } = [];
}

/// <summary><c>GET /status</c>.</summary>
internal sealed class StatusResponse : ApiBody
{
    public string Site { get; set; } = "";

    public DateTimeOffset Time { get; set; }

    public string Version { get; set; } = "";

    public bool Ok { get; set; }

    public string Summary { get; set; } = "";

    /// <summary>What the agent has warned of when it last read its settings. Left out when there is nothing.</summary>
    public string[]? SettingWarnings { get; set; }

    public IEnumerable<WaitingInfo> Waiting { get; set; } = [];

    [JsonRequired]
    public IEnumerable<AlertInfo> Alerts { get; set; } = [];

    /// <summary>Left out until the sweep has had a replicant.</summary>
    public ChecksInfo? Checks { get; set; }

    /// <summary>The changed settings that only a restart applies; left out for none.</summary>
    public string[]? RestartNeeded { get; set; }
}

/// <summary>What this site's sweep has looked at, and what it could not.</summary>
internal sealed class ChecksInfo
{
    public long Checked { get; set; }

    /// <summary>The default during the first round.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTimeOffset RoundEndedAt { get; set; }

    public long Unchecked { get; set; }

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
    public string Name { get; set; } = "";

    public string Severity { get; set; } = "";

    public string Topic { get; set; } = "";

    /// <summary>The other site that it is about.</summary>
    public string? Peer { get; set; }

    public string Summary { get; set; } = "";

    public string Advice { get; set; } = "";

    public string[] Commands { get; set; } = [];
}

/// <summary><c>GET /incidents</c>.</summary>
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

/// <summary><c>POST /incidents/ID/dismiss</c>.</summary>
internal sealed class IncidentsEndedResponse : ApiBody
{
    public string[] Ended { get; set; } = [];
}
