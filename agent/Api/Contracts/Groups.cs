using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>The groups of this site.</summary>
internal sealed class GroupsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public IEnumerable<GroupInfo> Groups { get; set; } = [];
}

/// <summary>One group of this site.</summary>
internal sealed class GroupInfo
{
    public string Id { get; set; } = "";

    public string[] Sites { get; set; } = [];

    /// <summary><c>&amp;~</c> for a group that merges. Left out for others.</summary>
    public string? Operator { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public string? Witness { get; set; }

    /// <summary>Null for an idle group, and for one that merges.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public string? Leader { get; set; }

    [JsonRequired]
    public bool Awake { get; set; }

    public long Generation { get; set; }

    [JsonRequired]
    public long Term { get; set; }

    public long LastIndex { get; set; }

    [JsonRequired]
    public long CommitIndex { get; set; }

    [JsonRequired]
    public long AppliedIndex { get; set; }

    [JsonRequired]
    public long OpenOperations { get; set; }

    [JsonRequired]
    public long DivergedOperations { get; set; }

    public string? Problem { get; set; }

    /// <summary>The members that keep the group from being sealed: they need an upgrade, or were never heard. Left out for none.</summary>
    public string[]? UnsealedBy { get; set; }

    /// <summary>Each member, by its site.</summary>
    public Dictionary<string, GroupMemberInfo>? Members { get; set; }
}

/// <summary>How far one member of a group is.</summary>
internal sealed class GroupMemberInfo
{
    /// <summary><c>leader</c>, <c>follower</c> or <c>witness</c>. With <c>&amp;~</c>, <c>peer</c>.</summary>
    public string Role { get; set; } = "";

    /// <summary>
    /// The operations that the site has yet to execute. With <c>&amp;~</c>, the replicants with changes that the site lacks.
    /// </summary>
    public long PendingOperations { get; set; }

    public long FailedOperations { get; set; }

    public long InDoubtOperations { get; set; }

    /// <summary>The changes that were given up, and that the site's replicas may have. Left out for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long GivenUpOperations { get; set; }

    /// <summary>The age of the oldest pending operation.</summary>
    public double OldestSeconds { get; set; }

    /// <summary>The log records that the site lacks. Present only where this site knows the number, as the leader does.</summary>
    public long? LagEntries { get; set; }
}

/// <summary>The group's new leader.</summary>
internal sealed class LeadResponse : ApiBody
{
    public string Leader { get; set; } = "";
}

/// <summary>The result of removing a site.</summary>
internal sealed class SiteRemovalResponse : ApiBody
{
    [JsonRequired]
    public string Site { get; set; } = "";

    [JsonRequired]
    public bool Done { get; set; }

    public bool ForGood { get; set; }

    [JsonRequired]
    public IEnumerable<GroupRemovalInfo> Groups { get; set; } = [];

    [JsonRequired]
    public IEnumerable<UnaskedSiteInfo> WithoutAnswer { get; set; } = [];
}

/// <summary>Whether one group has removed the site.</summary>
internal sealed class GroupRemovalInfo
{
    [JsonRequired]
    public string[] Sites { get; set; } = [];

    [JsonRequired]
    public bool Removed { get; set; }

    public string? Reason { get; set; }
}

/// <summary>A site at which a removal has not taken effect.</summary>
internal sealed class UnaskedSiteInfo
{
    [JsonRequired]
    public string Site { get; set; } = "";

    [JsonRequired]
    public string Reason { get; set; } = "";
}
