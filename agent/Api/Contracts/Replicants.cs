using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary><c>GET /replicants</c>.</summary>
internal sealed class ReplicantsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public bool More { get; set; }

    [JsonRequired]
    public IEnumerable<ReplicantInfo> Replicants { get; set; } = [];
}

/// <summary>A replicant, as lists have it. It is the base of <see cref="ReplicantResponse"/>.</summary>
internal class ReplicantInfo : ApiBody
{
    [JsonRequired]
    public string Service { get; set; } = "";

    public string Resource { get; set; } = "";

    [JsonRequired]
    public string Path { get; set; } = "";

    public string MetaId { get; set; } = "";

    public string Operator { get; set; } = "";

    [JsonRequired]
    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>For each divided field, each site's share.</summary>
    public Dictionary<string, Dictionary<string, long>>? Shares { get; set; }

    public string[]? TakenOver { get; set; }

    [JsonRequired]
    public Dictionary<string, ReplicaInfo> Replicas { get; set; } = [];

    public string[]? MovingTo { get; set; }

    public string[]? Rivals { get; set; }

    public FindingInfo? Finding { get; set; }
}

/// <summary>A verdict that replicas differ in their existence, or in what users have written.</summary>
internal sealed class FindingInfo
{
    /// <summary>The rest of a sentence that begins with the replicant's path.</summary>
    public string Summary { get; set; } = "";

    /// <summary>The wrong sites; empty when they are not known.</summary>
    public string[] Wrong { get; set; } = [];

    public string? Fields { get; set; }

    /// <summary>The site at which a client's write has made the difference.</summary>
    public string? ChangedAt { get; set; }

    public DateTimeOffset Since { get; set; }

    /// <summary>For one replicant by itself: each field that differs, with each site's value as JSON text, or empty for none.</summary>
    public Dictionary<string, Dictionary<string, string>>? Values { get; set; }
}

/// <summary><c>GET /replicants/PATH</c>. The orders put the inherited members after the site, and before the others.</summary>
internal sealed class ReplicantResponse : ReplicantInfo
{
    [JsonPropertyOrder(-1)]
    public string Site { get; set; } = "";

    [JsonPropertyOrder(1)]
    public string Group { get; set; } = "";

    [JsonPropertyOrder(1), JsonRequired]
    public IEnumerable<NeedInfo> Needs { get; set; } = [];

    [JsonPropertyOrder(1), JsonRequired]
    public IEnumerable<NeedInfo> NeededBy { get; set; } = [];

    [JsonPropertyOrder(1)]
    public bool MoreNeededBy { get; set; }

    [JsonPropertyOrder(1), JsonRequired]
    public IEnumerable<OperationInfo> Operations { get; set; } = [];

    [JsonPropertyOrder(1)]
    public bool MoreOperations { get; set; }
}

/// <summary>One site's replica.</summary>
internal sealed class ReplicaInfo
{
    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public string? LocalId { get; set; }

    public string? LocalPath { get; set; }

    [JsonRequired]
    public long PendingOperations { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long FailedOperations { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long InDoubtOperations { get; set; }

    /// <summary>An agent of cac8c06 does not report it.</summary>
    public string? State { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Removed { get; set; }

    public string? NotAllowed { get; set; }

    public string[]? OwnFields { get; set; }

    public string? Detail { get; set; }

    /// <summary>When a check found the replica missing or different; the default for no such finding.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTimeOffset FoundAt { get; set; }
}

/// <summary>A resource that a replicant needs, or is needed by.</summary>
internal sealed class NeedInfo
{
    [JsonRequired]
    public string Service { get; set; } = "";

    [JsonRequired]
    public string Path { get; set; } = "";

    /// <summary>The other site of a loan.</summary>
    public string? Site { get; set; }

    [JsonRequired]
    public bool Away { get; set; }

    /// <summary>Whether the API lists the path nowhere else. It is no member of the JSON.</summary>
    internal bool IsPathConfidential { get; set; }
}

/// <summary><c>GET /replicants/at-risk</c>.</summary>
internal sealed class AtRiskResponse : ApiBody
{
    [JsonRequired]
    public string Site { get; set; } = "";

    [JsonRequired]
    public bool More { get; set; }

    [JsonRequired]
    public IEnumerable<BorrowerInfo> Resources { get; set; } = [];
}

/// <summary>A resource of this site that relies on sites that are away.</summary>
internal sealed class BorrowerInfo
{
    [JsonRequired]
    public string Service { get; set; } = "";

    [JsonRequired]
    public string Path { get; set; } = "";

    [JsonRequired]
    public IEnumerable<LoanInfo> ReliesOn { get; set; } = [];
}

/// <summary>A resource that another site has lent.</summary>
internal sealed class LoanInfo
{
    [JsonRequired]
    public string Service { get; set; } = "";

    [JsonRequired]
    public string Path { get; set; } = "";

    [JsonRequired]
    public string Site { get; set; } = "";
}
