using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary><c>GET /groups</c>.</summary>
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

    /// <summary>Only a group that merges has it.</summary>
    public string? Operator { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public string? Witness { get; set; }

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

    /// <summary>The members that run an earlier release, or were never heard. Only a group with any has it.</summary>
    public string[]? UnsealedBy { get; set; }

    /// <summary>An agent before 0.2.0 does not report them.</summary>
    public Dictionary<string, GroupMemberInfo>? Members { get; set; }
}

/// <summary>How far one member of a group is.</summary>
internal sealed class GroupMemberInfo
{
    public string Role { get; set; } = "";

    public long PendingOperations { get; set; }

    public long FailedOperations { get; set; }

    public long InDoubtOperations { get; set; }

    public double OldestSeconds { get; set; }

    public long? LagEntries { get; set; }
}

/// <summary><c>POST /groups/ID/lead/SITE</c>.</summary>
internal sealed class LeadResponse : ApiBody
{
    public string Leader { get; set; } = "";
}

/// <summary><c>POST /removed-sites/SITE</c>.</summary>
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

/// <summary>A site whose groups could not be told of a removal.</summary>
internal sealed class UnaskedSiteInfo
{
    [JsonRequired]
    public string Site { get; set; } = "";

    [JsonRequired]
    public string Reason { get; set; } = "";
}
