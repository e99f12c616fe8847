using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>The result of a check.</summary>
internal sealed class CheckResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public bool More { get; set; }

    [JsonRequired]
    public IEnumerable<CheckedReplicantInfo> Replicants { get; set; } = [];

    public IEnumerable<ReplicantKeyInfo>? Forgotten { get; set; }

    /// <summary>The number of checked replicants that are not listed.</summary>
    public long? Unlisted { get; set; }

    /// <summary>The number of unlisted replicants with a finding.</summary>
    public long? UnlistedWithFindings { get; set; }

    /// <summary>Why the site may have replicas that it does not know of, and so has not checked.</summary>
    public string? Incomplete { get; set; }
}

/// <summary>What a check has found of one replicant.</summary>
internal sealed class CheckedReplicantInfo
{
    public string Service { get; set; } = "";

    [JsonRequired]
    public string Path { get; set; } = "";

    [JsonRequired]
    public Dictionary<string, CheckedReplicaInfo> Sites { get; set; } = [];

    public FindingInfo? Finding { get; set; }

    /// <summary>This site's own fields: its replica cannot show what the others should have there.</summary>
    public string[]? NotCompared { get; set; }
}

/// <summary>What a check has found of one replica.</summary>
internal sealed class CheckedReplicaInfo
{
    [JsonRequired]
    public string State { get; set; } = "";

    /// <summary>What differs. Only administrators get it.</summary>
    public string? Detail { get; set; }
}

/// <summary>The name of a replicant.</summary>
internal sealed class ReplicantKeyInfo
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";
}

/// <summary>The result of repairing one replicant.</summary>
internal sealed class RepairResponse : ApiBody
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    [JsonRequired]
    public Dictionary<string, RepairedReplicaInfo> Sites { get; set; } = [];

    /// <summary>This site's own fields: its replica cannot show what the others should have there.</summary>
    public string[]? NotCompared { get; set; }
}

/// <summary>The result of repairing a site.</summary>
internal sealed class SiteRepairResponse : ApiBody
{
    public string Site { get; set; } = "";

    /// <summary>The replicants of the site that were looked at.</summary>
    [JsonRequired]
    public long Checked { get; set; }

    [JsonRequired]
    public long Repaired { get; set; }

    /// <summary>The replicants that are not as they should be. <see cref="Replicants"/> lists them first.</summary>
    [JsonRequired]
    public long Left { get; set; }

    /// <summary>Those that were wrong, or could not be compared, as far as a response holds them.</summary>
    [JsonRequired]
    public IEnumerable<MendedInfo> Replicants { get; set; } = [];

    /// <summary>Why further replicants may be wrong. Replicants that the time limit has left unchecked are counted only here.</summary>
    public string[] Problems { get; set; } = [];

    /// <summary>The fleets that the site follows, after their repair. Left out for none.</summary>
    public FleetInfo[]? Fleets { get; set; }
}

/// <summary>What has become of one replica in the repair of a site.</summary>
internal sealed class MendedInfo
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    /// <summary><c>repaired</c>, <c>incomplete</c>, <c>postponed</c> or <c>unrepaired</c>.</summary>
    public string Result { get; set; } = "";

    public string Detail { get; set; } = "";
}

/// <summary>What one replica was before a repair.</summary>
internal sealed class RepairedReplicaInfo
{
    public string Was { get; set; } = "";

    public string? Detail { get; set; }
}

/// <summary>
/// The result of adding or removing a site. With <c>deep=1</c> it has <c>more</c>, <c>added</c>, <c>notes</c> and <c>problems</c>, and
/// no <c>sites</c>.
/// </summary>
internal sealed class SiteChangeResponse : ApiBody
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    public string[]? Sites { get; set; }

    /// <summary>Left out for <c>&amp;</c> and <c>%</c>.</summary>
    public string? Operator { get; set; }

    [JsonRequired]
    public bool Moved { get; set; }

    public string? Problem { get; set; }

    public string? Note { get; set; }

    /// <summary>Whether the time ran out. Repeat the request to continue.</summary>
    public bool? More { get; set; }

    /// <summary>The paths that were added.</summary>
    public string[]? Added { get; set; }

    /// <summary>What was left out.</summary>
    public string[]? Notes { get; set; }

    public string[]? Problems { get; set; }
}

/// <summary>The result of changing a replicant's operator.</summary>
internal sealed class ModeResponse : ApiBody
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    public string Operator { get; set; } = "";

    public string[] Sites { get; set; } = [];

    [JsonRequired]
    public bool Done { get; set; }

    [JsonRequired]
    public long Parts { get; set; }

    public string? Problem { get; set; }

    /// <summary>Says that the agent may not read the replicas to compare them.</summary>
    public string? Warning { get; set; }
}

/// <summary>The new shares of a replicant.</summary>
internal sealed class DivideResponse : ApiBody
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    /// <summary>For each divided field, each site's share.</summary>
    public Dictionary<string, Dictionary<string, long>> Shares { get; set; } = [];

    public string[]? TakenOver { get; set; }
}

/// <summary>A confirmed replica.</summary>
internal sealed class ConfirmResponse : ApiBody
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    /// <summary>The site.</summary>
    public string ConfirmedAt { get; set; } = "";

    public string? Note { get; set; }
}

/// <summary>A replica whose own fields were discarded.</summary>
internal sealed class ResetResponse : ApiBody
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    /// <summary>The site.</summary>
    public string ResetAt { get; set; } = "";
}
