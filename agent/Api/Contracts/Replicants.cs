using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>The replicants that this site knows.</summary>
internal sealed class ReplicantsResponse : ApiBody
{
    public string Site { get; set; } = "";

    /// <summary>Whether the list is truncated, or a search ran out of time.</summary>
    [JsonRequired]
    public bool More { get; set; }

    [JsonRequired]
    public IEnumerable<ReplicantInfo> Replicants { get; set; } = [];
}

/// <summary>A replicant, as lists have it.</summary>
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

    /// <summary>Each replica, by its site.</summary>
    [JsonRequired]
    public Dictionary<string, ReplicaInfo> Replicas { get; set; } = [];

    public string[]? MovingTo { get; set; }

    /// <summary>The writers that keep overwriting each other.</summary>
    public string[]? Rivals { get; set; }

    public FindingInfo? Finding { get; set; }
}

/// <summary>A finding that a replica is missing, or differs in what users have written.</summary>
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

    /// <summary>
    /// Only for a single replicant: each field that differs, with each site's value as JSON text, or empty for none. Only administrators
    /// get it.
    /// </summary>
    public Dictionary<string, Dictionary<string, string>>? Values { get; set; }

    /// <summary>Only for a single replicant: what to do about a difference that no repair can end.</summary>
    public string? Advice { get; set; }
}

/// <summary>One replicant, with its dependencies and unfinished operations.</summary>
internal sealed class ReplicantResponse : ReplicantInfo
{
    [JsonPropertyOrder(-1)]
    public string Site { get; set; } = "";

    [JsonPropertyOrder(1)]
    public string Group { get; set; } = "";

    /// <summary>The resources that the replicant depends on.</summary>
    [JsonPropertyOrder(1), JsonRequired]
    public IEnumerable<NeedInfo> Needs { get; set; } = [];

    /// <summary>The resources that depend on the replicant.</summary>
    [JsonPropertyOrder(1), JsonRequired]
    public IEnumerable<NeedInfo> NeededBy { get; set; } = [];

    /// <summary>Whether <c>neededBy</c> is truncated.</summary>
    [JsonPropertyOrder(1)]
    public bool MoreNeededBy { get; set; }

    [JsonPropertyOrder(1), JsonRequired]
    public IEnumerable<OperationInfo> Operations { get; set; } = [];

    /// <summary>Whether <c>operations</c> is truncated.</summary>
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

    /// <summary>Left out for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long FailedOperations { get; set; }

    /// <summary>Left out for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long InDoubtOperations { get; set; }

    /// <summary>The changes that were given up, and that the replica may have. It is unverified meanwhile. Left out for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long GivenUpOperations { get; set; }

    /// <summary>
    /// <c>known</c>, <c>knownByNameOnly</c>, <c>same</c>, <c>unconfirmed</c>, <c>awaited</c>, <c>behind</c>, <c>missing</c>, <c>differs</c>
    /// or <c>unknown</c>.
    /// </summary>
    public string? State { get; set; }

    /// <summary>True for a site that was removed from the group.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Removed { get; set; }

    public string? NotAllowed { get; set; }

    /// <summary>The site's own fields. Only administrators get their names.</summary>
    public string[]? OwnFields { get; set; }

    /// <summary>What a check has found. Only administrators get it.</summary>
    public string? Detail { get; set; }

    /// <summary>When a check found the replica missing or different.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTimeOffset FoundAt { get; set; }
}

/// <summary>A dependency of a replicant, or a resource that depends on it.</summary>
internal sealed class NeedInfo
{
    [JsonRequired]
    public string Service { get; set; } = "";

    /// <summary>Only administrators get a path that the API does not list otherwise.</summary>
    [JsonRequired]
    public string Path { get; set; } = "";

    /// <summary>The other site, for a dependency between sites.</summary>
    public string? Site { get; set; }

    /// <summary>Whether that site is down.</summary>
    [JsonRequired]
    public bool Away { get; set; }

    /// <summary>Whether the API lists the path nowhere else. It is no member of the JSON.</summary>
    internal bool IsPathConfidential { get; set; }
}

/// <summary>The resources at this site that depend on a site that is down.</summary>
internal sealed class AtRiskResponse : ApiBody
{
    [JsonRequired]
    public string Site { get; set; } = "";

    /// <summary>Whether the list is truncated.</summary>
    [JsonRequired]
    public bool More { get; set; }

    [JsonRequired]
    public IEnumerable<BorrowerInfo> Resources { get; set; } = [];
}

/// <summary>A resource at this site that depends on a site that is down.</summary>
internal sealed class BorrowerInfo
{
    [JsonRequired]
    public string Service { get; set; } = "";

    [JsonRequired]
    public string Path { get; set; } = "";

    [JsonRequired]
    public IEnumerable<LoanInfo> ReliesOn { get; set; } = [];
}

/// <summary>A dependency at another site.</summary>
internal sealed class LoanInfo
{
    [JsonRequired]
    public string Service { get; set; } = "";

    [JsonRequired]
    public string Path { get; set; } = "";

    [JsonRequired]
    public string Site { get; set; } = "";
}
